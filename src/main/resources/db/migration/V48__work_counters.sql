-- Counters for the heal queue and the garbage. Triggers append differences, so writers share no row,
-- and the sum of a table is exact in every snapshot. Every thousandth row has the table merged.

CREATE TABLE heal_task_count (
  number        bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  cause         text NOT NULL,
  unrecoverable boolean NOT NULL,
  waits_until   timestamptz,
  claimed_until timestamptz,
  reason        text,
  tasks         bigint NOT NULL
);

CREATE TABLE garbage_count (
  number    bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  origin_id text,
  items     bigint NOT NULL,
  bytes     bigint NOT NULL
);

-- All past times mean the same, so their rows can be merged.
CREATE FUNCTION unless_past(at timestamptz) RETURNS timestamptz LANGUAGE sql STABLE AS $$
  SELECT CASE WHEN at > now() THEN at END
$$;

-- Merging any subset of the rows keeps the sums, so it skips those that another writer is merging.
CREATE FUNCTION merge_heal_task_counts() RETURNS void LANGUAGE sql AS $$
  WITH removed AS (
    DELETE FROM heal_task_count
     WHERE number = ANY(ARRAY(SELECT number FROM heal_task_count FOR UPDATE SKIP LOCKED))
    RETURNING *)
  INSERT INTO heal_task_count (cause, unrecoverable, waits_until, claimed_until, reason, tasks)
  SELECT cause, unrecoverable, unless_past(waits_until), unless_past(claimed_until),
         min(reason) FILTER (WHERE waits_until > now()), sum(tasks)
    FROM removed GROUP BY 1, 2, 3, 4 HAVING sum(tasks) <> 0
$$;

CREATE FUNCTION merge_garbage_counts() RETURNS void LANGUAGE sql AS $$
  WITH removed AS (
    DELETE FROM garbage_count
     WHERE number = ANY(ARRAY(SELECT number FROM garbage_count FOR UPDATE SKIP LOCKED))
    RETURNING *)
  INSERT INTO garbage_count (origin_id, items, bytes)
  SELECT origin_id, sum(items), sum(bytes)
    FROM removed GROUP BY 1 HAVING (sum(items), sum(bytes)) <> (0, 0)
$$;

DO $$
DECLARE
  -- Each query turns the relation `change`, which has a source's columns and a sign n, into counts.
  heal_counts text := $q$
    heal_task_count (cause, unrecoverable, waits_until, claimed_until, reason, tasks)
    SELECT cause, unrecoverable, unless_past(date_trunc('second', due)),
           CASE WHEN owner IS NOT NULL THEN unless_past(lease_until) END,
           min(reason) FILTER (WHERE n > 0 AND due > now()), sum(n)
      FROM change WHERE state = 'open' GROUP BY 1, 2, 3, 4 HAVING sum(n) <> 0 $q$;
  shard_counts text := $q$
    garbage_count (origin_id, items, bytes)
    SELECT origin_id, sum(n), sum(n * length)
      FROM change GROUP BY 1 HAVING (sum(n), sum(n * length)) <> (0, 0) $q$;
  segment_counts text := $q$
    garbage_count (items, bytes)
    SELECT sum(n), 0 FROM change WHERE NOT live AND NOT retired HAVING sum(n) <> 0 $q$;
  added text := 'SELECT 1 AS n, * FROM added';
  removed text := 'SELECT -1 AS n, * FROM removed';
  recount text := 'TRUNCATE heal_task_count, garbage_count;';
  source text;
  counts text;
  merger text;
  event text;
  change text;
  tables text;
BEGIN
  FOR source, counts, merger IN VALUES
    ('segment', segment_counts, 'merge_garbage_counts'),
    ('garbage_shard', shard_counts, 'merge_garbage_counts'),
    ('heal_task', heal_counts, 'merge_heal_task_counts')
  LOOP
    recount := recount
      || format('WITH change AS (SELECT 1 AS n, * FROM %s) INSERT INTO %s;', source, counts);
    FOR event, change, tables IN VALUES
      ('insert', added, 'NEW TABLE AS added'),
      ('update', added || ' UNION ALL ' || removed, 'OLD TABLE AS removed NEW TABLE AS added'),
      ('delete', removed, 'OLD TABLE AS removed')
    LOOP
      -- Only a rebuild inserts dead segments, so commits are spared a statement trigger.
      IF (source, event) = ('segment', 'insert') THEN
        change := 'SELECT 1 AS n, NEW.live, NEW.retired';
        tables := 'FOR EACH ROW WHEN (NOT NEW.live AND NOT NEW.retired)';
      ELSE
        tables := 'REFERENCING ' || tables;
      END IF;
      EXECUTE format(
        'CREATE FUNCTION count_%1$s_%2$s() RETURNS trigger LANGUAGE plpgsql AS $f$
         DECLARE
           merge_due boolean;
         BEGIN
           WITH change AS (%3$s), appended AS (INSERT INTO %4$s RETURNING number)
           SELECT bool_or(number %% 1000 = 0) INTO merge_due FROM appended;
           IF merge_due THEN
             PERFORM %5$s();
           END IF;
           RETURN NULL;
         END $f$;
         CREATE TRIGGER count_%2$s AFTER %2$s ON %1$s %6$s EXECUTE FUNCTION count_%1$s_%2$s()',
        source, event, change, counts, merger, tables);
    END LOOP;
  END LOOP;
  -- TRUNCATE waits for the writers that have appended, and the others append afterwards.
  EXECUTE format(
    'CREATE FUNCTION recount_work() RETURNS void LANGUAGE sql SET search_path FROM CURRENT AS %L',
    recount);
END $$;

-- Also runs when one of the three tables is truncated; for heal_task, through heal_damage.
CREATE OR REPLACE FUNCTION reset_counters() RETURNS void
LANGUAGE sql SET search_path FROM CURRENT AS $$
  UPDATE counter_state SET recount_after = DEFAULT;
  TRUNCATE counted_owner, placement_count, version_count;
  SELECT recount_work();
$$;

SELECT recount_work();

-- Snapshots are no longer staged. The next release can drop the table.
TRUNCATE snapshot_row;
