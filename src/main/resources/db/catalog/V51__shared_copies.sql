-- Versions of different keys share data. See ADR 24.

-- Locks the owners of the shared data among these versions, in the order in which release_versions
-- does. The lock of a key no longer covers them. A single row needs no order.
CREATE FUNCTION lock_shared_owners(ids uuid[]) RETURNS boolean
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
BEGIN
  IF cardinality(ids) > 1 THEN
    PERFORM FROM version WHERE version_id = ANY(ARRAY(
      SELECT coalesce(data_id, version_id) FROM version
       WHERE version_id = ANY(ids) AND (data_id IS NOT NULL OR live_references IS NOT NULL)))
     ORDER BY version_id FOR NO KEY UPDATE;
  END IF;
  RETURN true;
END $$;
