// The shell commands that set up S3 clients. They contain no comments, which zsh rejects when they are pasted.

/** Quotes a word for a POSIX shell. */
const quote = (text) => (/^[\w@%+:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

const exports = (variables) => Object.entries(variables).map(([name, value]) => `export ${name}=${quote(value)}`);

/** The end of a certificate is its signature, so the certificates of two stores get different files. */
export function certificateFileName(pem) {
  const body = pem.replace(/-----.*?-----|[^A-Za-z0-9]/g, '');
  return `kintsugi-${body.slice(-8).toLowerCase()}.pem`;
}

/** Returns the commands that save a certificate and name its file in the given variables. */
function trust(pem, ...variables) {
  if (!pem) return [];
  const file = `"$HOME/.config/kintsugi/${certificateFileName(pem)}"`;
  return [
    ...variables.map((name) => `export ${name}=${file}`),
    'mkdir -p "$HOME/.config/kintsugi"',
    `printf %s ${quote(pem)} > ${file}`,
  ];
}

const keyVariables = ({ accessKey, secretKey, region }) =>
  ({ AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey, AWS_DEFAULT_REGION: region });

function rcloneCommands({ accessKey, secretKey, endpoint, region, pem, createsBuckets }) {
  const options = { access_key_id: accessKey, secret_access_key: secretKey, endpoint, region, force_path_style: 'true' };
  if (!createsBuckets) options.no_check_bucket = 'true';
  const words = Object.entries(options).map(([name, value]) => `  ${name}=${quote(value)}`);
  return [
    `${['rclone config create kintsugi s3 provider=Other', ...words].join(' \\\n')} > /dev/null`,
    // Some versions of rclone do not start while the variable of the AWS CLI is set.
    ...(pem ? ['unset AWS_CA_BUNDLE'] : []),
    ...trust(pem, 'RCLONE_CA_CERT'),
  ];
}

/**
 * For each client, the commands that set it up and one that tries it. Both take `accessKey`, `secretKey`,
 * `endpoint`, `region`, `bucket`, `createsBuckets` and `pem`, which is null if no certificate has to be trusted.
 */
export const CLIENTS = {
  aws: {
    note: 'The settings last as long as the shell.',
    commands: (settings) => [
      ...exports({ ...keyVariables(settings), AWS_ENDPOINT_URL: settings.endpoint }),
      // Before version 2.13, it ignores that variable and would contact Amazon.
      'aws() { command aws --endpoint-url "$AWS_ENDPOINT_URL" "$@"; }',
      ...trust(settings.pem, 'AWS_CA_BUNDLE'),
    ],
    example: ({ bucket }) => `aws s3 ls ${quote(`s3://${bucket}`)}`,
  },
  rclone: {
    note: 'This saves the remote "kintsugi", in place of any with that name. Exported variables last as long as the shell.',
    commands: rcloneCommands,
    example: ({ bucket }) => `rclone ls ${quote(`kintsugi:${bucket}`)}`,
  },
  restic: {
    note: 'The settings last as long as the shell.',
    commands: (settings) => [
      ...exports({ ...keyVariables(settings), RESTIC_REPOSITORY: `s3:${settings.endpoint}/${settings.bucket}` }),
      // Older versions of restic know only the second variable.
      ...trust(settings.pem, 'RESTIC_CACERT', 'SSL_CERT_FILE'),
    ],
    example: () => 'restic init && restic backup ~/Documents',
  },
  mc: {
    note: 'This saves the alias "kintsugi", in place of any with that name.',
    commands: ({ accessKey, secretKey, endpoint, pem }) => [
      ...(pem ? ['mkdir -p "$HOME/.mc/certs/CAs"', `printf %s ${quote(pem)} > "$HOME/.mc/certs/CAs/${certificateFileName(pem)}"`] : []),
      `printf '%s\\n' ${quote(accessKey)} ${quote(secretKey)} | mc alias set kintsugi ${quote(endpoint)} --api s3v4`,
    ],
    example: ({ bucket }) => `mc ls ${quote(`kintsugi/${bucket}`)}`,
  },
};
