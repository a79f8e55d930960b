-- Keeps the cost of a failed disk apart from the number of objects and parts.

-- What each segment of a large owner has added to counted_owner. An owner has all its rows or none.
CREATE TABLE counted_segment (
  owner_id     uuid NOT NULL,
  write_id     uuid NOT NULL,
  placement_id uuid NOT NULL,
  shard_bytes  bigint NOT NULL,
  PRIMARY KEY (owner_id, write_id)
) WITH (autovacuum_vacuum_scale_factor = 0.05);

CREATE FUNCTION forget_counted_segments() RETURNS trigger
LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
  IF TG_OP = 'TRUNCATE' THEN
    TRUNCATE counted_segment;
  ELSE
    DELETE FROM counted_segment WHERE owner_id = OLD.owner_id;
  END IF;
  RETURN NULL;
END $$;

-- Only the recount maintains the segments of the owners that it changes.
CREATE TRIGGER forget_change AFTER UPDATE OF segments OR DELETE ON counted_owner
  FOR EACH ROW WHEN (current_setting('kintsugi.counts_segments', true) IS DISTINCT FROM 'on')
  EXECUTE FUNCTION forget_counted_segments();
CREATE TRIGGER forget_truncate AFTER TRUNCATE ON counted_owner
  EXECUTE FUNCTION forget_counted_segments();

-- Queues the owner only if it has gained or lost segments, or if many of them have changed.
CREATE OR REPLACE FUNCTION recount_segments() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF TG_OP = 'UPDATE' THEN
    PERFORM queue_recount(ARRAY(
      SELECT unnest(CASE WHEN bool_and(kept) AND count(*) <= 100 AND bool_and(write_id <> owner_id)
                         THEN array_agg(write_id) ELSE ARRAY[owner_id] END)
        FROM (SELECT owner_id, write_id, count(*) = 2 AS kept
                FROM (SELECT owner_id, write_id FROM changed
                      UNION ALL SELECT owner_id, write_id FROM previous) s
               GROUP BY 1, 2) s
       GROUP BY owner_id));
  ELSE
    PERFORM queue_recount(ARRAY(SELECT owner_id FROM changed));
  END IF;
  RETURN NULL;
END $$;

-- The copies in each live placement, on origins that are ready and have not been replaced since.
CREATE VIEW counted_copy AS
  SELECT placement_id, nullif(split_part(placement, ' ', 1), 'dead')::int AS k, segments,
         shard_bytes, shard, copies, origin_id, copy LIKE '%/damaged' AS damaged
    FROM placement_count,
         unnest((string_to_array(placement, ' '))[2:]) WITH ORDINALITY AS s(copies, shard),
         unnest(string_to_array(copies, ',')) copy, LATERAL (
      SELECT origin_id FROM origin WHERE origin_id = split_part(copy, '/', 1)
         AND incarnation = split_part(copy, '/', 2) AND state = 'ready' OFFSET 0) o
   WHERE placement NOT LIKE 'dead%';

-- The segments for which the counters may be out of date, some of them more than once.
CREATE VIEW uncounted_segment AS
  SELECT write_id FROM segment WHERE NOT EXISTS (SELECT FROM counter_state WHERE recount_after IS NULL)
  UNION ALL
  SELECT write_id FROM (SELECT DISTINCT unnest(ids) AS id FROM recount_queue) queued, LATERAL (
    SELECT id AS write_id
    UNION ALL SELECT write_id FROM segment WHERE owner_id = id AND owner_id <> write_id) s;

-- The number of shards on an origin, up to a limit. No index leads to them, so a large store gets
-- the number of its live shards from the counters.
CREATE FUNCTION count_shards(origin text, at_most bigint) RETURNS bigint LANGUAGE sql AS $$
  SELECT CASE WHEN pg_relation_size('location') > 64 << 20
               AND EXISTS (SELECT FROM counter_state WHERE recount_after IS NULL)
    THEN (SELECT least(coalesce(sum(segments), 0), at_most) FROM counted_copy WHERE origin_id = origin)
    ELSE (SELECT count(*) FROM (SELECT FROM location WHERE origin_id = origin LIMIT at_most) l) END
$$;
