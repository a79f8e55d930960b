// Builds the documents of access policies from simple choices.

const ARN = 'arn:aws:s3:::';
const READ_ACTIONS = [
  's3:List*', 's3:GetObject*', 's3:GetBucketLocation', 's3:GetBucketVersioning', 's3:GetBucketTagging',
  's3:GetBucketObjectLockConfiguration', 's3:GetEncryptionConfiguration', 's3:GetLifecycleConfiguration',
];
const WRITE_ACTIONS = ['s3:PutObject*', 's3:DeleteObject*', 's3:AbortMultipartUpload'];
const ACTIONS = { read: READ_ACTIONS, write: [...READ_ACTIONS, ...WRITE_ACTIONS], owner: ['s3:*'] };

const toDocument = (statements) => JSON.stringify({ Version: '2012-10-17', Statement: statements }, null, 2);

const allow = (actions, paths, more) => ({ Effect: 'Allow', Action: actions, Resource: paths.map((path) => ARN + path), ...more });

/** The name of the policy that holds the bucket access chosen in a user's dialog. */
export const ownPolicyName = (user) => `user-${user}`;

export function grantsPolicy(grants) {
  return toDocument(Object.entries(ACTIONS).flatMap(([level, actions]) => {
    const buckets = Object.keys(grants).filter((bucket) => grants[bucket] === level).sort();
    return buckets.length ? [{ Sid: level, ...allow(actions, buckets.flatMap((bucket) => [bucket, `${bucket}/*`])) }] : [];
  }));
}

/** Reverses `grantsPolicy`. Returns null for any other document, since grants could not express all of it. */
export function grantsOf(document) {
  const policy = JSON.parse(document);
  const grants = Object.fromEntries([policy.Statement].flat().flatMap(({ Sid, Resource = [] }) =>
    [Resource].flat().map((arn) => [String(arn).slice(ARN.length).split('/')[0], Sid])));
  return grantsPolicy(grants) === JSON.stringify(policy, null, 2) ? grants : null;
}

export function homeFolderPolicy(bucket) {
  const folder = '${aws:username}/*';
  return toDocument([
    allow(['s3:GetObject*', 's3:ListMultipartUploadParts', ...WRITE_ACTIONS], [`${bucket}/${folder}`]),
    allow(['s3:ListBucket', 's3:ListBucketVersions'], [bucket], { Condition: { StringLike: { 's3:prefix': folder } } }),
    allow(['s3:GetBucketLocation'], [bucket]),
  ]);
}

export const uploadOnlyPolicy = (bucket) =>
  toDocument([allow(['s3:PutObject', 's3:AbortMultipartUpload', 's3:GetBucketLocation'], [bucket, `${bucket}/*`])]);

/** Indents a document that is on one line, and leaves the author's layout of any other. */
export const readable = (document) => (document.trim().includes('\n') ? document : JSON.stringify(JSON.parse(document), null, 2));
