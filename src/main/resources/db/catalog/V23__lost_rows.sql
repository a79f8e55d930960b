-- PostgreSQL reads a page of zeros as an empty page, and then drops the index entries that lead to
-- it. The tables named expected_* therefore hold a second copy of the keys of the rows on whose
-- absence a request would act. A key without its row proves damage. A row without its key proves
-- nothing, so no answer depends on these tables. Triggers fill them, also during a rebuild.

-- The keys of `object`.
CREATE TABLE expected_key (
  bucket_id integer NOT NULL,
  marker    boolean NOT NULL,
  key       text COLLATE "C" NOT NULL
) WITH (autovacuum_vacuum_scale_factor = 0.005, autovacuum_vacuum_insert_scale_factor = 0.005);

-- The noncurrent versions.
CREATE TABLE expected_version (
  version_id uuid NOT NULL,
  bucket_id  integer NOT NULL,
  key        text COLLATE "C" NOT NULL,
  seq        bigint NOT NULL,
  -- The id that clients use instead of version_id: 'null', or the one at the source of an import.
  alias      text
) WITH (autovacuum_vacuum_scale_factor = 0.05);

-- The retained versions.
CREATE TABLE expected_retained (
  bucket_id   integer NOT NULL,
  key         text COLLATE "C" NOT NULL,
  seq         bigint NOT NULL,
  version_id  uuid NOT NULL,
  deleted_seq bigint NOT NULL,
  deleted_at  timestamptz NOT NULL,
  kept        boolean NOT NULL,
  undoable    boolean NOT NULL
) WITH (autovacuum_vacuum_scale_factor = 0.05);

-- The multipart uploads that were not aborted.
CREATE TABLE expected_upload (
  upload_id  uuid NOT NULL,
  bucket_id  integer NOT NULL,
  key        text COLLATE "C" NOT NULL,
  -- NULL while it is open.
  version_id uuid
);

-- The parts of open uploads.
CREATE TABLE expected_part (
  upload_id uuid NOT NULL,
  number    integer NOT NULL
);

-- The names of the buckets.
CREATE TABLE expected_bucket (
  name text COLLATE "C" NOT NULL
);

-- The documents of buckets and trees.
CREATE TABLE expected_document (
  bucket text COLLATE "C" NOT NULL,
  kind   text COLLATE "C" NOT NULL
);

-- The files in trees that have a hash. Without it, a file would be served unverified.
CREATE TABLE expected_file (
  origin_id text COLLATE "C" NOT NULL,
  path      text COLLATE "C" NOT NULL
);

