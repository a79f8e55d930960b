-- Finds the versions that use the segments of another, to name them and to check their counts.

---- Names ------------------------------------------------------------------------------------------

-- 0 for a current version, 1 for a noncurrent one and 2 for a retained one. Others use no data.
CREATE FUNCTION name_rank(deleted_seq bigint, retained boolean, noncurrent boolean) RETURNS integer
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
  SELECT CASE WHEN deleted_seq IS NULL THEN noncurrent::int WHEN retained THEN 2 END
$$;

-- Has no entries for versions with their own data. ListingIndexUpgrade indexes a large table,
-- without blocking its writers.
DO $$ BEGIN
  IF pg_relation_size('version') < 16 << 20 THEN
    CREATE INDEX version_data ON version (data_id, name_rank(deleted_seq, retained, noncurrent), key)
      WHERE data_id IS NOT NULL;
  END IF;
END $$;

-- The live versions that use the segments of `owner`, current ones first, or else the retained ones.
-- It reads at most `max` of them, and finds none while the index is being built.
CREATE FUNCTION data_names(owner uuid, max integer, first_key text DEFAULT '',
                           last_key text DEFAULT repeat(chr(1114111), 256))
RETURNS SETOF version LANGUAGE plpgsql STABLE ROWS 1
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off AS $$
DECLARE
  missing integer := max;
  returned integer;
BEGIN
  FOR wanted IN 0..2 LOOP
    EXIT WHEN missing = 0 OR (wanted = 2 AND missing < max) OR to_regclass('version_data') IS NULL;
    RETURN QUERY
      SELECT * FROM version WHERE version_id = owner AND key BETWEEN first_key AND last_key
         AND name_rank(deleted_seq, retained, noncurrent) = wanted
      UNION ALL (
        SELECT * FROM version WHERE data_id = owner AND key BETWEEN first_key AND last_key
           AND name_rank(deleted_seq, retained, noncurrent) = wanted ORDER BY key LIMIT missing)
      ORDER BY key LIMIT missing;
    GET DIAGNOSTICS returned = ROW_COUNT;
    missing := missing - returned;
  END LOOP;
END $$;

-- How many objects a report counts for the segments of a version. Data that only retained versions
-- use counts once.
CREATE FUNCTION count_names(v version) RETURNS integer LANGUAGE sql IMMUTABLE AS $$
  SELECT greatest(v.live_references, 1)
$$;

---- Counters ---------------------------------------------------------------------------------------

-- The live versions beyond the first that use its segments.
ALTER TABLE counted_owner ADD extra_names integer NOT NULL DEFAULT 0;

-- The sum of counted_owner.extra_names for each row of version_count that has any. Triggers maintain
-- it, so that it stays right when a node of the previous release moves an owner to another group.
CREATE TABLE extra_name_count (
  group_id uuid PRIMARY KEY,
  names    bigint NOT NULL,
  bytes    bigint NOT NULL
) WITH (fillfactor = 50);

CREATE FUNCTION count_extra_names() RETURNS trigger
LANGUAGE plpgsql SET search_path FROM CURRENT SET enable_seqscan = off AS $$
BEGIN
  IF TG_OP = 'TRUNCATE' THEN
    TRUNCATE extra_name_count;
    RETURN NULL;
  END IF;
  INSERT INTO extra_name_count AS c
  SELECT id, sum(n), sum(n * size) FROM (VALUES (OLD.group_id, -OLD.extra_names, OLD.size_bytes),
                                                (NEW.group_id, NEW.extra_names, NEW.size_bytes)) change(id, n, size)
   WHERE id IS NOT NULL GROUP BY id HAVING sum(n) <> 0
  ON CONFLICT (group_id) DO UPDATE SET names = c.names + excluded.names, bytes = c.bytes + excluded.bytes;
  DELETE FROM extra_name_count WHERE group_id = OLD.group_id AND names = 0;
  RETURN NULL;
END $$;
CREATE TRIGGER count_names_insert AFTER INSERT ON counted_owner FOR EACH ROW
  WHEN (NEW.extra_names > 0) EXECUTE FUNCTION count_extra_names();
CREATE TRIGGER count_names_update AFTER UPDATE OF group_id, extra_names ON counted_owner FOR EACH ROW
  WHEN (OLD.extra_names > 0 OR NEW.extra_names > 0) EXECUTE FUNCTION count_extra_names();
CREATE TRIGGER count_names_delete AFTER DELETE ON counted_owner FOR EACH ROW
  WHEN (OLD.extra_names > 0) EXECUTE FUNCTION count_extra_names();
CREATE TRIGGER count_names_truncate AFTER TRUNCATE ON counted_owner
  EXECUTE FUNCTION count_extra_names();

-- The groups of version_count, with every name of shared data. Its bytes count once.
CREATE VIEW object_count AS
  SELECT group_id, bucket_id, placement_ids, size_bytes,
         versions + coalesce((SELECT names FROM extra_name_count e WHERE e.group_id = c.group_id), 0) AS versions
    FROM version_count c;

