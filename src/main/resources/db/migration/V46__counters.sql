-- Counters for the durability and usage reports. Triggers queue the ids of changed rows, so that the
-- counters also follow the writes of a build that does not know them. CounterUpdater does the rest.

-- Writers only insert here, so they never wait for each other. Truncating the table in a vacuum
-- would lock them out.
CREATE TABLE recount_queue (
  number bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  ids    uuid[] NOT NULL
) WITH (vacuum_truncate = off);

CREATE TABLE counter_state (
  one           boolean PRIMARY KEY DEFAULT true CHECK (one),
  recount_after uuid DEFAULT '00000000-0000-0000-0000-000000000000'
);
INSERT INTO counter_state DEFAULT VALUES;

CREATE TABLE counted_owner (
  owner_id       uuid PRIMARY KEY,
  size_bytes     bigint NOT NULL,
  untagged_bytes bigint NOT NULL,
  verified       timestamptz NOT NULL DEFAULT '-infinity',
  group_id       uuid,
  bucket_id      integer,
  placement_ids  uuid[] NOT NULL,
  segments       integer[] NOT NULL,
  shard_bytes    bigint[] NOT NULL
);
CREATE INDEX counted_owner_verified ON counted_owner (bucket_id, verified)
  WHERE bucket_id IS NOT NULL;

CREATE TABLE placement_count (
  placement_id uuid PRIMARY KEY,
  placement    text NOT NULL,
  segments     bigint NOT NULL,
  shard_bytes  bigint NOT NULL
) WITH (fillfactor = 50);

CREATE TABLE version_count (
  group_id       uuid PRIMARY KEY,
  bucket_id      integer NOT NULL,
  placement_ids  uuid[] NOT NULL,
  versions       bigint NOT NULL,
  size_bytes     bigint NOT NULL,
  untagged_bytes bigint NOT NULL
) WITH (fillfactor = 50);

-- Discards the counters, which are then computed again in the background.
CREATE FUNCTION reset_counters() RETURNS void LANGUAGE sql SET search_path FROM CURRENT AS $$
  UPDATE counter_state SET recount_after = DEFAULT;
  TRUNCATE counted_owner, placement_count, version_count;
$$;

CREATE FUNCTION reset_counters_on_truncate() RETURNS trigger
LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
  PERFORM reset_counters();
  RETURN NULL;
END $$;

-- Entries are small enough to be stored uncompressed.
CREATE FUNCTION queue_recount(ids uuid[]) RETURNS void LANGUAGE plpgsql STRICT AS $$
BEGIN
  FOR i IN 1..cardinality(ids) BY 100 LOOP
    INSERT INTO recount_queue (ids) VALUES (ids[i:i + 99]);
  END LOOP;
END $$;

-- One function per table, because a statement with a fixed text is planned only once.
CREATE FUNCTION recount_versions() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  PERFORM queue_recount(ARRAY(SELECT version_id FROM changed));
  RETURN NULL;
END $$;

CREATE FUNCTION recount_segments() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  -- Completing an upload takes the segments from their parts.
  IF TG_OP = 'UPDATE' THEN
    PERFORM queue_recount(ARRAY(SELECT owner_id FROM changed UNION SELECT owner_id FROM previous));
  ELSE
    PERFORM queue_recount(ARRAY(SELECT owner_id FROM changed));
  END IF;
  RETURN NULL;
END $$;

CREATE FUNCTION recount_shards() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  PERFORM queue_recount(ARRAY(SELECT DISTINCT write_id FROM changed));
  RETURN NULL;
END $$;

-- The plan may date from when heal_task was empty.
CREATE FUNCTION recount_damage() RETURNS trigger LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
  PERFORM queue_recount(ARRAY(
    SELECT t.write_id FROM (SELECT DISTINCT task_id FROM changed) d,
      LATERAL (SELECT write_id FROM heal_task WHERE task_id = d.task_id OFFSET 0) t));
  RETURN NULL;
END $$;

CREATE FUNCTION recount_task() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  PERFORM queue_recount(ARRAY[OLD.write_id]);
  RETURN NULL;
END $$;

-- Damage counts only while its task is open.
CREATE TRIGGER recount_update AFTER UPDATE OF state ON heal_task
  FOR EACH ROW WHEN (OLD.state <> NEW.state) EXECUTE FUNCTION recount_task();
CREATE TRIGGER recount_delete AFTER DELETE ON heal_task
  FOR EACH ROW WHEN (OLD.state = 'open') EXECUTE FUNCTION recount_task();

DO $$
DECLARE
  name text;
  recount text;
BEGIN
  FOR name, recount IN VALUES
    ('segment', 'recount_segments'), ('location', 'recount_shards'),
    ('garbage_shard', 'recount_shards'), ('heal_damage', 'recount_damage'),
    ('version', 'recount_versions')
  LOOP
    EXECUTE format(
      'CREATE TRIGGER recount_insert AFTER INSERT ON %1$s
         REFERENCING NEW TABLE AS changed EXECUTE FUNCTION %2$s();
       CREATE TRIGGER recount_update AFTER UPDATE ON %1$s
         REFERENCING OLD TABLE AS previous NEW TABLE AS changed EXECUTE FUNCTION %2$s();
       CREATE TRIGGER recount_delete AFTER DELETE ON %1$s
         REFERENCING OLD TABLE AS changed EXECUTE FUNCTION %2$s();
       CREATE TRIGGER recount_truncate AFTER TRUNCATE ON %1$s
         EXECUTE FUNCTION reset_counters_on_truncate()', name, recount);
  END LOOP;
END $$;

-- A new segment comes with its locations, so each commit can save this one.
DROP TRIGGER recount_insert ON segment;
