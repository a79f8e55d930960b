-- True if the user or group has the permission admin from a caller whose credential may come from
-- the secret of an S3 key. Such an administrator cannot end retention early.
ALTER TABLE app_user ADD COLUMN dependent_admin boolean;
ALTER TABLE identity_group ADD COLUMN dependent_admin boolean;
