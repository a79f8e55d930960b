-- Soft delete, and versions that share their data. See ADR 21. No statement reads a large table.

-- NULL means off.
ALTER TABLE bucket ADD soft_delete_seconds bigint CHECK (soft_delete_seconds > 0);
-- All that was deleted after this time is still retained. NULL while soft delete is off.
ALTER TABLE bucket ADD retained_since timestamptz;

-- The time of its change. If NULL, `created` stands for it.
ALTER TABLE version ADD committed timestamptz;
-- The earlier version of the same key that owns its segments. NULL if it has its own.
ALTER TABLE version ADD data_id uuid;

-- The deleted versions and delete markers that a restore can still use.
CREATE TABLE retained_version (
  version_id  uuid PRIMARY KEY,
  bucket_id   integer NOT NULL,
  key         text COLLATE "C" NOT NULL,
  seq         bigint NOT NULL,
  deleted_seq bigint NOT NULL,
  deleted_at  timestamptz NOT NULL
);
CREATE INDEX retained_version_key ON retained_version (bucket_id, key, seq DESC);
CREATE INDEX retained_version_age ON retained_version (bucket_id, deleted_seq);
