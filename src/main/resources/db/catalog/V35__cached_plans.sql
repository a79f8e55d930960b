-- A cached plan may date from when a table was empty, and then scans it until the next ANALYZE.
-- This discards the session's plans once any table has grown or shrunk by a factor of four. It looks
-- once a second, and uses the statistics counters because they need no lock.
CREATE FUNCTION discard_outgrown_plans() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  this_second CONSTANT text := date_part('epoch', now())::bigint;
  sizes text;
BEGIN
  IF current_setting('kintsugi.plans_checked', true) = this_second THEN
    RETURN;
  END IF;
  SELECT string_agg(floor(ln(1 + pg_stat_get_live_tuples(oid) / 64) / ln(4))::text, ' ' ORDER BY oid)
    INTO sizes FROM pg_class WHERE oid >= 16384 AND relkind = 'r';
  IF current_setting('kintsugi.planned_sizes', true) IS DISTINCT FROM sizes THEN
    DISCARD PLANS;
  END IF;
  PERFORM set_config('kintsugi.plans_checked', this_second, false),
          set_config('kintsugi.planned_sizes', sizes, false);
END $$;

-- Takes two index lookups for each version or part, however many segments others have.
CREATE FUNCTION owned_segments(owners uuid[]) RETURNS SETOF uuid LANGUAGE sql STABLE AS $$
  SELECT write_id FROM unnest(owners) u(id), LATERAL (
    SELECT write_id FROM segment WHERE write_id = id AND owner_id = write_id
    UNION ALL SELECT write_id FROM segment WHERE owner_id = id AND owner_id <> write_id OFFSET 0) s
$$;

-- As before, but its plans do not depend on the owners, so they can be cached.
CREATE OR REPLACE FUNCTION mark_segments_dead(owners uuid[], times timestamptz[], at timestamptz)
RETURNS SETOF bigint LANGUAGE plpgsql AS $$
BEGIN
  IF owners IS NULL THEN
    RETURN;
  END IF;
  PERFORM FROM segment WHERE live AND write_id = ANY(ARRAY(SELECT * FROM owned_segments(owners)))
    ORDER BY write_id FOR NO KEY UPDATE;
  UPDATE segment SET live = false, deleted_at = least(times[array_position(owners, owner_id)], at)
   WHERE live AND write_id = ANY(ARRAY(SELECT * FROM owned_segments(owners)));
  RETURN QUERY
    UPDATE heal_task SET state = 'done', outcome = 'gone', completed = now(), owner = NULL,
           lease_until = NULL, requested = false
     WHERE state = 'open' AND write_id = ANY(ARRAY(SELECT * FROM owned_segments(owners)))
    RETURNING task_id;
END $$;

-- Returns a page of the change log, or one row without a change if that is empty. It is a function
-- because the journal calls it after every change, and planning would cost more than reading.
--
-- The page includes the change at the cursor, without its body, so that its replacement is noticed.
-- The bodies end after `max_bytes`, because a tenant's document can make each one large. `pending`
-- tells whether writes of journaled tables wait to be appended.
CREATE FUNCTION read_change_log(after bigint, max_rows bigint, max_bytes bigint)
RETURNS TABLE (seq bigint, kind text, at timestamptz, body text, pending boolean)
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET enable_seqscan = off
SET enable_sort = off AS $$
BEGIN
  pending := EXISTS (SELECT FROM pending_row_change) AND NOT EXISTS (SELECT FROM rebuild)
    AND EXISTS (SELECT FROM origin WHERE state <> 'removed');
  RETURN QUERY
    SELECT c.seq, c.kind, c.at, CASE WHEN c.seq > after AND coalesce(
             sum(octet_length(c.body::text)) FILTER (WHERE c.seq > after)
               OVER (ORDER BY c.seq ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING), 0) <= max_bytes
           THEN c.body::text END, pending
      FROM change c WHERE c.seq >= after ORDER BY c.seq LIMIT max_rows;
  IF NOT FOUND THEN
    RETURN NEXT;
  END IF;
END $$;
