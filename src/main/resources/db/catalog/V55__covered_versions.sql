-- A restore in a versioned bucket adds copies. What they stand for no longer counts for a quota.
ALTER TABLE bucket_usage
  ADD covered_versions bigint NOT NULL DEFAULT 0,
  ADD covered_bytes bigint NOT NULL DEFAULT 0;

COMMENT ON COLUMN bucket_usage.covered_versions IS 'The live versions that a restore has copied, and the delete markers that it has undone';
COMMENT ON COLUMN bucket_usage.covered_bytes IS 'The size of those versions';

-- Takes copies that are about to be deleted. The covered versions of the same key and data count again,
-- or each restore could hide data from a quota. Returns their sizes. The attribute keeps its length,
-- which counts as metadata.
CREATE FUNCTION uncover_originals(copies uuid[]) RETURNS bigint[] LANGUAGE plpgsql STRICT
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
DECLARE
  sizes bigint[];
BEGIN
  WITH uncovered AS (
    UPDATE version SET attributes = attributes || '{"covered": "0"}' WHERE version_id = ANY(ARRAY(
      SELECT original.version_id FROM version c, LATERAL (
        SELECT * FROM version WHERE version_id = c.data_id AND key = c.key AND deleted_seq IS NULL
        UNION ALL SELECT * FROM version WHERE data_id = c.data_id AND key = c.key
                     AND name_rank(deleted_seq, retained, noncurrent) = 1) original
       WHERE c.version_id = ANY(copies) AND c.attributes ->> 'covered' IS DISTINCT FROM '1'
         AND original.attributes ->> 'covered' = '1'))
    RETURNING size_bytes)
  SELECT array_agg(size_bytes) INTO sizes FROM uncovered;
  RETURN sizes;
END $$;
