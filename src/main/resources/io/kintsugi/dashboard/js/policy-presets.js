// Builds the statements of common bucket policies, and describes any statement in plain words.

const ARN = 'arn:aws:s3:::';
const READ = ['s3:GetObject', 's3:GetObjectVersion', 's3:GetObjectTagging'];
const UPLOAD = ['s3:PutObject', 's3:AbortMultipartUpload', 's3:ListMultipartUploadParts'];

export const PRESETS = {
  'user-read': { label: 'A user can read', actions: READ, lists: true },
  'user-write': { label: 'A user can read and write', actions: [...READ, ...UPLOAD, 's3:DeleteObject'], lists: true },
  'user-upload': { label: 'A user can only upload', actions: UPLOAD },
  'public-read': { label: 'Anyone can download', actions: ['s3:GetObject'], everyone: true },
  'public-list': { label: 'Anyone can list and read', actions: ['s3:GetObject'], lists: true, everyone: true },
};

const asList = (value) => [value ?? []].flat();

export function presetStatements(preset, bucket, user, prefix = '') {
  if (/[*?$]/.test(prefix)) throw new Error('In a policy, * ? and $ have special meanings. Use "Edit as JSON" for such a prefix.');
  if (user === '*') throw new Error('Choose a public preset to give access to everyone.');
  const allow = { Effect: 'Allow', Principal: preset.everyone ? '*' : { AWS: [user] } };
  const statements = [{ ...allow, Action: preset.actions, Resource: `${ARN}${bucket}/${prefix}*` }];
  if (preset.lists) {
    const condition = prefix && { Condition: { StringLike: { 's3:prefix': `${prefix}*` } } };
    statements.push({ ...allow, Action: ['s3:ListBucket'], Resource: ARN + bucket, ...condition });
  }
  return statements;
}

export const statementsOf = (document) => (document ? asList(JSON.parse(document).Statement) : []);

/** Returns the policy with other statements, or the empty text if there are none. */
export function withStatements(document, statements) {
  if (!statements.length) return '';
  return JSON.stringify({ ...(document ? JSON.parse(document) : { Version: '2012-10-17' }), Statement: statements }, null, 2);
}

/** Describes the element `name` of a statement, or its negated form. */
function describeElement(statement, name, describe) {
  return name in statement ? describe(statement[name]) : `All except ${describe(statement[`Not${name}`])}`;
}

function describePrincipal(principal) {
  const names = principal === '*' ? ['*'] : Object.values(principal).flat();
  return names.includes('*') ? 'Everyone' : names.map((name) => String(name).replace(/^arn:.*:user\//, '')).join(', ');
}

const withoutPrefix = (prefix) => (values) => asList(values).map((value) => String(value).replace(prefix, '')).join(', ');

export function describeStatement(statement) {
  return {
    who: describeElement(statement, 'Principal', describePrincipal),
    actions: describeElement(statement, 'Action', withoutPrefix(/^s3:(?=\w)/)),
    resources: describeElement(statement, 'Resource', withoutPrefix(ARN)),
    conditions: Object.entries(statement.Condition ?? {}).flatMap(([operator, keys]) =>
      Object.entries(keys).map(([key, values]) => `If ${key} ${operator} ${asList(values).join(', ')}`)),
  };
}
