-- The history of a bucket, and restores from it. See ADR 21.

CREATE TABLE bucket_restore (
  id             text PRIMARY KEY,
  -- Name and creation time identify the bucket, because a rebuild may change its id.
  bucket         text COLLATE "C" NOT NULL,
  bucket_created timestamptz NOT NULL,
  -- NULL brings back `version_id`, or else the objects that are deleted now.
  to_time        timestamptz,
  prefixes       text[] NOT NULL,
  keys           text[] NOT NULL,
  version_id     uuid,
  remove_newer   boolean NOT NULL,
  dry_run        boolean NOT NULL,
  -- These two describe the bucket at the start.
  retained_since timestamptz,
  has_expiry     boolean NOT NULL,
  started        timestamptz NOT NULL,
  started_seq    bigint NOT NULL,
  state          text NOT NULL DEFAULT 'running',
  next_page      text,
  counts         jsonb NOT NULL DEFAULT '{}',
  error          text,
  finished       timestamptz
);
SELECT declare_journaled_table('bucket_restore');

-- Expiry and the automatic purge leave these buckets alone.
CREATE VIEW restoring_bucket AS
SELECT b.bucket_id, b.name FROM bucket_restore r JOIN bucket b
    ON (b.name = r.bucket OR b.deleted_name = r.bucket) AND b.created = r.bucket_created
 WHERE r.state = 'running';

-- Whether a stored time is not after `moment`. Those after `ahead` are from a clock that was wrong.
CREATE FUNCTION is_past(shown timestamptz, moment timestamptz, ahead timestamptz) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT shown <= moment OR shown > ahead $$;

-- Walks the selected keys in order, and returns the current version (head) of each, and the one that
-- was current at `moment` (target). Without a moment, the target is the last version with data, or the
-- head if that has data. A target is never a delete marker.
--
-- With `folders`, the first key of a folder that has a target stands for the whole folder.
--
-- The work is bounded, so a page can be empty, and can end among the versions of one key. Unless the
-- walk is complete, a last row with `resume_below` gives the next `from_key` and `below`.
CREATE FUNCTION history_page(
  bucket integer, moment timestamptz, prefixes text[], keys text[], folders boolean,
  from_key text, below bigint, max_rows integer)
RETURNS TABLE (entry text, head_id uuid, target_id uuid, folder boolean, resume_below bigint)
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET enable_sort = off
SET enable_bitmapscan = off AS $$
DECLARE
  top CONSTANT bigint := 9223372036854775807;
  deadline CONSTANT timestamptz := clock_timestamp() + interval '1 second';
  -- NULL without a moment, which leaves is_past unknown.
  ahead CONSTANT timestamptz := CASE corrected_time('infinity') <= moment
    WHEN true THEN clock_timestamp() WHEN false THEN 'infinity' END;
  budget integer := 25000;
  lowest text COLLATE "C" := from_key;
  start text COLLATE "C";
  exact boolean;
  -- The next key of each table. They are kept, because a search may have to pass many dead entries.
  next_head text COLLATE "C" := '';
  next_retained text COLLATE "C" := '';
  horizon text COLLATE "C" := '';
  nothing record;
  live record;
  kept record;
  head record;
  best record;
  other record;
  slash integer;
