-- Soft delete, and versions that share their data. See ADR 21. No statement reads a large table.

-- NULL means off.
ALTER TABLE bucket ADD soft_delete_seconds bigint CHECK (soft_delete_seconds > 0);
-- All that was deleted after this time is still retained. NULL while soft delete is off.
ALTER TABLE bucket ADD retained_since timestamptz;

-- The time of its change. If NULL, `created` stands for it.
ALTER TABLE version ADD committed timestamptz;
-- The earlier version of the same key that owns its segments. NULL if it has its own.
ALTER TABLE version ADD data_id uuid;
-- Deleted, but not purged yet. It has a row in retained_version.
ALTER TABLE version ADD retained boolean NOT NULL DEFAULT false;
-- The versions that use its segments, including itself. NULL until another one shares them. They are
-- counted instead of searched, so that a row that a damaged page hides cannot release any data.
ALTER TABLE version ADD live_references integer, ADD retained_references integer;

-- Includes delete markers. Their large metadata stays in extra_entries.
ALTER TABLE bucket_usage ADD retained_versions bigint NOT NULL DEFAULT 0;
-- The data that only retained versions use, counted once.
ALTER TABLE bucket_usage ADD retained_bytes bigint NOT NULL DEFAULT 0;

-- The deleted versions and delete markers that a restore can still use.
CREATE TABLE retained_version (
  version_id  uuid PRIMARY KEY,
  bucket_id   integer NOT NULL,
  key         text COLLATE "C" NOT NULL,
  seq         bigint NOT NULL,
  deleted_seq bigint NOT NULL,
  deleted_at  timestamptz NOT NULL
);
CREATE INDEX retained_version_key ON retained_version (bucket_id, key, seq DESC);
CREATE INDEX retained_version_age ON retained_version (bucket_id, deleted_seq);
CREATE TRIGGER record_for_snapshot AFTER INSERT OR UPDATE OR DELETE ON retained_version FOR EACH ROW
  WHEN (NOT pg_try_advisory_xact_lock_shared(715518, 0)) EXECUTE FUNCTION record_snapshot_change();

-- Whether a version owns segments that must be live.
CREATE FUNCTION holds_data(v version) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
  SELECT NOT v.marker AND v.data_id IS NULL
     AND coalesce(v.live_references + v.retained_references > 0, v.deleted_seq IS NULL OR v.retained)
$$;

-- Adds a live reference to each owner, and returns the bytes that no longer count as retained.
CREATE FUNCTION share_data(owners uuid[]) RETURNS bigint LANGUAGE sql AS $$
  WITH shared AS (
    UPDATE version v SET live_references = coalesce(live_references, (NOT retained)::int) + 1,
                         retained_references = coalesce(retained_references, retained::int)
     WHERE version_id = ANY(owners) AND holds_data(v) RETURNING size_bytes, live_references)
  SELECT coalesce(sum(size_bytes), 0)::bigint FROM shared WHERE live_references = 1
$$;

-- Saves sending the sizes of up to 10,000 parts to a node and into the journal.
CREATE FUNCTION describe_shared_data() RETURNS trigger
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
BEGIN
  SELECT segments, part_sizes INTO NEW.segments, NEW.part_sizes
    FROM version WHERE version_id = NEW.data_id;
  -- The owner may have been in a gap of the journal.
  IF NOT FOUND THEN
    NEW.segments := 1;
    NEW.part_sizes := '{}';
  END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER describe_shared_data BEFORE INSERT ON version FOR EACH ROW
  WHEN (NEW.data_id IS NOT NULL AND NEW.segments = 0) EXECUTE FUNCTION describe_shared_data();

-- The rule for dead segments: they die with the last live or retained version that uses them.
--
-- Takes the references of live versions that are about to be deleted, or purges retained ones. For
-- each, it returns whether the segments of `owner` die, what bucket_usage.retained_bytes gains, and
-- in a purge the time of the deletion. The caller has locked the bucket, and the keys of live versions.
CREATE FUNCTION release_versions(ids uuid[], purge boolean)
RETURNS TABLE (id uuid, owner uuid, bucket integer, dies boolean, growth bigint, deleted timestamptz)
LANGUAGE plpgsql ROWS 10 SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
DECLARE
  v record;
  live integer;
  kept integer;
  newest timestamptz;