-- Never returns. The node fences the catalog when it gets this error.
CREATE FUNCTION report_lost_row(source text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  RAISE data_corrupted USING message = format('the table %s has lost rows', source);
END $$;

-- In `columns` and `condition`, @ stands for a row of the source. A new row whose key is already
-- expected would replace a lost one, so it is refused.
DO $$
DECLARE
  copy text;
  source text;
  primary_key text;
  columns text;
  condition text;
  remove text;
  add text;
BEGIN
  FOR copy, source, primary_key, columns, condition IN VALUES
    ('expected_key', 'object', 'bucket_id, marker, key', '@.bucket_id, @.marker, @.key', 'true'),
    ('expected_version', 'version', 'version_id',
     '@.version_id, @.bucket_id, @.key, @.seq,'
     ' CASE WHEN @.null_version THEN ''null'' ELSE @.attributes ->> ''import:id'' END', '@.noncurrent'),
    ('expected_retained', 'retained_version', 'bucket_id, key, seq, version_id',
     '@.bucket_id, @.key, @.seq, @.version_id, @.deleted_seq, @.deleted_at, @.kept, @.undoable', 'true'),
    ('expected_upload', 'upload', 'upload_id', '@.upload_id, @.bucket_id, @.key, @.version_id',
     '@.state <> ''aborted'''),
    ('expected_part', 'part', 'upload_id, number', '@.upload_id, @.number', 'true'),
    ('expected_bucket', 'bucket', 'name', '@.name', '@.name IS NOT NULL'),
    ('expected_document', 'bucket_document', 'bucket, kind', '@.bucket, @.kind', 'true'),
    ('expected_file', 'tree_file', 'origin_id, path', '@.origin_id, @.path', 'true')
  LOOP
    EXECUTE format('INSERT INTO %s SELECT %s FROM %s r WHERE %s',
                   copy, replace(columns, '@', 'r'), source, replace(condition, '@', 'r'));
    EXECUTE format('ALTER TABLE %s ADD PRIMARY KEY (%s)', copy, primary_key);
    remove := format('IF %s THEN DELETE FROM %s WHERE (%s) = (%s); END IF;',
                     replace(condition, '@', 'OLD'), copy, primary_key,
                     'OLD.' || replace(primary_key, ', ', ', OLD.'));
    add := format('INSERT INTO %s VALUES (%s) ON CONFLICT DO NOTHING;'
                  ' IF NOT FOUND THEN PERFORM report_lost_row(%L); END IF;',
                  copy, replace(columns, '@', 'NEW'), source);
    EXECUTE format(
      'CREATE FUNCTION add_%1$s() RETURNS trigger LANGUAGE plpgsql AS $f$
       BEGIN %3$s RETURN NULL; END $f$;
       CREATE FUNCTION change_%1$s() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT
       SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $f$
       BEGIN %4$s IF TG_OP = ''UPDATE'' AND %6$s THEN %3$s END IF; RETURN NULL; END $f$;
       CREATE TRIGGER expect_insert AFTER INSERT ON %2$s FOR EACH ROW
         WHEN (%6$s) EXECUTE FUNCTION add_%1$s();
       CREATE TRIGGER expect_update AFTER UPDATE ON %2$s FOR EACH ROW
         WHEN ((%5$s OR %6$s) AND (%5$s, %7$s) IS DISTINCT FROM (%6$s, %8$s))
         EXECUTE FUNCTION change_%1$s();
       CREATE TRIGGER expect_delete AFTER DELETE ON %2$s FOR EACH ROW
         WHEN (%5$s) EXECUTE FUNCTION change_%1$s()',
      copy, source, add, remove, replace(condition, '@', 'OLD'), replace(condition, '@', 'NEW'),
      replace(columns, '@', 'OLD'), replace(columns, '@', 'NEW'));
  END LOOP;
END $$;

CREATE INDEX expected_version_order ON expected_version (bucket_id, key, seq DESC);
CREATE INDEX expected_version_alias ON expected_version (bucket_id, key, alias) WHERE alias IS NOT NULL;
CREATE INDEX expected_retained_kept ON expected_retained (deleted_seq) WHERE kept;
CREATE INDEX expected_retained_inferred ON expected_retained (bucket_id) WHERE undoable OR kept;
CREATE INDEX expected_upload_open ON expected_upload (bucket_id, key) WHERE version_id IS NULL;
CREATE INDEX expected_upload_version ON expected_upload (version_id) WHERE version_id IS NOT NULL;

-- The keys of a bucket in a range, including lost ones.
CREATE FUNCTION known_keys(bucket integer, after text, through text, max bigint) RETURNS SETOF text
LANGUAGE sql STABLE AS $$
  (SELECT key FROM object WHERE bucket_id = bucket
      AND key > after AND (key <= through OR through IS NULL) ORDER BY key LIMIT max)
  UNION (SELECT key FROM expected_key WHERE bucket_id = bucket AND NOT marker
            AND key > after AND (key <= through OR through IS NULL) ORDER BY key LIMIT max)
  UNION (SELECT key FROM expected_key WHERE bucket_id = bucket AND marker
            AND key > after AND (key <= through OR through IS NULL) ORDER BY key LIMIT max)
  ORDER BY key LIMIT max
$$;

---- Checks ----------------------------------------------------------------------------------------
-- Each require_* function returns true, or reports damage. It uses the snapshot of the calling
-- statement, so a concurrent change is no damage. It reads the rows themselves and compares their
-- keys again: an index can still list a lost row, or lead to another that has taken its place.

CREATE FUNCTION require_version_row(id uuid, bucket integer, wanted text) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN coalesce((SELECT (version_id, bucket_id, key) = (id, bucket, wanted)
                     FROM version WHERE version_id = id LIMIT 1), false) OR report_lost_row('version');
END $$;

-- Covers a key, its current version and its null version, which are all that a PUT replaces.
CREATE FUNCTION require_key(bucket integer, wanted text) RETURNS boolean LANGUAGE plpgsql STABLE
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
DECLARE
  head object;
BEGIN
  SELECT * INTO head FROM object WHERE bucket_id = bucket AND key = wanted;
  IF NOT FOUND THEN
    PERFORM report_lost_row('object') FROM expected_key
      WHERE bucket_id = bucket AND marker = ANY ('{f,t}') AND key = wanted;
  ELSIF (head.bucket_id, head.key) <> (bucket, wanted) THEN
    PERFORM report_lost_row('object');
  ELSIF require_version_row(head.version_id, bucket, wanted) AND NOT head.null_version THEN
    PERFORM require_version_row(version_id, bucket, wanted) FROM expected_version
      WHERE bucket_id = bucket AND key = wanted AND alias = 'null';
  END IF;
  RETURN true;
END $$;

-- Covers a key and the version that a client has named.
CREATE FUNCTION require_version(bucket integer, wanted text, id text) RETURNS boolean
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
DECLARE
  own_id uuid := substring(id FROM '^[0-9a-f]{32}$');
BEGIN
  PERFORM require_version_row(version_id, bucket_id, key) FROM (
    SELECT version_id, bucket_id, key FROM expected_version WHERE version_id = own_id
    UNION ALL SELECT version_id, bucket_id, key FROM retained_version WHERE version_id = own_id
    UNION ALL SELECT version_id, bucket_id, key FROM expected_version
               WHERE bucket_id = bucket AND key = wanted AND alias = id) expected;
  RETURN require_key(bucket, wanted);
END $$;

-- Covers a key and its newest `depth` noncurrent versions.
CREATE FUNCTION require_history(bucket integer, wanted text, depth bigint) RETURNS boolean
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET enable_seqscan = off
SET enable_sort = off AS $$
BEGIN
  PERFORM require_version_row(version_id, bucket, wanted) FROM (
    SELECT version_id FROM expected_version WHERE bucket_id = bucket AND key = wanted
     ORDER BY seq DESC LIMIT depth) newest;
  RETURN require_key(bucket, wanted);
END $$;

CREATE FUNCTION require_retained_row(id uuid, bucket integer, wanted text) RETURNS boolean
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
BEGIN
  IF (SELECT (version_id, bucket_id, key) = (id, bucket, wanted)
        FROM retained_version WHERE version_id = id LIMIT 1) IS NOT TRUE THEN
    PERFORM report_lost_row('retained_version');
  END IF;
  RETURN require_version_row(id, bucket, wanted);
END $$;

-- Covers a key and its newest `depth` retained versions below a sequence number.
CREATE FUNCTION require_retained(bucket integer, wanted text, below bigint, depth integer) RETURNS boolean
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET enable_seqscan = off
SET enable_sort = off AS $$
BEGIN
  PERFORM require_retained_row(version_id, bucket, wanted) FROM (
    SELECT version_id FROM expected_retained WHERE bucket_id = bucket AND key = wanted AND seq < below
     ORDER BY seq DESC LIMIT depth) newest;
  RETURN require_key(bucket, wanted);
END $$;

-- Covers a page of the kept versions. A NULL label or id selects all.
CREATE FUNCTION require_kept(label text, after bigint, max bigint, id uuid) RETURNS boolean
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
BEGIN
  PERFORM require_retained_row(version_id, bucket_id, key) FROM (
    SELECT * FROM expected_retained WHERE kept AND deleted_seq > after AND (id IS NULL OR version_id = id)
       AND (label IS NULL OR bucket_id = (SELECT bucket_id FROM bucket n WHERE bucket_label(n) = label))
     ORDER BY deleted_seq LIMIT max) page;
  RETURN true;
END $$;

-- Covers what a purge has left of its scope.
CREATE FUNCTION require_purged(bucket integer, through_seq bigint, before timestamptz) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
  PERFORM require_retained_row(version_id, bucket, key) FROM (
    SELECT * FROM expected_retained WHERE bucket_id = bucket AND deleted_seq <= through_seq AND NOT kept
       AND (deleted_at >= before AND corrected_time(deleted_at) >= before) IS NOT TRUE LIMIT 1000) rest;
  RETURN true;
END $$;

-- Whether the last rebuild left rows missing. Another would not restore them.
CREATE FUNCTION has_accepted_gaps() RETURNS boolean LANGUAGE sql STABLE AS $$
  SELECT EXISTS (SELECT FROM cluster WHERE accepted_missing_rows > 0)
$$;

-- Covers the deleted buckets that have something to restore.
CREATE FUNCTION require_deleted_buckets() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
  PERFORM report_lost_row('bucket') FROM (
    SELECT bucket_id, true FROM bucket_usage WHERE retained_versions > 0
    EXCEPT SELECT bucket_id, isfinite(created) FROM bucket) lost WHERE NOT has_accepted_gaps();
  RETURN true;
END $$;

-- Covers the segments of a version, and as many locations of each as a read needs.
CREATE FUNCTION require_segments(owner uuid) RETURNS boolean LANGUAGE plpgsql STABLE
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
BEGIN
  PERFORM report_lost_row('segment or location') FROM version v
    WHERE version_id = owner AND holds_data(v) AND NOT has_accepted_gaps() AND v.segments > (
      SELECT count(*) FILTER (WHERE s.owner_id = owner AND s.live AND s.k <= (
               SELECT count(*) FILTER (WHERE l.write_id = s.write_id AND l.length >= 0)
                 FROM location l WHERE l.write_id = s.write_id))
        FROM (SELECT * FROM segment WHERE write_id = owner
              UNION ALL SELECT * FROM segment WHERE owner_id = owner AND owner_id <> write_id) s);
  RETURN true;
END $$;

CREATE FUNCTION require_upload(id uuid) RETURNS boolean LANGUAGE plpgsql STABLE
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
BEGIN
  PERFORM report_lost_row('upload') FROM expected_upload e WHERE upload_id = id
      AND (SELECT (upload_id, key) = (id, e.key) FROM upload WHERE upload_id = id LIMIT 1) IS NOT TRUE;
  RETURN true;
END $$;

-- Covers an upload and its parts with the numbers in a range.
CREATE FUNCTION require_parts(id uuid, after integer, through integer) RETURNS boolean
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
BEGIN
  PERFORM report_lost_row('part') FROM (
    SELECT upload_id, number, true FROM expected_part
     WHERE upload_id = id AND number > after AND number <= through
    EXCEPT SELECT upload_id, number, size_bytes >= 0 FROM part
     WHERE upload_id = id AND number > after AND number <= through) lost;
  RETURN require_upload(id);
END $$;

-- Covers one row of a journaled table whose key is `name`. Its copy in journaled_row counts unless a
-- change is queued.
CREATE FUNCTION require_journaled_row(source text, name text) RETURNS boolean LANGUAGE plpgsql STABLE
SET search_path FROM CURRENT SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
DECLARE
  wanted jsonb := jsonb_build_object('name', name);
  present boolean;
BEGIN
  IF NOT EXISTS (SELECT FROM journaled_row WHERE table_name = source AND key = wanted) THEN
    RETURN true;
  END IF;
  EXECUTE format('SELECT r.name = $1 AND r.xmin IS NOT NULL FROM %s r WHERE r.name = $1', source)
     INTO present USING name;
  IF present OR EXISTS (SELECT FROM rebuild)
      OR EXISTS (SELECT FROM pending_row_change WHERE table_name = source AND key = wanted) THEN
    RETURN true;
  END IF;
  RETURN report_lost_row(source);
END $$;

-- Covers a bucket or tree and its documents.
CREATE FUNCTION require_bucket(wanted text) RETURNS boolean LANGUAGE plpgsql STABLE
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
DECLARE
  stored bucket;
BEGIN
  SELECT * INTO stored FROM bucket WHERE name = wanted;
  IF NOT FOUND THEN
    PERFORM report_lost_row('bucket') FROM expected_bucket WHERE name = wanted;
    PERFORM require_journaled_row('tree', wanted);
  ELSIF stored.name IS DISTINCT FROM wanted THEN
    PERFORM report_lost_row('bucket');
  END IF;
  PERFORM report_lost_row('bucket_document') FROM (
    SELECT bucket, kind, true FROM expected_document WHERE bucket = wanted
    EXCEPT SELECT bucket, kind, digest <> '' FROM bucket_document WHERE bucket = wanted) lost;
  RETURN true;
END $$;

-- Compares the size of each journaled table with what the journal has and is about to get. Unlike
-- the other checks, it takes a snapshot per table, because a rebuild may truncate them meanwhile.
CREATE FUNCTION require_journaled_tables() RETURNS boolean LANGUAGE plpgsql
SET search_path FROM CURRENT SET enable_seqscan = on SET enable_indexonlyscan = off AS $$
DECLARE
  source text;
  surplus bigint;
BEGIN
  FOR source IN SELECT name FROM journaled_table WHERE to_regclass(name) IS NOT NULL LOOP
    EXECUTE format(
      'SELECT (SELECT count(*) FROM %s) - (SELECT count(body) FROM journaled_row WHERE table_name = $1)
            - (SELECT count(body) - count((SELECT j.body FROM journaled_row j
                                            WHERE j.table_name = $1 AND j.key = p.key))
                 FROM (SELECT DISTINCT ON (key) key, body FROM pending_row_change
                        WHERE table_name = $1 ORDER BY key, id DESC) p)
         FROM journaled_table WHERE name = $1 AND attached AND NOT EXISTS (SELECT FROM rebuild)', source)
      INTO surplus USING source;
    IF surplus <> 0 THEN
      PERFORM report_lost_row(CASE WHEN surplus < 0 THEN source ELSE 'journaled_row' END);
    END IF;
  END LOOP;
  PERFORM report_lost_row('bucket_document')
    WHERE (SELECT count(*) FROM bucket_document) < (SELECT count(*) FROM expected_document);
  RETURN true;
END $$;

-- As before, but it checks the keys and versions that it passes over, which reads them a second time.
CREATE OR REPLACE FUNCTION history_page(
  bucket integer, moment timestamptz, prefixes text[], keys text[], folders boolean,
  from_key text, below bigint, max_rows integer)
RETURNS TABLE (entry text, head_id uuid, target_id uuid, folder boolean, resume_below bigint)
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_generic_plan SET enable_sort = off
SET enable_bitmapscan = off SET enable_seqscan = off AS $$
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
  reached text COLLATE "C";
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
      reached := least(entry, CASE WHEN exact THEN start ELSE start || repeat(chr(1114111), 256) END);
      IF entry < lowest OR (live.key = entry AND live.seq IS NULL) THEN
        PERFORM report_lost_row('object, version or retained_version');
      END IF;
      PERFORM report_lost_row('object') FROM expected_key e
        WHERE e.bucket_id = bucket AND e.marker = ANY ('{f,t}') AND e.key >= lowest AND e.key <= reached
          AND e.key IS DISTINCT FROM live.key
      UNION ALL SELECT report_lost_row('retained_version') FROM expected_retained e
        WHERE e.bucket_id = bucket AND e.key >= lowest AND e.key <= reached
          AND reached IS DISTINCT FROM next_retained
      UNION ALL SELECT report_lost_row('retained_version') FROM expected_retained e
        WHERE e.bucket_id = bucket AND e.key >= lowest AND e.key < reached AND reached = next_retained;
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
        budget := budget - coalesce(2 * best.n - 1, 0);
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
          budget := budget - (2 * other.n - 1);
        END IF;
      END IF;
      -- A lost version that is newer than the best one might have been the target.
      PERFORM require_version_row(e.version_id, bucket, entry) FROM expected_version e
        WHERE head.matches IS NOT true AND e.bucket_id = bucket AND e.key = entry
          AND e.seq < below AND e.seq > coalesce(best.seq, -1)
      UNION ALL SELECT require_retained_row(e.version_id, bucket, entry) FROM expected_retained e
        WHERE (moment IS NOT NULL OR head.marker IS NOT false) AND e.bucket_id = bucket AND e.key = entry
          AND e.seq < below AND e.seq > coalesce(best.seq, -1);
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

---- Lost commits ----------------------------------------------------------------------------------
-- A PUT is acknowledged before it is journaled. If its node dies and the database is then restored
-- or fails over, only its shards tell of it. See LostCommitRepository.

-- Changes with every restart, failover and restore. Without one, no commit can have been lost.
CREATE FUNCTION server_identity() RETURNS text
LANGUAGE sql STABLE SET search_path FROM CURRENT AS $$
  SELECT concat_ws('/', extract(epoch FROM pg_postmaster_start_time()), oid,
                   pg_relation_filenode('write_session'))
    FROM pg_database WHERE datname = current_database()
$$;

-- The server with which each open session that writes objects last renewed its lease.
CREATE TABLE session_server (
  session_id   text COLLATE "C" PRIMARY KEY,
  server       text NOT NULL,
  -- The origins that may still hold its lost commits. NULL until they were first searched.
  held_origins text[]
);

-- A running process notices a rollback by itself, so a renewal ends the doubt.
CREATE VIEW doubted_session AS
  SELECT session_id, held_origins FROM session_server WHERE server <> (SELECT server_identity());

CREATE FUNCTION record_session_server() RETURNS trigger
LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
  IF TG_OP = 'DELETE' OR NEW.closed IS NOT NULL THEN
    DELETE FROM session_server WHERE session_id = OLD.session_id;
  ELSIF TG_OP = 'INSERT' OR NEW.lease_until > OLD.lease_until THEN
    INSERT INTO session_server SELECT NEW.session_id, server_identity()
     WHERE NOT EXISTS (SELECT FROM session_server
                        WHERE session_id = NEW.session_id AND server = server_identity())
    ON CONFLICT (session_id) DO UPDATE SET server = excluded.server;
  END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER record_server AFTER INSERT OR UPDATE ON write_session FOR EACH ROW
  WHEN (NEW.holder LIKE '%/object') EXECUTE FUNCTION record_session_server();
CREATE TRIGGER forget_server AFTER DELETE ON write_session FOR EACH ROW
  WHEN (OLD.closed IS NULL) EXECUTE FUNCTION record_session_server();

-- The keys that were deleted while a session was in doubt, whether they existed or not.
CREATE TABLE doubted_deletion (
  bucket_id integer NOT NULL,
  key       text COLLATE "C" NOT NULL,
  PRIMARY KEY (bucket_id, key)
);