BEGIN
  SELECT key, version_id, seq, marker, false AS matches INTO nothing FROM version WHERE false;
  FOR start, exact IN SELECT unnest(prefixes) COLLATE "C", false
                      UNION SELECT unnest(keys), true ORDER BY 1, 2 LOOP
    IF lowest < start THEN
      lowest := start;
      below := top;
    END IF;
    WHILE starts_with(lowest, start) AND (lowest = start OR NOT exact) LOOP
      IF max_rows = 0 OR budget <= 0 OR (budget < 25000 AND clock_timestamp() > deadline) THEN
        RETURN QUERY SELECT lowest, NULL::uuid, NULL::uuid, false, below;
        RETURN;
      END IF;
      IF next_retained < lowest OR next_retained = '' THEN
        SELECT r.key, r.version_id, r.seq, marker,
               coalesce(is_past(coalesce(committed, created), moment, ahead)
                        AND NOT is_past(deleted_at, moment, ahead), NOT marker) AS matches INTO kept
          FROM (SELECT * FROM retained_version WHERE bucket_id = bucket AND key >= lowest
                 ORDER BY key, seq DESC LIMIT 1) r LEFT JOIN version USING (version_id);
        next_retained := kept.key;
      END IF;
      IF next_head < lowest OR next_head = '' THEN
        -- After a mass deletion, the search for a head must not run to the end of the bucket.
        IF horizon < lowest OR horizon = '' THEN
          horizon := (SELECT key FROM retained_version WHERE bucket_id = bucket AND key >= next_retained
                       ORDER BY key OFFSET 100 LIMIT 1);
        END IF;
        SELECT o.key, version_id, seq, marker,
               coalesce(is_past(coalesce(committed, created), moment, ahead), NOT marker) AS matches INTO live
          FROM (SELECT key, version_id FROM object WHERE bucket_id = bucket AND key >= lowest
                   AND key <= coalesce(horizon, repeat(chr(1114111), 256))
                 ORDER BY key LIMIT 1) o LEFT JOIN version USING (version_id);
        next_head := coalesce(live.key, horizon);
      END IF;
      -- A key with noncurrent versions always has a head.
      entry := least(next_head, next_retained);
      EXIT WHEN entry IS NULL OR NOT starts_with(entry, start) OR (exact AND entry <> start);
      IF entry <> lowest THEN
        below := top;
      END IF;
      budget := budget - 10;

      IF live.key = entry THEN
        head := live;
      ELSE
        head := nothing;
      END IF;
      best := head;
      -- Each search stops at its first match, or at its 200th row. The newer result decides.
      IF NOT head.matches THEN
        SELECT * INTO best FROM (
          SELECT version_id, seq, marker,
                 coalesce(is_past(coalesce(committed, created), moment, ahead), NOT marker) AS matches,
                 row_number() OVER (ORDER BY seq DESC ROWS UNBOUNDED PRECEDING) AS n
            FROM version WHERE bucket_id = bucket AND key = entry AND noncurrent AND seq < below) v
         WHERE matches OR n = 200 LIMIT 1;
        budget := budget - coalesce(best.n, 0);
      END IF;
      IF (kept.key = entry AND kept.seq > coalesce(best.seq, -1)
          AND (moment IS NOT NULL OR head.marker IS NOT false)) IS NOT true THEN
        NULL;
      ELSIF kept.matches THEN
        best := kept;
      ELSE
        SELECT * INTO other FROM (
          SELECT r.version_id, r.seq, v.marker,
                 coalesce(is_past(v.since, moment, ahead) AND NOT is_past(r.deleted_at, moment, ahead),
                          NOT v.marker) AS matches,
                 row_number() OVER (ORDER BY r.seq DESC ROWS UNBOUNDED PRECEDING) AS n
            FROM retained_version r, LATERAL (
              SELECT marker, coalesce(committed, created) AS since FROM version
               WHERE version_id = r.version_id OFFSET 0) v
           WHERE r.bucket_id = bucket AND r.key = entry
             AND r.seq < below AND r.seq > coalesce(best.seq, -1)) v
         WHERE matches OR n = 200 LIMIT 1;
        IF FOUND THEN
          best := other;
          budget := budget - other.n;
        END IF;
      END IF;
      IF NOT best.matches THEN
        lowest := entry;
        below := best.seq;
        CONTINUE;
      END IF;

      lowest := entry || chr(1);
      below := top;
      head_id := head.version_id;
      target_id := CASE WHEN NOT best.marker THEN best.version_id END;
      CONTINUE WHEN target_id IS NULL AND (folders OR head.marker IS NOT false);
      CONTINUE WHEN folders AND moment IS NULL AND target_id = head_id;
      slash := strpos(substr(entry, length(start) + 1), '/');
      folder := folders AND slash > 0;
      IF folder THEN
        entry := left(entry, length(start) + slash);
        -- '0' follows '/'.
        lowest := left(entry, -1) || '0';
      END IF;
      max_rows := max_rows - 1;
      RETURN NEXT;
    END LOOP;
  END LOOP;
END $$;

-- Whether restoring `target` would give clients what `head` already does. Data keys are left out,
-- because each is rewrapped on its own. A restored version has no ACL.
CREATE FUNCTION is_equivalent(head version, target version) RETURNS boolean
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
  IF coalesce(head.data_id, head.version_id) <> coalesce(target.data_id, target.version_id)
     OR head.content_type IS DISTINCT FROM target.content_type OR head.metadata <> target.metadata
     OR head.headers - 'x-kintsugi-data-key' <> target.headers - 'x-kintsugi-data-key' THEN
    RETURN false;
  ELSIF head.attributes = target.attributes THEN
    RETURN true;
  END IF;
  RETURN NOT EXISTS (
       SELECT FROM jsonb_object_keys(head.attributes || (target.attributes - 'acl')) name
        WHERE (starts_with(name, 'tag:') OR name IN ('owner', 'acl'))
          AND head.attributes -> name IS DISTINCT FROM target.attributes -> name);