BEGIN
  -- A retained version may have no key to lock, so a purge and a restore meet at the owner's row.
  IF purge THEN
    PERFORM lock_data_owners(ids);
  END IF;
  FOR v IN
    SELECT r.*, CASE WHEN purge THEN -1 ELSE b.retains::int END AS kept_change
      FROM unnest(ids) u(released), LATERAL (
        SELECT version_id, bucket_id, size_bytes, coalesce(data_id, version_id) AS owner_id,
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
    kept := greatest(v.kept_change, 0);
    IF v.shared THEN
      UPDATE version SET live_references = live_references - (NOT purge)::int,
                         retained_references = retained_references + v.kept_change
       WHERE version_id = v.owner_id RETURNING live_references, retained_references INTO live, kept;
    END IF;
    dies := (live = 0 AND kept = 0) IS TRUE;
    growth := CASE WHEN live = 0 THEN v.size_bytes * ((kept > 0)::int - purge::int) ELSE 0 END;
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

CREATE FUNCTION lock_data_owners(ids uuid[]) RETURNS bigint LANGUAGE sql AS $$
  SELECT count(*) FROM (
    SELECT FROM version WHERE version_id = ANY(ARRAY(
      SELECT coalesce(data_id, version_id) FROM version WHERE version_id = ANY(ids)))
     ORDER BY version_id FOR NO KEY UPDATE) locked
$$;

-- Marks the segments of versions or parts as dead since `times`, at most `at`, and returns the heal
-- tasks that this closes. Each statement sees what was committed while the previous one waited for
-- locks: first restriped segments, then new heal tasks.
CREATE FUNCTION mark_segments_dead(owners uuid[], times timestamptz[], at timestamptz)
RETURNS SETOF bigint LANGUAGE plpgsql AS $$
BEGIN
  IF owners IS NULL THEN
    RETURN;
  END IF;
  PERFORM FROM segment
    WHERE live AND ((owner_id = ANY(owners) AND owner_id <> write_id)
                    OR (write_id = ANY(owners) AND owner_id = write_id))
    ORDER BY write_id FOR NO KEY UPDATE;
  UPDATE segment SET live = false, deleted_at = least(times[array_position(owners, owner_id)], at)
   WHERE live AND ((owner_id = ANY(owners) AND owner_id <> write_id)
                   OR (write_id = ANY(owners) AND owner_id = write_id));
  RETURN QUERY
    UPDATE heal_task SET state = 'done', outcome = 'gone', completed = now(), owner = NULL,
           lease_until = NULL, requested = false
     WHERE state = 'open' AND write_id IN (
       SELECT write_id FROM segment WHERE (owner_id = ANY(owners) AND owner_id <> write_id)
                                       OR (write_id = ANY(owners) AND owner_id = write_id))
    RETURNING task_id;
END $$;

-- The deleted versions that are not retained and have no segments whose collection would drop them.
CREATE TABLE version_tombstone (
  version_id uuid NOT NULL,
  since      timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (since, version_id)
);
INSERT INTO version_tombstone SELECT version_id FROM version WHERE marker AND deleted_seq IS NOT NULL;

CREATE FUNCTION record_tombstone() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO version_tombstone VALUES (NEW.version_id) ON CONFLICT DO NOTHING;
  RETURN NULL;
END $$;
CREATE TRIGGER record_tombstone AFTER UPDATE OF deleted_seq, retained ON version FOR EACH ROW
  WHEN ((NEW.marker OR NEW.data_id IS NOT NULL) AND NEW.deleted_seq IS NOT NULL AND NOT NEW.retained)
  EXECUTE FUNCTION record_tombstone();

-- A time in the future dates from a clock that was ahead, and stands for the moment of its correction.
CREATE FUNCTION corrected_time(shown timestamptz) RETURNS timestamptz LANGUAGE sql AS $$
  SELECT coalesce(min(first_shown), shown) FROM clock_lag
   WHERE shown > clock_timestamp() AND corrected IS NULL AND mark > clock_timestamp()
$$;

-- The purges that an operator has confirmed, until their last page.
CREATE TABLE bucket_purge (
  id          bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  bucket_id   integer NOT NULL,
  through_seq bigint NOT NULL,
  before      timestamptz
);

-- The changes up to `seq` were made before the store had run for `run_millis`.
CREATE TABLE run_clock (
  run_millis bigint PRIMARY KEY,
  seq        bigint NOT NULL,
  tick_id    uuid NOT NULL DEFAULT gen_random_uuid()
);

-- Adds the time that has passed since the caller saw a tick, unless another node has added it. Returns
-- the newest tick. Older ones are thinned out, which lengthens a period by less than 1%.
CREATE FUNCTION advance_run_clock(seen uuid, elapsed_millis bigint) RETURNS uuid LANGUAGE plpgsql AS $$
DECLARE
  newest run_clock;
BEGIN
  PERFORM pg_advisory_xact_lock(715518, 21);
  SELECT * INTO newest FROM run_clock ORDER BY run_millis DESC LIMIT 1;
  INSERT INTO run_clock
  SELECT coalesce(newest.run_millis, 0) + CASE WHEN newest.tick_id = seen THEN elapsed_millis ELSE 0 END, seq
    FROM change_sequence
  ON CONFLICT (run_millis) DO UPDATE SET seq = excluded.seq, tick_id = excluded.tick_id
  RETURNING * INTO newest;
  DELETE FROM run_clock WHERE run_millis = ANY(ARRAY(
    SELECT run_millis FROM (
      SELECT run_millis, lead(run_millis) OVER (ORDER BY run_millis) AS following,
             floor(ln(1 + (newest.run_millis - run_millis) / 128) / ln(2))::int AS bits FROM run_clock) c
     WHERE run_millis >> bits = following >> bits));
  RETURN newest.tick_id;
END $$;

-- Derives what is not journaled, at the end of a rebuild. Sequence numbers may be used again.
CREATE FUNCTION rebuild_retention_state() RETURNS void LANGUAGE sql AS $$
  DELETE FROM run_clock;
  DELETE FROM bucket_purge;
  DELETE FROM version_tombstone;
  INSERT INTO version_tombstone SELECT version_id FROM version
   WHERE (marker OR data_id IS NOT NULL) AND deleted_seq IS NOT NULL AND NOT retained;
$$;
