-- A copied part refers to a range of its source instead of having segments. See ADR 24.

-- The version that owns the data, and where the range starts in its plaintext. NULL if it has its own.
ALTER TABLE part ADD data_id uuid, ADD data_offset bigint;
-- The parts that refer to its segments. With the first one, its other counts stop being NULL too.
ALTER TABLE version ADD part_references integer;
-- The version whose upload has its part sizes and checksums. NULL if that is the owner of its data.
ALTER TABLE version ADD layout_id uuid;
-- NULL unless it was completed to a version that shares data.
ALTER TABLE upload ADD part_sizes bigint[];

CREATE OR REPLACE FUNCTION holds_data(v version) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
  SELECT NOT v.marker AND v.data_id IS NULL
     AND coalesce(v.live_references + v.retained_references + coalesce(v.part_references, 0) > 0,
                  v.deleted_seq IS NULL OR v.retained)
$$;

-- As before, but data without a live version may have no retained one either.
CREATE OR REPLACE FUNCTION share_data(owners uuid[], OUT bytes bigint, OUT shared_growth bigint)
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
BEGIN
  WITH shared AS (
    UPDATE version v
       SET live_references = coalesce(live_references, (NOT retained)::int)
                             + cardinality(array_positions(owners, version_id)),
           retained_references = coalesce(retained_references, retained::int)
     WHERE version_id = ANY(owners) AND holds_data(v)
    RETURNING size_bytes, retained_references,
              live_references = cardinality(array_positions(owners, version_id)) AS was_retained)
  SELECT coalesce(sum(size_bytes), 0)::bigint, count(*) FILTER (WHERE retained_references > 0)
    INTO bytes, shared_growth FROM shared WHERE was_retained;
END $$;

-- As before, but with a cached plan, because every rename calls it.
CREATE OR REPLACE FUNCTION lock_data_owners(ids uuid[]) RETURNS bigint
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
BEGIN
  RETURN (SELECT count(*) FROM (
    SELECT FROM version WHERE version_id = ANY(ARRAY(
      SELECT coalesce(data_id, version_id) FROM version WHERE version_id = ANY(ids)))
     ORDER BY version_id FOR NO KEY UPDATE) locked);
END $$;

-- Takes a part's reference for each time that an owner is listed. Returns the data that dies.
CREATE FUNCTION release_part_data(owners uuid[]) RETURNS TABLE (owner uuid, bucket integer, bytes bigint)
LANGUAGE plpgsql ROWS 1 SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
BEGIN
  PERFORM lock_shared_owners(owners);
  RETURN QUERY
    WITH released AS (
      UPDATE version v
         SET part_references = greatest(part_references - cardinality(array_positions(owners, version_id)), 0)
       WHERE version_id = ANY(owners) AND part_references > 0
      RETURNING version_id, bucket_id, size_bytes, holds_data(v) AS held)
    SELECT version_id, bucket_id, size_bytes FROM released WHERE NOT held;
END $$;

-- As before, but parts keep data too. All of it then counts as retained, or a part of one byte would
-- hide an object of any size from the quotas.
CREATE OR REPLACE FUNCTION release_versions(ids uuid[], purge boolean)
RETURNS TABLE (id uuid, owner uuid, bucket integer, dies boolean, growth bigint, deleted timestamptz,
               shared_growth integer)
LANGUAGE plpgsql ROWS 10 SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
DECLARE
  v record;
  live integer;
  kept integer;
  parts integer;
  newest timestamptz;
BEGIN
  -- A retained version may have no key to lock, so a purge and a restore meet at the owner's row.
  IF purge THEN
    PERFORM lock_data_owners(ids);
  END IF;
  FOR v IN
    SELECT r.*, CASE WHEN purge THEN -1 ELSE (b.retains OR r.undoable)::int END AS kept_change
      FROM unnest(ids) u(released), LATERAL (
        SELECT version_id, bucket_id, size_bytes, undoable, coalesce(data_id, version_id) AS owner_id,
               data_id IS NOT NULL OR live_references IS NOT NULL AS shared
          FROM version WHERE version_id = released
           AND CASE WHEN purge THEN retained ELSE deleted_seq IS NULL END OFFSET 0) r, LATERAL (
        SELECT soft_delete_seconds IS NOT NULL AS retains
          FROM bucket WHERE bucket_id = r.bucket_id OFFSET 0) b
     ORDER BY owner_id, CASE WHEN shared THEN array_position(ids, released) END
  LOOP
    id := v.version_id;
    owner := v.owner_id;
    bucket := v.bucket_id;
    live := 0;
    parts := 0;
    kept := greatest(v.kept_change, 0);
    IF v.shared THEN
      UPDATE version SET live_references = live_references - (NOT purge)::int,
                         retained_references = retained_references + v.kept_change
       WHERE version_id = v.owner_id
      RETURNING live_references, retained_references, coalesce(part_references, 0) INTO live, kept, parts;
    END IF;
    dies := (live = 0 AND kept + parts = 0) IS TRUE;
    growth := CASE WHEN live = 0 THEN v.size_bytes * ((kept + parts > 0)::int - purge::int) ELSE 0 END;
    shared_growth := CASE WHEN v.shared THEN coalesce(
      count_shared(live, kept) - count_shared(live + (NOT purge)::int, kept - v.kept_change), 0) ELSE 0 END;
    IF purge THEN
      DELETE FROM retained_version WHERE version_id = v.version_id RETURNING deleted_at INTO deleted;
      newest := greatest(newest, deleted);
    END IF;
    RETURN NEXT;
  END LOOP;
  IF newest IS NOT NULL THEN
    UPDATE version SET retained = false WHERE version_id = ANY(ids);
    -- A date from when the clock was ahead must not rule out restores until then.
    newest := least(newest, clock_timestamp());
    UPDATE bucket SET retained_since = newest WHERE bucket_id = v.bucket_id AND retained_since < newest;
  END IF;
END $$;
