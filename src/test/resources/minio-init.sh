#!/bin/sh
# A typical init script for MinIO. The tests run it against both MinIO and Kintsugi.
set -eu
printf '%s\n' "$MINIO_ROOT_USER" "$MINIO_ROOT_PASSWORD" | mc alias set local "$MINIO_URL"
mc ready local

mc mb --ignore-existing local/uploads local/public
mc version enable local/uploads
mc quota set local/uploads --size 10GiB
mc anonymous set download local/public

policy=$(mktemp)
cat >"$policy" <<'JSON'
{"Version": "2012-10-17", "Statement": [
  {"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::uploads/*"]}]}
JSON
mc admin policy create local uploads "$policy"
rm "$policy"
printf '%s\n' app "$APP_SECRET_KEY" | mc admin user add local
mc admin policy attach local uploads --user app
