-- Records how users and credentials came to be. The columns are null in rows of 1.0.0-rc.2.

-- The value of aws:username, for a user who is named after an access key.
ALTER TABLE app_user ADD COLUMN spelling text;

-- The chain of credentials that led to this one, and user:NAME of their owners. The last created it.
ALTER TABLE credential ADD COLUMN lineage text[];

ALTER TABLE user_password
  ADD COLUMN lineage text[],
  -- The S3 key with whose secret the password was chosen. The password ends with it.
  ADD COLUMN access_key text COLLATE "C";
