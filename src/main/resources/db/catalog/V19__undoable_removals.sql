-- What the node removes by inference is retained for at least seven days, even without soft delete.

-- Whether its removal retains it for at least seven days.
ALTER TABLE version ADD undoable boolean NOT NULL DEFAULT false;
ALTER TABLE retained_version ADD undoable boolean NOT NULL DEFAULT false;

-- Each of the two periods is a range of its own, so that a purge never passes rows that are not due.
DROP INDEX retained_version_age;
CREATE INDEX retained_version_age ON retained_version (bucket_id, undoable, deleted_seq) WHERE NOT kept;
-- Finds the buckets whose history reaches back further than their soft delete.
CREATE INDEX retained_version_inferred ON retained_version (bucket_id) WHERE undoable OR kept;

-- As before, but an undoable version is retained in any bucket.
CREATE OR REPLACE FUNCTION release_versions(ids uuid[], purge boolean)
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

-- The last cursors that this site has handed to a replica. Once the change of a cursor is trimmed,
-- only this shows that it was in this history: a rollback takes the row away too. Not journaled.
CREATE TABLE issued_cursor (
  seq   bigint NOT NULL,
  proof text NOT NULL,
  PRIMARY KEY (seq, proof)
);
DROP TABLE trimmed_change;
DROP FUNCTION utc_minute;
