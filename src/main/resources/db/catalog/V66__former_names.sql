-- A replica asks its primary for the new name of an object, and no longer follows ETags.
ALTER TABLE site_backlog DROP content;

-- Finds the data that a key had at one time, if another version has shared it. ListingIndexUpgrade
-- indexes a large table, without blocking its writers.
DO $$ BEGIN
  IF pg_relation_size('version') < 16 << 20 THEN
    CREATE INDEX version_former_name ON version (bucket_id, key, created)
      WHERE (data_id IS NOT NULL OR live_references IS NOT NULL) AND (deleted_seq IS NOT NULL OR noncurrent);
  END IF;
END $$;

-- A key whose current version has the data that `former` got in the millisecond `written`. It finds
-- none while the indexes are being built.
CREATE FUNCTION present_name(bucket integer, former text, written timestamptz) RETURNS text
LANGUAGE plpgsql STABLE STRICT
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off AS $$
BEGIN
  RETURN (
    SELECT n.key FROM version v, data_names(coalesce(v.data_id, v.version_id), 1) n
     WHERE to_regclass('version_former_name') IS NOT NULL AND v.bucket_id = bucket AND v.key = former
       AND v.created >= written AND v.created < written + interval '1 ms'
       AND (v.data_id IS NOT NULL OR v.live_references IS NOT NULL) AND (v.deleted_seq IS NOT NULL OR v.noncurrent)
       AND n.deleted_seq IS NULL AND NOT n.noncurrent LIMIT 1);
END $$;
