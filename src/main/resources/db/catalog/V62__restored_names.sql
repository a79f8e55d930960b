ALTER TABLE bucket_restore ADD unreadable_keys text[] NOT NULL DEFAULT '{}';

COMMENT ON COLUMN bucket_restore.unreadable_keys IS 'The first keys whose version has too few intact shards';

-- The retained versions of other keys that have the data of version `id`. It reads at most 100 copies.
CREATE FUNCTION other_retained_names(id uuid)
RETURNS TABLE (version_id uuid, key text, since timestamptz, deleted_at timestamptz)
LANGUAGE plpgsql STABLE STRICT ROWS 1
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off AS $$
BEGIN
  RETURN QUERY
    SELECT o.version_id, o.key::text, coalesce(o.committed, o.created),
           (SELECT r.deleted_at FROM retained_version r WHERE r.version_id = o.version_id)
      FROM version v, LATERAL (
        SELECT * FROM version d WHERE d.version_id = v.data_id AND d.retained
        UNION ALL (
          SELECT * FROM version c
           WHERE to_regclass('version_data') IS NOT NULL AND c.data_id = coalesce(v.data_id, v.version_id)
             AND name_rank(c.deleted_seq, c.retained, c.noncurrent) = 2 LIMIT 100)) o
     WHERE v.version_id = id AND o.key <> v.key;
END $$;

-- When a version of a deleted bucket lost its key by a rename, or NULL. S3 has no rename, so that is
-- a delete or a delete marker within a minute of a copy. The copy, or a later name of its data,
-- must then last for longer than it had, or the delete more likely began the removal of both.
CREATE FUNCTION renamed_at(id uuid) RETURNS timestamptz LANGUAGE plpgsql STABLE STRICT
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off AS $$
BEGIN
  RETURN (
    SELECT e.ended FROM version v JOIN retained_version r USING (version_id), LATERAL (
      SELECT least(r.deleted_at, (
        SELECT (SELECT coalesce(committed, created) FROM version WHERE version_id = l.version_id AND marker)
          FROM retained_version l WHERE l.bucket_id = v.bucket_id AND l.key = v.key AND l.seq > v.seq
         ORDER BY l.seq LIMIT 1)) AS ended OFFSET 0) e
     WHERE v.version_id = id AND EXISTS (
       SELECT FROM other_retained_names(id) c
        WHERE c.since > coalesce(v.committed, v.created)
          AND c.since BETWEEN e.ended - interval '1 minute' AND e.ended
          AND (SELECT max(l.deleted_at) FROM other_retained_names(id) l WHERE l.since >= c.since)
              - e.ended > e.ended - c.since));
END $$;
