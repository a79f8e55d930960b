-- How far a replica has come. Neither table is journaled: after a rebuild, it compares everything.

CREATE TABLE site_position (
  single   boolean PRIMARY KEY DEFAULT true CHECK (single),
  position text NOT NULL
);

CREATE TABLE site_backlog (
  id       bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  -- Counts how often the entry was added again, so that work in progress does not remove it.
  revision bigint NOT NULL DEFAULT 0,
  lane     text NOT NULL,
  bucket   text COLLATE "C" NOT NULL,
  key      text COLLATE "C" NOT NULL,
  since    timestamptz NOT NULL,
  -- For versions that the primary lacks: 0 spare, 1 delete, 2 keep, 3 keep even if locked.
  absence  integer NOT NULL,
  attempts integer NOT NULL DEFAULT 0,
  due      timestamptz NOT NULL,
  issue    text,
  scan     text
);
CREATE UNIQUE INDEX site_backlog_subject ON site_backlog (bucket, key, (lane = 'comparison'));
CREATE INDEX site_backlog_due ON site_backlog (lane, due);

-- A restore changes a paused replica bucket, and the primary's feed cannot report that.
CREATE FUNCTION compare_restored_replica() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO site_backlog AS b (lane, bucket, key, since, absence, due)
  SELECT 'comparison', NEW.bucket, '', now(), 0, now()
   WHERE NOT NEW.dry_run AND is_replica_bucket(NEW.bucket)
  ON CONFLICT (bucket, key, (lane = 'comparison'))
  DO UPDATE SET revision = b.revision + 1, scan = NULL;
  RETURN NULL;
END $$;
CREATE TRIGGER compare_restored_replica AFTER INSERT ON bucket_restore
  FOR EACH ROW EXECUTE FUNCTION compare_restored_replica();
