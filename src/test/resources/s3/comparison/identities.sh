# Creates the identities of MinioComparisonIT. The alias s is the server.
cat >prefix.json <<'JSON'
{"Version": "2012-10-17", "Statement": [
  {"Effect": "Allow", "Action": ["s3:GetBucketLocation"], "Resource": ["arn:aws:s3:::*"]},
  {"Effect": "Allow", "Action": ["s3:ListBucket"], "Resource": ["arn:aws:s3:::*"],
   "Condition": {"StringLike": {"s3:prefix": ["dir/*"]}}},
  {"Effect": "Allow", "Resource": ["arn:aws:s3:::*/dir/*"],
   "Action": ["s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:GetObjectTagging",
              "s3:PutObjectTagging", "s3:AbortMultipartUpload", "s3:ListMultipartUploadParts"]},
  {"Effect": "Deny", "Action": ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"],
   "Resource": ["arn:aws:s3:::*/dir/secret/*"]}]}
JSON
cat >objects.json <<'JSON'
{"Version": "2012-10-17", "Statement": [
  {"Effect": "Allow", "Resource": ["arn:aws:s3:::main-*/*"],
   "Action": ["s3:GetBucketLocation", "s3:ListBucket", "s3:GetObject", "s3:PutObject", "s3:DeleteObject"]}]}
JSON
cat >narrow.json <<'JSON'
{"Version": "2012-10-17", "Statement": [
  {"Effect": "Allow", "Action": ["s3:Get*", "s3:PutObject"], "Resource": ["arn:aws:s3:::*"]}]}
JSON
printf 'from a file' >file
mkdir -p folder/sub
printf one >folder/a
printf two >folder/sub/b

mc admin policy create s prefix prefix.json
mc admin policy create s objects objects.json
for user in readwrite readonly writeonly prefix member disabled; do
  mc admin user add s $user $user-secret-key
done
for user in readwrite readonly writeonly prefix; do
  mc admin policy attach s $user --user $user
done
mc admin group add s staff member
mc admin policy attach s objects --group staff
mc admin user svcacct add s readwrite --access-key service --secret-key service-secret-key --policy narrow.json
mc admin policy attach s readwrite --user disabled
mc admin user disable s disabled
