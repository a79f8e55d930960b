-- Locks out 1.0.0-rc.2, which has level 1. A node of it that was only paused finds itself replaced.
UPDATE database_identity SET level = 3, store_format = 4;
UPDATE node SET generation = generation + 1;

-- The rest lets quotas cover large metadata and garbage.

-- The size of the attributes in the shards' footers. NULL while they are still the current ones.
ALTER TABLE version ADD initial_attribute_bytes integer;

-- The entries that large metadata counts as, beyond one per version, marker, upload and part.
ALTER TABLE bucket_usage ADD extra_entries bigint NOT NULL DEFAULT 0;

-- Has a row while extra_entries may be wrong, because 1.0.0-rc.2 did not maintain it.
CREATE TABLE usage_recount (
  one boolean PRIMARY KEY DEFAULT true CHECK (one)
);
INSERT INTO usage_recount SELECT WHERE EXISTS (SELECT FROM bucket) OR EXISTS (SELECT FROM node);

-- What buckets with a quota have discarded, until it is due for collection. Outlives the bucket.
CREATE TABLE quota_garbage (
  bucket_id integer NOT NULL,
  minute    timestamptz NOT NULL DEFAULT date_trunc('minute', now()),
  owner     text COLLATE "C",
  bytes     bigint NOT NULL,
  PRIMARY KEY (bucket_id, minute)
) WITH (fillfactor = 50);
CREATE INDEX quota_garbage_owner ON quota_garbage (owner, minute);
