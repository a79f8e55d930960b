-- Lets quotas cover large metadata and garbage.
UPDATE database_identity SET level = greatest(level, 2);

-- The size of the attributes in the shards' footers. NULL while they are still the current ones.
ALTER TABLE version ADD initial_attribute_bytes integer;

-- The entries that large metadata counts as, beyond one per version, marker, upload and part.
ALTER TABLE bucket_usage ADD extra_entries bigint NOT NULL DEFAULT 0;

-- Has a row while extra_entries may be wrong, because a build of level 1 does not maintain it.
CREATE TABLE usage_recount (
  one boolean PRIMARY KEY DEFAULT true CHECK (one)
);
INSERT INTO usage_recount SELECT WHERE EXISTS (SELECT FROM bucket) OR EXISTS (SELECT FROM node);

CREATE FUNCTION request_usage_recount() RETURNS trigger
LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
  INSERT INTO usage_recount DEFAULT VALUES ON CONFLICT DO NOTHING;
  RETURN NULL;
END $$;
CREATE TRIGGER recount_usage AFTER INSERT OR UPDATE OF level ON node
  FOR EACH ROW WHEN (NEW.level = 1) EXECUTE FUNCTION request_usage_recount();

-- What buckets with a quota have discarded, until it is due for collection. Outlives the bucket.
CREATE TABLE quota_garbage (
  bucket_id integer NOT NULL,
  minute    timestamptz NOT NULL DEFAULT date_trunc('minute', now()),
  owner     text COLLATE "C",
  bytes     bigint NOT NULL,
  PRIMARY KEY (bucket_id, minute)
) WITH (fillfactor = 50);
CREATE INDEX quota_garbage_owner ON quota_garbage (owner, minute);