END $$;

CREATE INDEX retained_version_time ON retained_version (bucket_id, deleted_at);

-- Has no entries for unversioned buckets. The last condition keeps other queries from choosing it.
-- ListingIndexUpgrade indexes a large table, without blocking its writers.
DO $$ BEGIN
  IF pg_relation_size('version') < 16 << 20 THEN
    CREATE INDEX version_time ON version (bucket_id, coalesce(committed, created))
      WHERE (marker OR NOT null_version) AND coalesce(committed, created) IS NOT NULL;
  END IF;
END $$;

-- Counts the deletes and overwrites of one step of a chart: versions that were removed, and versions
-- that were added on top of another. It counts at most `max_rows` of each, and looks up the neighbors
-- of an evenly spaced hundredth of that number.
CREATE FUNCTION count_activity(
  bucket integer, since timestamptz, until timestamptz, versioned boolean, max_rows integer,
  OUT deletes bigint, OUT overwrites bigint, OUT estimated boolean)
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET enable_sort = off
SET enable_bitmapscan = off AS $$
DECLARE
  removed CONSTANT uuid[] := ARRAY(
    SELECT version_id FROM retained_version
     WHERE bucket_id = bucket AND deleted_at >= since AND deleted_at < until
     ORDER BY deleted_at LIMIT max_rows);
  added CONSTANT uuid[] := ARRAY(
    SELECT version_id FROM version
     WHERE versioned AND bucket_id = bucket AND (marker OR NOT null_version)
       AND coalesce(committed, created) >= since AND coalesce(committed, created) < until
     ORDER BY coalesce(committed, created) LIMIT max_rows);
  ids CONSTANT uuid[] := removed || added;
  samples CONSTANT integer := least(cardinality(ids), max_rows / 100);
BEGIN
  estimated := samples < cardinality(ids);
  SELECT count(*) FILTER (WHERE kind = 'delete') * cardinality(ids) / greatest(samples, 1),
         count(*) FILTER (WHERE kind = 'overwrite') * cardinality(ids) / greatest(samples, 1)
    INTO deletes, overwrites
    FROM generate_series(1, samples) n, LATERAL (SELECT n::bigint * cardinality(ids) / samples AS i) s,
         LATERAL (
      SELECT CASE
        WHEN i > cardinality(removed) THEN CASE
          WHEN v.marker THEN 'delete'
          WHEN (SELECT true FROM version p WHERE p.bucket_id = bucket AND p.key = v.key
                   AND p.noncurrent AND p.seq < v.seq ORDER BY p.seq DESC LIMIT 1)
            OR (SELECT p.deleted_seq > v.seq FROM retained_version p WHERE p.bucket_id = bucket
                   AND p.key = v.key AND p.seq < v.seq ORDER BY p.seq DESC LIMIT 1)
          THEN 'overwrite' END
        -- An overwrite deletes a version and adds the next with one sequence number.
        WHEN NOT v.marker THEN coalesce((
          SELECT CASE WHEN x.marker THEN 'counted as added' ELSE 'overwrite' END FROM version x
           WHERE x.seq = v.deleted_seq AND x.version_id = coalesce(
             (SELECT version_id FROM retained_version WHERE bucket_id = bucket AND key = v.key
                 AND seq > v.seq ORDER BY seq LIMIT 1),
             (SELECT version_id FROM object WHERE bucket_id = bucket AND key = v.key))), 'delete')
        END AS kind
        FROM version v WHERE v.version_id = ids[i] OFFSET 0) classified;
END $$;

-- Divides a fixed amount of work among the steps that have any activity.
CREATE FUNCTION bucket_activity(bucket integer, since timestamptz, step interval, until timestamptz)
RETURNS TABLE (start timestamptz, deletes bigint, overwrites bigint, estimated boolean)
LANGUAGE sql STABLE AS $$
  WITH steps AS (
    SELECT start, least(start + step, until) AS stop, to_regclass('version_time') IS NOT NULL AS indexed
      FROM generate_series(since, until, step) start
  ), busy AS MATERIALIZED (
    SELECT steps.* FROM steps, count_activity(bucket, start, stop, indexed, 100) c
     WHERE c.deletes + c.overwrites > 0 OR c.estimated OR NOT indexed
  )
  SELECT start, c.deletes, c.overwrites, c.estimated OR NOT indexed
    FROM busy, count_activity(
      bucket, start, stop, indexed, (SELECT 400000 / greatest(count(*), 1) FROM busy)::integer) c
   ORDER BY start
$$;