-- What the usage of a bucket counts more than once, because live versions share it.
CREATE VIEW duplicate_usage AS
  SELECT bucket_id, sum(bytes)::bigint AS duplicate_bytes
    FROM extra_name_count JOIN version_count USING (group_id) GROUP BY bucket_id;

-- As before, with the duplicate bytes.
DROP FUNCTION bucket_totals;
CREATE FUNCTION bucket_totals(small_bytes bigint)
RETURNS TABLE (first_id integer, members bigint, usage bigint[], duplicate_bytes bigint)
LANGUAGE sql STABLE AS $$
  SELECT coalesce(find_bucket(min(name), NULL), min(bucket_id)), count(name),
         ARRAY[sum(objects), sum(bytes), sum(part_bytes), sum(markers), sum(uploads), sum(parts),
               sum(extra_entries), sum(retained_versions), sum(retained_bytes)]::bigint[],
         sum(duplicate_bytes)::bigint
    FROM bucket LEFT JOIN bucket_usage USING (bucket_id) LEFT JOIN duplicate_usage USING (bucket_id)
   GROUP BY k, m, strategy, settings ->> 'on_shortage', settings ->> 'layout_mode', name ^@ '.',
            (bytes + retained_bytes) / nullif(objects + retained_versions, 0) <= small_bytes
$$;

-- Counts the names of the data that was shared before this migration. Requires the index.
CREATE FUNCTION recount_shared_data() RETURNS void LANGUAGE sql AS $$
  SELECT queue_recount(ARRAY(SELECT DISTINCT data_id FROM version WHERE data_id IS NOT NULL))
$$;
SELECT recount_shared_data() WHERE to_regclass('version_data') IS NOT NULL;

---- Checks -----------------------------------------------------------------------------------------

CREATE INDEX part_data ON part (data_id) WHERE data_id IS NOT NULL;

-- The shared data whose stored counts differ from the versions and parts that use it. Reads both
-- tables. A transaction changes a count together with its reference, so they agree in every snapshot.
CREATE VIEW miscounted_data AS
  SELECT owner_id, sum(live) AS live, sum(kept) AS kept, sum(part) AS parts FROM (
    SELECT coalesce(data_id, version_id) AS owner_id, (deleted_seq IS NULL)::int AS live,
           retained::int AS kept, 0 AS part, live_references, retained_references, part_references
      FROM version WHERE data_id IS NOT NULL OR live_references IS NOT NULL
    UNION ALL SELECT data_id, 0, 0, 1, NULL, NULL, NULL FROM part WHERE data_id IS NOT NULL) used
   GROUP BY owner_id
  HAVING sum(live) <> coalesce(sum(live_references), 0)
      OR sum(kept) <> coalesce(sum(retained_references), 0)
      OR sum(part) <> coalesce(sum(part_references), 0);

-- Covers the dead segments that garbage collection is about to give up. It searches for the versions
-- and parts that use them instead of trusting the counts, without the index if that is being built.
CREATE FUNCTION require_unreferenced(ids uuid[]) RETURNS boolean LANGUAGE plpgsql STABLE
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
DECLARE
  owners CONSTANT uuid[] := ARRAY(
    SELECT DISTINCT owner_id FROM segment WHERE write_id = ANY(ids) AND NOT restriped);
BEGIN
  IF EXISTS (SELECT FROM version WHERE data_id = ANY(owners)
                AND name_rank(deleted_seq, retained, noncurrent) >= 0)
     OR EXISTS (SELECT FROM part WHERE data_id = ANY(owners))
     OR EXISTS (SELECT FROM version WHERE version_id = ANY(owners) AND live_references IS NOT NULL
                   AND name_rank(deleted_seq, retained, noncurrent) >= 0) THEN
    RAISE data_corrupted USING message =
      'a reference count is too low, so garbage collection has stopped before deleting data that objects still use';
  END IF;
  RETURN true;
END $$;

-- Ends a rebuild. It corrects the counts that are too low, as after a gap in the journal, and takes
-- back what they have released. It lowers no total, because a damaged page may hide a reference.
CREATE FUNCTION restore_references() RETURNS void LANGUAGE sql AS $$
  UPDATE version v
     SET live_references = CASE WHEN lowers THEN live_references ELSE found.live END,
         retained_references = CASE WHEN lowers THEN retained_references ELSE found.kept END,
         part_references = greatest(part_references, nullif(found.parts, 0))
    FROM (SELECT owner_id, parts, live + kept < live_references + retained_references AS lowers,
                 live + (live_references IS NULL AND deleted_seq IS NULL)::int AS live,
                 kept + (live_references IS NULL AND retained)::int AS kept
            FROM miscounted_data JOIN version ON version_id = owner_id) found
   WHERE v.version_id = found.owner_id;
  UPDATE segment SET live = true, deleted_at = NULL
   WHERE NOT live AND NOT retired AND NOT restriped AND owner_id IN (
     SELECT version_id FROM version v WHERE live_references IS NOT NULL AND holds_data(v));
$$;
