-- A client's copy and delete cannot be told from a copy and the start of an emptying.
DROP FUNCTION renamed_at, other_retained_names;

-- Whether a version of a deleted bucket was moved to another key at `moment`. Only a move copies and
-- deletes in one transaction, and so at the same time. It reads at most 100 copies.
CREATE FUNCTION was_moved_at(id uuid, moment timestamptz) RETURNS boolean LANGUAGE plpgsql STABLE STRICT
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off AS $$
BEGIN
  RETURN EXISTS (
    SELECT FROM version v, LATERAL (
      SELECT c.key, c.committed FROM version c
       WHERE to_regclass('version_data') IS NOT NULL AND c.data_id = coalesce(v.data_id, v.version_id)
         AND name_rank(c.deleted_seq, c.retained, c.noncurrent) = 2 LIMIT 100) o
     WHERE v.version_id = id AND o.key <> v.key AND o.committed = moment);
END $$;

-- As before, but only one of the versions that remain with the key and data of a copy counts again,
-- and none if another copy still counts. The owner comes last, because its deletion uncovers nothing.
--
-- A replay deletes one version of a key at a time. To leave the same rows, this takes the copies in
-- their order, and changes the owner's attribute whether or not it has been deleted.
CREATE OR REPLACE FUNCTION uncover_originals(copies uuid[]) RETURNS bigint[] LANGUAGE plpgsql STRICT
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
DECLARE
  copy_id uuid;
  deleted uuid[] := '{}';
  heir record;
  sizes bigint[];
BEGIN
  FOR copy_id IN SELECT u.id FROM unnest(copies) WITH ORDINALITY u (id, n)
             WHERE (SELECT data_id FROM version WHERE version_id = u.id) IS NOT NULL ORDER BY n LOOP
    deleted := deleted || copy_id;
    SELECT v.* INTO heir FROM version c, LATERAL (
      SELECT version_id, size_bytes, deleted_seq,
             attributes ->> 'covered' IS NOT DISTINCT FROM '1' AS covered FROM (
        SELECT * FROM version WHERE version_id = c.data_id
        UNION ALL SELECT * FROM version WHERE version_id = (
          SELECT o.version_id FROM object o WHERE o.bucket_id = c.bucket_id AND o.key = c.key)
        UNION ALL SELECT * FROM version WHERE data_id = c.data_id AND key = c.key
                     AND name_rank(deleted_seq, retained, noncurrent) = 1 OFFSET 0) candidate
       WHERE coalesce(data_id, version_id) = c.data_id AND key = c.key AND version_id <> ALL(deleted)
       ORDER BY data_id IS NULL, covered, seq DESC LIMIT 1) v
     WHERE c.version_id = copy_id AND c.attributes ->> 'covered' IS DISTINCT FROM '1';
    IF heir.covered THEN
      UPDATE version SET attributes = attributes || '{"covered": "0"}' WHERE version_id = heir.version_id;
      IF heir.deleted_seq IS NULL THEN
        sizes := sizes || heir.size_bytes;
      END IF;
    END IF;
  END LOOP;
  RETURN sizes;
END $$;
