-- Lifecycle transitions. See docs/design/transitions.md.

-- The classes that whoever saved the rules was allowed to use, and those for which an administrator
-- has accepted that they survive fewer losses. They stay at this site, because only `json` is replicated.
ALTER TABLE policy ADD permitted_classes text[] NOT NULL DEFAULT '{}',
                   ADD accepted_classes text[] NOT NULL DEFAULT '{}';

-- The three tables are not journaled. After a rebuild, the sweep reads each bucket once again.
CREATE TABLE transition_bucket (
  bucket_id     integer PRIMARY KEY,
  digest        text NOT NULL,
  keep_counts   integer[] NOT NULL,
  pass_phase    text CHECK (pass_phase IN ('NONCURRENT', 'CURRENT')),
  pass_key      text COLLATE "C",
  pass_position text
);

CREATE TABLE transition_change (
  bucket_id integer NOT NULL,
  number    bigint GENERATED ALWAYS AS IDENTITY,
  owner_id  uuid NOT NULL,
  PRIMARY KEY (bucket_id, number)
);

CREATE TABLE transition_due (
  owner_id  uuid PRIMARY KEY,
  bucket_id integer NOT NULL,
  due       timestamptz NOT NULL
);
CREATE INDEX transition_due_time ON transition_due (bucket_id, due);

-- Called with the ids that the counters take from their queue, so writers do nothing for it. A
-- version that has become noncurrent may also have pushed an older one beyond those that stay.
CREATE FUNCTION note_transition_changes(ids uuid[]) RETURNS void LANGUAGE plpgsql
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off AS $$
BEGIN
  IF NOT EXISTS (SELECT FROM transition_bucket) THEN
    RETURN;
  END IF;
  INSERT INTO transition_change (bucket_id, owner_id)
  SELECT DISTINCT v.bucket_id, affected.owner_id
    FROM (SELECT DISTINCT unnest(ids)) changed(id),
         LATERAL (SELECT * FROM version WHERE version_id = changed.id OFFSET 0) v,
         LATERAL (SELECT keep_counts FROM transition_bucket WHERE bucket_id = v.bucket_id OFFSET 0) t,
         LATERAL (
           SELECT coalesce(v.data_id, v.version_id) WHERE NOT v.marker
           UNION ALL
           SELECT (SELECT coalesce(n.data_id, n.version_id) FROM version n
                    WHERE n.bucket_id = v.bucket_id AND n.key = v.key AND n.noncurrent AND n.seq < v.seq
                    ORDER BY n.seq DESC OFFSET keep - 1 LIMIT 1)
             FROM unnest(t.keep_counts) keep WHERE v.noncurrent) affected(owner_id)
   WHERE affected.owner_id IS NOT NULL;
END $$;

-- The oldest data of a class, for its overflow. It has no entries in a store without classes.
-- ListingIndexUpgrade indexes a large table, without blocking its writers.
DO $$ BEGIN
  IF pg_relation_size('segment') < 16 << 20 THEN
    CREATE INDEX segment_class_age ON segment (storage_class, created, write_id)
      WHERE live AND storage_class <> 'STANDARD';
  END IF;
END $$;
