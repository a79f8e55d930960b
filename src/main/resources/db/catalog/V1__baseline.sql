-- The catalog: buckets, objects, where their shards are, and the state of background work.
--
-- Keys sort by their UTF-8 bytes (COLLATE "C"). Write ids, attempt ids and version ids have 128 bits
-- and are stored as uuid. A table whose key is the column `one` has at most one row. Tables that
-- heartbeats rewrite have high autovacuum thresholds, so that an idle node does not vacuum them.

---- Cluster and nodes -----------------------------------------------------------------------------

CREATE TABLE cluster (
  one                   boolean PRIMARY KEY DEFAULT true CHECK (one),
  cluster_id            text NOT NULL,
  created               timestamptz NOT NULL DEFAULT now(),
  -- What the last rebuild could not restore. MissingRowQuery does not count it as damage.
  accepted_missing_rows bigint NOT NULL DEFAULT 0
);

-- Tells this database from others. Unlike the cluster id, it never changes in a rebuild.
CREATE TABLE database_identity (
  one          boolean PRIMARY KEY DEFAULT true CHECK (one),
  database_id  uuid NOT NULL,
  -- The compatibility level of the newest build that has migrated the schema.
  level        integer NOT NULL,
  -- The databases of development builds lack this column.
  store_format integer NOT NULL
);
INSERT INTO database_identity (database_id, level, store_format) VALUES (gen_random_uuid(), 1, 3);

-- The nodes that use this database. Each registers at startup, so the table is not journaled.
CREATE TABLE node (
  name                text PRIMARY KEY,
  -- Increases with every start under this name. A process that finds a higher one was replaced.
  generation          bigint NOT NULL,
  -- Host name and data directory. A node locks the directory, so only one process runs there.
  location            text NOT NULL,
  -- The cluster address, or NULL for a single node.
  address             text,
  version             text NOT NULL,
  ca_fingerprint      text,
  started             timestamptz NOT NULL,
  last_seen           timestamptz NOT NULL,
  running             boolean NOT NULL,
  -- The compatibility level of its build, and its bus certificate. NULL for a node that a rebuild
  -- has restored, until it registers again.
  level               integer,
  issuers             text[],
  trusted_authorities text[],
  certificate_expires timestamptz,
  -- How long after last_seen the node counts as live. Longer while a single node is idle.
  expiry_seconds      integer NOT NULL DEFAULT 10
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_analyze_threshold = 10000);

-- What the journal keeps of `node` and `origin_owner`. Those cannot be journaled themselves, because
-- nodes write to them while the catalog is fenced, and a rebuild would discard these writes.
CREATE TABLE journaled_node (
  name           text PRIMARY KEY,
  location       text NOT NULL,
  address        text NOT NULL,
  version        text NOT NULL,
  ca_fingerprint text,
  started        timestamptz NOT NULL,
  -- The reports of its local shard origins, with the zone but without their state.
  disks          jsonb NOT NULL,
  -- Keeps an older dump of the database from bringing the node back.
  removed        boolean NOT NULL DEFAULT false
);

-- The key generations, wrapped by the cluster key. Not journaled: the origins' markers have a copy.
CREATE TABLE key_ring (
  one    boolean PRIMARY KEY DEFAULT true CHECK (one),
  sealed text NOT NULL
);

-- Lets clients trust a node after its data directory is lost. Encrypted with the cluster key.
CREATE TABLE tls_identity (
  one     boolean PRIMARY KEY DEFAULT true CHECK (one),
  wrapped text NOT NULL
);

-- The exclusive right to run a job. The epoch fences off earlier holders.
CREATE TABLE lease (
  name        text PRIMARY KEY,
  holder      text NOT NULL,
  epoch       bigint NOT NULL,
  lease_until timestamptz NOT NULL
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_analyze_threshold = 10000);
-- Makes the epoch part of a key, so that FOR KEY SHARE blocks a takeover but not a renewal.
CREATE UNIQUE INDEX lease_epoch ON lease (name, epoch);

-- Settings that can be changed at run time, as one document per subject.
CREATE TABLE policy (
  name         text PRIMARY KEY,
  json         text NOT NULL,
  version      bigint NOT NULL,
  -- NULL unless this is a retention policy with rules.
  rules_digest text
);

CREATE FUNCTION digest_policy() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  NEW.rules_digest := NULL;
  IF split_part(NEW.name, '/', 1) = 'retention' THEN
    IF jsonb_array_length(NEW.json::jsonb -> 'rules') > 0 THEN
      NEW.rules_digest := encode(sha256(convert_to(NEW.json, 'UTF8')), 'hex');
    END IF;
  END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER digest BEFORE INSERT OR UPDATE ON policy
  FOR EACH ROW EXECUTE FUNCTION digest_policy();

-- Reveals steps of the database's clock.
CREATE TABLE clock_mark (
  one            boolean PRIMARY KEY DEFAULT true CHECK (one),
  latest         timestamptz NOT NULL,
  doubtful_until timestamptz NOT NULL DEFAULT '-infinity'
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_analyze_threshold = 10000);
INSERT INTO clock_mark (latest) VALUES (now());

-- The times that the clock showed while it was behind.
CREATE TABLE clock_lag (
  mark        timestamptz PRIMARY KEY,
  first_shown timestamptz NOT NULL,
  last_shown  timestamptz NOT NULL,
  corrected   timestamptz
);

---- Change log ------------------------------------------------------------------------------------

-- Every change takes its number here, in its last statement before COMMIT. The lock on this row
-- makes the order of seq the order of commits.
CREATE TABLE change_sequence (
  one     boolean PRIMARY KEY DEFAULT true CHECK (one),
  seq     bigint NOT NULL,
  -- True once an object, part or segment has been committed.
  written boolean NOT NULL
) WITH (fillfactor = 10);
INSERT INTO change_sequence (seq, written) VALUES (0, false);

-- The changes that the journal copies to the origins. A body is never searched, so it is not jsonb.
CREATE TABLE change (
  seq  bigint PRIMARY KEY,
  kind text NOT NULL,
  body json NOT NULL,
  at   timestamptz NOT NULL DEFAULT now()
);

-- Has a row while a rebuild of the catalog from the origins is unfinished.
CREATE TABLE rebuild (
  one     boolean PRIMARY KEY DEFAULT true CHECK (one),
  started timestamptz NOT NULL DEFAULT now()
);

---- Buckets ---------------------------------------------------------------------------------------

CREATE TABLE bucket (
  bucket_id   integer GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  name        text COLLATE "C" NOT NULL UNIQUE,
  k           smallint NOT NULL,
  m           smallint NOT NULL,
  class       text NOT NULL CHECK (class IN ('critical', 'important', 'standard')),
  strategy    text NOT NULL,
  created     timestamptz NOT NULL DEFAULT now(),
  version     bigint NOT NULL DEFAULT 1,
  -- NULL until it is first set.
  versioning  text CHECK (versioning IN ('Enabled', 'Suspended')),
  -- NULL means no limit.
  quota_bytes   bigint CHECK (quota_bytes > 0),
  quota_objects bigint CHECK (quota_objects > 0),
  -- The settings that no query filters on, as an object of strings.
  settings    jsonb NOT NULL DEFAULT '{}',
  -- The user who created it; NULL for an administrator.
  owner       text COLLATE "C"
);
CREATE INDEX bucket_by_owner ON bucket (owner) WHERE owner IS NOT NULL;

-- The limits on the buckets of an owner. NULL means no limit; an owner without a row has the defaults.
CREATE TABLE user_quota (
  name        text COLLATE "C" PRIMARY KEY,
  max_bytes   bigint CHECK (max_bytes > 0),
  max_buckets bigint CHECK (max_buckets > 0)
);

-- What each bucket holds; a bucket without a row is empty. Rows are written only under the lock on
-- change_sequence. A foreign key would lock the bucket after it, against the lock order. The free
-- space in each page lets updates reuse it without touching the index.
CREATE TABLE bucket_usage (
  bucket_id  integer PRIMARY KEY,
  -- current and noncurrent versions, without delete markers
  objects    bigint NOT NULL,
  -- their sizes, plus part_bytes
  bytes      bigint NOT NULL,
  -- the sizes of the parts of open uploads
  part_bytes bigint NOT NULL,
  markers    bigint NOT NULL,
  -- open uploads, and their parts
  uploads    bigint NOT NULL,
  parts      bigint NOT NULL
) WITH (fillfactor = 10);

-- Configuration documents of buckets and trees, such as the policy and the CORS rules.
CREATE TABLE bucket_document (
  bucket  text COLLATE "C" NOT NULL,
  kind    text COLLATE "C" NOT NULL,
  content text NOT NULL,
  digest  text NOT NULL,
  PRIMARY KEY (bucket, kind)
);

CREATE FUNCTION digest_document() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  NEW.digest := encode(sha256(convert_to(NEW.content, 'UTF8')), 'hex');
  RETURN NEW;
END $$;
CREATE TRIGGER digest BEFORE INSERT OR UPDATE ON bucket_document
  FOR EACH ROW EXECUTE FUNCTION digest_document();

-- Names of deleted buckets whose documents other nodes may still have cached.
CREATE TABLE bucket_name_hold (
  bucket  text COLLATE "C" NOT NULL,
  expires timestamptz NOT NULL
);

---- Objects and their shards ----------------------------------------------------------------------

-- One row per writing process. A commit locks it FOR SHARE, so closing the session or raising its
-- low watermark waits for running commits.
CREATE TABLE write_session (
  session_id          text COLLATE "C" PRIMARY KEY,
  holder              text NOT NULL,
  low_watermark       bigint NOT NULL DEFAULT 0,
  lease_until         timestamptz NOT NULL,
  opened              timestamptz NOT NULL DEFAULT now(),
  closed              timestamptz,
  -- A session from a later process of the same holder closes this one.
  process_instance_id text
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_analyze_threshold = 10000);
CREATE INDEX write_session_open ON write_session (lease_until) WHERE closed IS NULL;

-- Writes that were rejected, discarded or collected, until their session's low watermark has passed
-- them. No commit may use them, and a rebuild must not mistake their shards for the latest commits.
CREATE TABLE refused_write (
  write_id uuid PRIMARY KEY
);

-- A deleted version keeps its row until its shards are collected, so they are not taken for orphans.
CREATE TABLE version (
  version_id   uuid PRIMARY KEY,
  bucket_id    integer NOT NULL,
  key          text COLLATE "C" NOT NULL,
  seq          bigint NOT NULL,
  size_bytes   bigint NOT NULL,
  etag         text NOT NULL,
  content_type text,
  headers      jsonb NOT NULL,
  metadata     jsonb NOT NULL,
  created      timestamptz NOT NULL,
  segments     integer NOT NULL,
  part_sizes   bigint[] NOT NULL,
  -- The change that deleted it.
  deleted_seq  bigint,
  -- A delete marker, which has no data.
  marker       boolean NOT NULL DEFAULT false,
  -- Written while versioning was off. At most one such version of a key is live.
  null_version boolean NOT NULL DEFAULT true,
  -- Live, but no longer the current version of its key.
  noncurrent   boolean NOT NULL DEFAULT false,
  -- Mutable attributes, such as tags and retention.
  attributes   jsonb NOT NULL DEFAULT '{}'
);
CREATE INDEX version_noncurrent ON version (bucket_id, key, seq DESC) WHERE noncurrent;
CREATE UNIQUE INDEX version_noncurrent_null ON version (bucket_id, key)
  WHERE noncurrent AND null_version;
CREATE INDEX version_dead_marker ON version (created) WHERE marker AND deleted_seq IS NOT NULL;
-- These let a listing find the few versions with another storage class or owner than the default.
CREATE INDEX version_storage_class ON version (version_id)
  WHERE headers ->> 'x-amz-storage-class' IS NOT NULL;
CREATE INDEX version_owner ON version (version_id) WHERE attributes ->> 'owner' IS NOT NULL;
-- Finds an imported version by the id that it had at its source.
CREATE INDEX version_imported_id ON version ((attributes ->> 'import:id'), bucket_id, key)
  WHERE attributes ->> 'import:id' <> 'null';

-- The current version of each key, which may be a delete marker. Every change of a key locks its row.
CREATE TABLE object (
  bucket_id    integer NOT NULL,
  key          text COLLATE "C" NOT NULL,
  version_id   uuid NOT NULL,
  size_bytes   bigint NOT NULL,
  etag         text NOT NULL,
  created      timestamptz NOT NULL,
  marker       boolean NOT NULL DEFAULT false,
  null_version boolean NOT NULL DEFAULT true,
  PRIMARY KEY (bucket_id, key)
);
-- Without it, one listing could read past any number of keys that are hidden by a delete marker.
CREATE INDEX object_listed ON object (bucket_id, key) WHERE NOT marker;

-- The unit of erasure coding.
CREATE TABLE segment (
  write_id      uuid PRIMARY KEY,
  -- A version or a part. Its first segment has the same id.
  owner_id      uuid NOT NULL,
  partition_id  smallint NOT NULL,
  ordinal       integer NOT NULL,
  at_offset     bigint NOT NULL,
  size_bytes    bigint NOT NULL,
  k             smallint NOT NULL,
  m             smallint NOT NULL,
  footer_bytes  integer NOT NULL,
  footer_sha256 bytea NOT NULL,
  -- k+m digests of 32 bytes, by shard index.
  shard_sha256  bytea NOT NULL,
  shard_bytes   bigint NOT NULL,
  created       timestamptz NOT NULL DEFAULT now(),
  -- When a heal last verified all its shards.
  verified      timestamptz,
  live          boolean NOT NULL DEFAULT true,
  deleted_at    timestamptz,
  -- All its shards are in packs, so a scan of its partition skips it.
  packed        boolean NOT NULL DEFAULT false,
  -- Its locations have moved to garbage_shard. The row is deleted with the last of them.
  retired       boolean NOT NULL DEFAULT false,
  -- Its data was rewritten with another layout, as another segment of the same owner.
  restriped     boolean NOT NULL DEFAULT false
);
CREATE INDEX segment_owner ON segment (owner_id, ordinal) WHERE owner_id <> write_id;
CREATE INDEX segment_partition ON segment (partition_id, write_id) WHERE live AND NOT packed;
CREATE INDEX segment_dead ON segment (deleted_at) WHERE NOT live AND NOT retired;
-- Lets an incremental scan find recent segments without reading the others.
CREATE INDEX segment_created ON segment (created, write_id) WHERE live;

-- One copy of a shard.
CREATE TABLE location (
  write_id           uuid NOT NULL,
  shard_index        smallint NOT NULL,
  attempt_id         uuid NOT NULL,
  origin_id          text COLLATE "C" NOT NULL,
  origin_incarnation text NOT NULL,
  -- The pack that holds it, or NULL if it is a file of its own.
  container          text,
  at_offset          bigint NOT NULL DEFAULT 0,
  length             bigint NOT NULL,
  -- Whether the origin has confirmed the write.
  state              text NOT NULL CHECK (state IN ('durable', 'missed')),
  PRIMARY KEY (write_id, shard_index, attempt_id)
);
CREATE INDEX location_pack ON location (origin_id, container, at_offset)
  WHERE container IS NOT NULL;

-- Multipart uploads. A completed one lives as long as its version.
CREATE TABLE upload (
  upload_id      uuid PRIMARY KEY,
  bucket_id      integer NOT NULL,
  key            text COLLATE "C" NOT NULL,
  content_type   text,
  headers        jsonb NOT NULL,
  metadata       jsonb NOT NULL,
  created        timestamptz NOT NULL DEFAULT now(),
  state          text NOT NULL DEFAULT 'open' CHECK (state IN ('open', 'completed', 'aborted')),
  -- Once completed: the version that it became, and the parts that the request listed.
  version_id     uuid,
  part_list      text,
  attributes     jsonb NOT NULL DEFAULT '{}',
  -- Up to 10,000 of them, which would slow down every object lookup if they were in `version`.
  part_checksums text[]
);
CREATE INDEX upload_open ON upload (bucket_id, key, upload_id) WHERE state = 'open';
CREATE INDEX upload_aborted ON upload (created) WHERE state = 'aborted';
CREATE INDEX upload_version ON upload (version_id) WHERE version_id IS NOT NULL;

CREATE TABLE part (
  upload_id  uuid NOT NULL,
  number     integer NOT NULL,
  part_id    uuid NOT NULL UNIQUE,
  size_bytes bigint NOT NULL,
  etag       text NOT NULL,
  segments   integer NOT NULL,
  created    timestamptz NOT NULL DEFAULT now(),
  -- <algorithm>:<Base64>:<length>
  checksum   text,
  PRIMARY KEY (upload_id, number)
);

---- Origins ---------------------------------------------------------------------------------------

CREATE TABLE origin (
  origin_id   text COLLATE "C" PRIMARY KEY,
  kind        text NOT NULL,
  path        text NOT NULL,
  state       text NOT NULL CHECK (state IN ('new', 'ready', 'removed')),
  incarnation text NOT NULL,
  created     timestamptz NOT NULL DEFAULT now(),
  -- Stays true when its storage is replaced, whatever its definition says.
  encrypted   boolean NOT NULL DEFAULT false
);

-- Origins that were added or changed at run time, without their credentials.
CREATE TABLE origin_definition (
  origin_id  text COLLATE "C" PRIMARY KEY,
  definition jsonb NOT NULL,
  version    bigint NOT NULL
);

-- Their credentials, encrypted with the cluster key.
CREATE TABLE origin_secret (
  origin_id text COLLATE "C" PRIMARY KEY,
  wrapped   text NOT NULL
);

-- What a node needs to reach its origins after its configuration and credential files are lost.
CREATE TABLE recorded_origin (
  origin_id  text COLLATE "C" PRIMARY KEY,
  node       text NOT NULL,
  definition jsonb NOT NULL,
  wrapped    text,
  version    bigint NOT NULL
);

CREATE TABLE recovered_origin (
  origin_id text COLLATE "C" PRIMARY KEY
);

-- The origin directory: which node hosts each origin, and what that node last reported about it.
-- Not journaled; the nodes fill it again with their next heartbeat.
CREATE TABLE origin_owner (
  origin_id  text PRIMARY KEY,
  node       text NOT NULL,
  -- Whether any node can reach the origin, and may take it over once the report has expired.
  shared     boolean NOT NULL,
  report     text NOT NULL,
  expires_at timestamptz NOT NULL
);

-- The last move of each disk that has changed nodes. The disk carries the same stamp, so a copy that
-- was made before the move can be told from it.
CREATE TABLE disk_move (
  origin_id text COLLATE "C" PRIMARY KEY,
  -- The only node that may claim the disk, or NULL if its node was removed.
  node      text,
  epoch     bigint NOT NULL,
  nonce     bigint NOT NULL
);

-- Moves data off an origin or, with the id '*', from the fullest origins to the emptiest.
CREATE TABLE origin_drain (
  origin_id        text COLLATE "C" PRIMARY KEY,
  state            text NOT NULL CHECK (state IN ('running', 'paused', 'done')),
  target_origin_id text COLLATE "C",
  started_at       timestamptz NOT NULL DEFAULT now(),
  moved_segments   bigint NOT NULL DEFAULT 0,
  moved_bytes      bigint NOT NULL DEFAULT 0
);

-- Origins that went down and have not been stable since.
CREATE TABLE origin_outage (
  origin_id   text COLLATE "C" PRIMARY KEY,
  since       timestamptz NOT NULL,
  -- An operator has declared it lost.
  marked_lost boolean NOT NULL DEFAULT false,
  -- Its shards count as missing and are rebuilt elsewhere.
  is_out      boolean NOT NULL DEFAULT false
);

-- The health that an operator has set in place of the measured one.
CREATE TABLE health_override (
  origin_id  text COLLATE "C" PRIMARY KEY,
  state      text NOT NULL CHECK (state IN ('healthy', 'unhealthy')),
  expires_at timestamptz NOT NULL
);

-- Samples of how many of the shards that scans verified on an origin were corrupt or stale.
CREATE TABLE origin_verify_stats (
  number    bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  origin_id text COLLATE "C" NOT NULL,
  verified  integer NOT NULL,
  damaged   integer NOT NULL
);
CREATE INDEX origin_verify_stats_origin ON origin_verify_stats (origin_id, number DESC);

-- Origins on which nothing is written or deleted.
CREATE TABLE origin_safe_mode (
  origin_id   text COLLATE "C" PRIMARY KEY,
  reason      text NOT NULL,
  since       timestamptz NOT NULL DEFAULT now(),
  -- Only later samples in origin_verify_stats decide whether it may leave safe mode.
  last_sample bigint NOT NULL DEFAULT 0
);

-- The monthly traffic of remote origins. After a rebuild, the counts start again.
CREATE TABLE origin_traffic (
  origin_id                   text NOT NULL,
  month                       text NOT NULL,
  requests                    bigint NOT NULL,
  downloaded_bytes            bigint NOT NULL,
  uploaded_bytes              bigint NOT NULL,
  background_requests         bigint NOT NULL,
  background_downloaded_bytes bigint NOT NULL,
  PRIMARY KEY (origin_id, month)
);

-- The tags that remote origins gave to stored files. After a rebuild, they are learned again.
CREATE TABLE origin_tag (
  origin_id text NOT NULL,
  name      text COLLATE "C" NOT NULL,
  tag       text NOT NULL,
  recorded  timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (origin_id, name)
);

---- Scans -----------------------------------------------------------------------------------------

CREATE TABLE scan (
  scan_id    bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  definition text NOT NULL,
  priority   smallint NOT NULL,
  status     text NOT NULL DEFAULT 'Started',
  state      text,
  created    timestamptz NOT NULL DEFAULT now(),
  ended      timestamptz,
  version    bigint NOT NULL DEFAULT 1,
  -- The number of issues, by severity.
  issues     bigint[] NOT NULL DEFAULT '{0,0,0,0}'
);
CREATE INDEX scan_open ON scan (scan_id) WHERE ended IS NULL;

-- A lost disk causes issues by the thousand, and a foreign key would cost more than each row.
CREATE TABLE scan_issue (
  number      bigint GENERATED ALWAYS AS IDENTITY,
  scan_id     bigint NOT NULL,
  type        text NOT NULL,
  severity    smallint NOT NULL,
  bucket      text NOT NULL,
  object      text NOT NULL,
  version_id  text NOT NULL,
  write_id    text NOT NULL,
  description text NOT NULL,
  detected    timestamptz NOT NULL,
  PRIMARY KEY (scan_id, number)
);
-- Only bucket and object tell orphans apart. They are hashed because they may be long.
CREATE UNIQUE INDEX scan_issue_once ON scan_issue
  (scan_id, type, version_id, write_id, md5(bucket || '/' || object));

-- When a partition of an origin was last scanned completely.
CREATE TABLE coverage (
  partition_id smallint NOT NULL,
  origin_id    text COLLATE "C" NOT NULL,
  depth        text NOT NULL CHECK (depth IN ('quick', 'normal', 'deep')),
  at           timestamptz NOT NULL,
  PRIMARY KEY (partition_id, origin_id, depth)
);

-- The same for the live shards of a pack.
CREATE TABLE pack_coverage (
  origin_id text COLLATE "C" NOT NULL,
  pack      text NOT NULL,
  depth     text NOT NULL CHECK (depth IN ('quick', 'normal', 'deep')),
  at        timestamptz NOT NULL,
  PRIMARY KEY (origin_id, pack, depth)
);

-- Damage that scans and reads found. Unlike heal_damage, it outlives the repair.
CREATE TABLE origin_fault (
  origin_id text COLLATE "C" NOT NULL,
  -- the name of a partition or pack
  unit      text COLLATE "C" NOT NULL,
  faults    bigint NOT NULL,
  at        timestamptz NOT NULL,
  PRIMARY KEY (origin_id, unit)
);

---- Healing ---------------------------------------------------------------------------------------

-- One open row per damaged segment. A claim changes no indexed column, and the low fill factor
-- leaves room for the new row version in the same page.
CREATE TABLE heal_task (
  task_id           bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  write_id          uuid NOT NULL,
  state             text NOT NULL DEFAULT 'open' CHECK (state IN ('open', 'done')),
  cause             text NOT NULL,
  scan_id           text,
  priority          smallint NOT NULL,
  mode              text NOT NULL,
  -- A heal request is waiting for it.
  requested         boolean NOT NULL DEFAULT false,
  -- How many further losses the segment survives.
  redundancy        smallint NOT NULL,
  attempt           integer NOT NULL DEFAULT 0,
  due               timestamptz NOT NULL DEFAULT now(),
  owner             text,
  lease_until       timestamptz,
  claimed           timestamptz,
  unrecoverable     boolean NOT NULL DEFAULT false,
  created           timestamptz NOT NULL DEFAULT now(),
  -- The last attempt that was completed, and how it ended.
  completed_attempt integer NOT NULL DEFAULT 0,
  outcome           text,
  result            text,
  reason            text,
  completed         timestamptz,
  -- Failed attempts since the last progress. A claim that ended with its process does not count.
  failures          integer NOT NULL DEFAULT 0
) WITH (fillfactor = 45);
CREATE UNIQUE INDEX heal_task_open ON heal_task (write_id) WHERE state = 'open';
-- The order of the queue. Its condition differs from that of heal_task_open, so that a planner with
-- stale statistics cannot use it for lookups. With `due`, claims skip waiting tasks within the index.
CREATE INDEX heal_task_order ON heal_task (redundancy, priority DESC, created, task_id, due)
  WHERE completed IS NULL;
CREATE INDEX heal_task_requested ON heal_task (redundancy, priority DESC, created, task_id)
  WHERE completed IS NULL AND requested;
CREATE INDEX heal_task_done ON heal_task (write_id, completed) WHERE state = 'done';
CREATE INDEX heal_task_ended ON heal_task (completed) WHERE state = 'done';

-- The damaged copies of a task's segment. Like scan_issue, it has no foreign key.
CREATE TABLE heal_damage (
  task_id             bigint NOT NULL,
  shard_index         smallint NOT NULL,
  attempt_id          uuid NOT NULL,
  origin_id           text NOT NULL,
  evidence            text NOT NULL,
  manifest_only       boolean NOT NULL,
  detail              text NOT NULL,
  -- The worker of this attempt may not have known of the damage.
  reported_in_attempt integer NOT NULL,
  -- A shard that stays unreadable on a working disk counts as missing after a while.
  since               timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (task_id, shard_index, attempt_id)
);

-- Heals that an operator has requested.
CREATE TABLE heal_request (
  request_id  bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  bucket      text NOT NULL,
  key         text COLLATE "C" NOT NULL,
  version_id  uuid,
  priority    smallint NOT NULL,
  mode        text NOT NULL,
  max_retries integer NOT NULL,
  created     timestamptz NOT NULL DEFAULT now(),
  -- NULL while it is open.
  status      text,
  ended       timestamptz,
  reason      text
);
CREATE INDEX heal_request_open ON heal_request (request_id) WHERE status IS NULL;
CREATE INDEX heal_request_ended ON heal_request (ended) WHERE ended IS NOT NULL;

CREATE TABLE heal_request_task (
  request_id bigint NOT NULL REFERENCES heal_request ON DELETE CASCADE,
  task_id    bigint NOT NULL REFERENCES heal_task ON DELETE CASCADE,
  failures   integer NOT NULL DEFAULT 0,
  PRIMARY KEY (request_id, task_id)
);
CREATE INDEX heal_request_task_task ON heal_request_task (task_id);

CREATE TABLE heal_count (
  one       boolean PRIMARY KEY DEFAULT true CHECK (one),
  completed bigint NOT NULL DEFAULT 0,
  failed    bigint NOT NULL DEFAULT 0
);
INSERT INTO heal_count DEFAULT VALUES;

-- The priority of automatic heals, by bucket class.
CREATE TABLE heal_priority (
  class    text PRIMARY KEY,
  priority smallint NOT NULL
);
INSERT INTO heal_priority VALUES ('critical', 4), ('important', 2), ('standard', 1);

-- Shards without a reliable copy. A copy is unreliable if its write was not confirmed, if its origin
-- is not ready, was replaced or is out, or if it was found damaged. Unknown is never healthy.
CREATE VIEW lost_shard AS
  SELECT write_id, shard_index
    FROM (
      SELECT l.write_id, l.shard_index,
             bool_and(l.state <> 'durable' OR o.state IS DISTINCT FROM 'ready'
               OR o.incarnation IS DISTINCT FROM l.origin_incarnation
               OR EXISTS (SELECT FROM origin_outage a
                           WHERE a.origin_id = l.origin_id AND a.is_out)
               OR EXISTS (SELECT FROM heal_task t JOIN heal_damage d USING (task_id)
                           WHERE t.write_id = l.write_id AND t.state = 'open'
                             AND d.shard_index = l.shard_index
                             AND d.attempt_id = l.attempt_id)) AS lost
        FROM location l LEFT JOIN origin o USING (origin_id)
       GROUP BY l.write_id, l.shard_index) s
   WHERE lost;

---- Garbage collection ----------------------------------------------------------------------------

-- Copies that are no longer referenced, until their origin has confirmed the deletion: the shards of
-- deleted segments after the grace period, those that a heal or a move has replaced, and those of
-- failed writes.
CREATE TABLE garbage_shard (
  write_id           uuid NOT NULL,
  shard_index        smallint NOT NULL,
  attempt_id         uuid NOT NULL,
  origin_id          text COLLATE "C" NOT NULL,
  origin_incarnation text NOT NULL,
  container          text,
  length             bigint NOT NULL,
  since              timestamptz NOT NULL,
  PRIMARY KEY (write_id, shard_index, attempt_id)
);
CREATE INDEX garbage_shard_origin
  ON garbage_shard (origin_id, origin_incarnation, since, write_id, shard_index, attempt_id);
CREATE INDEX garbage_shard_pack ON garbage_shard (origin_id, container) WHERE container IS NOT NULL;

-- Files on an origin that no row referenced when a scan saw them.
CREATE TABLE orphan_candidate (
  origin_id  text COLLATE "C" NOT NULL,
  name       text COLLATE "C" NOT NULL,
  first_seen timestamptz NOT NULL DEFAULT now(),
  -- A marked file is confirmed as an orphan and is about to be quarantined.
  state      text NOT NULL DEFAULT 'seen' CHECK (state IN ('seen', 'marked', 'quarantined')),
  marked_at  timestamptz,
  -- Transactions before this one did not see the mark, and must end before the file is removed.
  horizon    xid8,
  size_bytes bigint NOT NULL DEFAULT 0,
  -- A pack whose shards were all deleted or moved, or a file that an operator has released. It does
  -- not wait for the orphan grace period.
  expedited  boolean NOT NULL DEFAULT false,
  PRIMARY KEY (origin_id, name)
);
CREATE INDEX orphan_candidate_state ON orphan_candidate (origin_id, state, name);

-- The total that was collected on each origin.
CREATE TABLE gc_stats (
  origin_id text COLLATE "C" PRIMARY KEY,
  files     bigint NOT NULL DEFAULT 0,
  bytes     bigint NOT NULL DEFAULT 0
);

---- Trees -----------------------------------------------------------------------------------------

-- Trees, which present the folders of origins that hold plain files.
CREATE TABLE tree (
  name       text COLLATE "C" PRIMARY KEY,
  definition jsonb NOT NULL,
  created    timestamptz NOT NULL DEFAULT now(),
  version    bigint NOT NULL DEFAULT 1
);

-- The root of a file origin when it was registered, which tells it from a bare mount point.
CREATE TABLE file_root (
  origin_id   text COLLATE "C" PRIMARY KEY,
  identity    text NOT NULL,
  detected_at timestamptz NOT NULL DEFAULT now()
);

-- The hash of a plain file, with the size, time and tag that it had when it was read.
CREATE TABLE tree_file (
  origin_id       text COLLATE "C" NOT NULL,
  path            text COLLATE "C" NOT NULL,
  size_bytes      bigint NOT NULL,
  modified        text NOT NULL,
  tag             text,
  sha256          text NOT NULL,
  verified        timestamptz NOT NULL DEFAULT now(),
  -- Set if other content was found although size, time and tag were unchanged.
  corrupt_sha256  text,
  -- A truncated SHA-256 for each block of the content that sha256 identifies, once computed.
  block_checksums bytea,
  PRIMARY KEY (origin_id, path)
);
-- Uncompressed, so that a ranged read fetches only the part that it needs.
ALTER TABLE tree_file ALTER block_checksums SET STORAGE EXTERNAL;
CREATE INDEX tree_file_corrupt ON tree_file (origin_id, path) WHERE corrupt_sha256 IS NOT NULL;
CREATE INDEX tree_file_content ON tree_file (sha256) WHERE block_checksums IS NOT NULL;

-- The ETag, content type and user metadata of files and directory markers in trees.
CREATE TABLE tree_object (
  tree text COLLATE "C" NOT NULL REFERENCES tree (name) ON DELETE CASCADE,
  key  text COLLATE "C" NOT NULL,
  body jsonb NOT NULL,
  PRIMARY KEY (tree, key)
);

-- Writes and deletions that have not reached every replica yet.
CREATE TABLE tree_write_intent (
  tree             text COLLATE "C" NOT NULL REFERENCES tree (name) ON DELETE CASCADE,
  key              text COLLATE "C" NOT NULL,
  intent_id        uuid NOT NULL,
  kind             text NOT NULL CHECK (kind IN ('written', 'deleted')),
  sha256           text,
  size_bytes       bigint NOT NULL,
  created_at       timestamptz NOT NULL DEFAULT now(),
  -- It is not known yet whether the operation took effect.
  open             boolean NOT NULL,
  pending_replicas jsonb NOT NULL,
  -- The intent that this one replaces.
  prior            jsonb,
  journaled        boolean NOT NULL DEFAULT false,
  due              timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (tree, key)
);
CREATE INDEX tree_write_intent_due ON tree_write_intent (due);

-- The progress of a tree's verification, which the lease holder continues.
CREATE TABLE tree_verification (
  tree        text COLLATE "C" PRIMARY KEY,
  holder      text NOT NULL,
  lease_until timestamptz NOT NULL,
  body        jsonb NOT NULL
);

---- Bucket notifications --------------------------------------------------------------------------
-- EventCollector explains how events reach the outbox.

CREATE TABLE notification_target (
  name        text COLLATE "C" PRIMARY KEY,
  -- The scheme, host and port of the URL.
  endpoint    text NOT NULL,
  has_token   boolean NOT NULL,
  -- The URL and the token, encrypted with the cluster key.
  secrets     text NOT NULL,
  enabled     boolean NOT NULL,
  -- For each tenant.
  max_backlog integer NOT NULL,
  -- Who may name it in a rule, besides administrators; * is every user.
  users       text[] NOT NULL
);

CREATE TABLE notification_rule (
  bucket   text COLLATE "C" NOT NULL,
  position integer NOT NULL,
  target   text COLLATE "C" NOT NULL REFERENCES notification_target ON DELETE CASCADE,
  rule_id  text NOT NULL,
  kind     text NOT NULL,
  arn      text NOT NULL,
  events   text[] NOT NULL,
  prefix   text NOT NULL,
  suffix   text NOT NULL,
  -- The user whom the target must list; NULL for an administrator.
  set_by   text,
  -- Whose backlog gets the events. It and the revision are the same for all rules of a bucket.
  tenant   text COLLATE "C" NOT NULL,
  revision text NOT NULL,
  PRIMARY KEY (bucket, position)
);

-- The last change whose events are in the outbox. It has a row only while there are rules.
CREATE TABLE notification_cursor (
  one boolean PRIMARY KEY DEFAULT true CHECK (one),
  seq bigint NOT NULL
);

-- Undelivered events, in batches of consecutive ones.
CREATE TABLE notification_outbox (
  target    text COLLATE "C" NOT NULL REFERENCES notification_target ON DELETE CASCADE,
  tenant    text COLLATE "C" NOT NULL,
  -- Unlike a generated id, it keeps its meaning if a crash undoes the batch.
  last_seq  bigint NOT NULL,
  size      integer NOT NULL,
  events    text NOT NULL,
  queued_at timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (target, last_seq)
);
CREATE INDEX notification_outbox_tenant ON notification_outbox (target, tenant, last_seq);

CREATE TABLE notification_status (
  target       text COLLATE "C" PRIMARY KEY REFERENCES notification_target ON DELETE CASCADE,
  pending      bigint NOT NULL DEFAULT 0,
  delivered    bigint NOT NULL DEFAULT 0,
  dropped      bigint NOT NULL DEFAULT 0,
  delivered_at timestamptz,
  dropped_at   timestamptz,
  drop_reason  text,
  error        text
);

-- The number of events that each tenant has in the outbox.
CREATE TABLE notification_queue (
  target  text COLLATE "C" NOT NULL REFERENCES notification_target ON DELETE CASCADE,
  tenant  text COLLATE "C" NOT NULL,
  pending bigint NOT NULL,
  PRIMARY KEY (target, tenant)
);

---- Imports ---------------------------------------------------------------------------------------

CREATE TABLE import_task (
  id               text PRIMARY KEY,
  endpoint         text NOT NULL,
  region           text NOT NULL,
  path_style       boolean NOT NULL,
  ca_certificates  text,
  buckets          text[] NOT NULL,
  merges           boolean NOT NULL,
  bytes_per_second bigint NOT NULL,
  interval_millis  bigint NOT NULL,
  credentials      text,
  state            text NOT NULL,
  steps            text[] NOT NULL,
  pass             integer NOT NULL,
  error            text,
  created          timestamptz NOT NULL,
  progress         text,
  users            boolean NOT NULL,
  hidden_keys      text
);

CREATE TABLE import_bucket (
  name           text PRIMARY KEY,
  import_id      text NOT NULL REFERENCES import_task ON DELETE CASCADE,
  bucket_created timestamptz,
  settings       jsonb NOT NULL
);

---- Journaled tables ------------------------------------------------------------------------------
-- Journaling for any table of any schema. The class JournaledTables explains the design.

CREATE TABLE journaled_table (
  -- As written in a query of the catalog: with its schema, unless it is a catalog table.
  name             text PRIMARY KEY,
  position         integer GENERATED ALWAYS AS IDENTITY,
  key_columns      text[] NOT NULL,
  volatile_columns text[] NOT NULL,
  -- False until the table has been reconciled with journaled_row. Its writes are not queued before.
  attached         boolean NOT NULL DEFAULT false
);

-- The rows as of the last change in the change log. A row of 'journaled_table' says that this
-- includes every row of the table that it names.
CREATE TABLE journaled_row (
  table_name text NOT NULL,
  key        jsonb NOT NULL,
  body       jsonb NOT NULL,
  PRIMARY KEY (table_name, key)
);

-- Committed writes that are not in the change log yet. The body of a deleted row is null.
CREATE TABLE pending_row_change (
  id         bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  table_name text NOT NULL,
  key        jsonb NOT NULL,
  body       jsonb
);

CREATE FUNCTION row_key(body jsonb, key_columns text[]) RETURNS jsonb
LANGUAGE sql IMMUTABLE AS $$
  SELECT jsonb_object_agg(c, body -> c) FROM unnest(key_columns) c
$$;

-- The time zone is fixed wherever rows become JSON, so that equal rows have equal JSON.
CREATE FUNCTION queue_row_change() RETURNS trigger
LANGUAGE plpgsql SET search_path FROM CURRENT SET timezone = 'UTC' AS $$
DECLARE
  t journaled_table;
  old_body jsonb := to_jsonb(OLD);
  new_body jsonb := to_jsonb(NEW);
BEGIN
  SELECT * INTO t FROM journaled_table WHERE name = TG_ARGV[0] AND attached;
  IF NOT FOUND OR old_body - t.volatile_columns = new_body - t.volatile_columns THEN
    RETURN NULL;
  END IF;
  -- A rebuild discards the queue, and must be able to empty a table that cannot be read.
  IF TG_OP = 'TRUNCATE' AND NOT EXISTS (SELECT FROM rebuild) THEN
    EXECUTE format('INSERT INTO pending_row_change (table_name, key)'
                   ' SELECT $1, row_key(to_jsonb(r), $2) FROM %s r', t.name)
      USING t.name, t.key_columns;
  END IF;
  IF TG_OP = 'DELETE'
      OR TG_OP = 'UPDATE' AND row_key(old_body, t.key_columns) <> row_key(new_body, t.key_columns)
  THEN
    INSERT INTO pending_row_change (table_name, key)
    VALUES (t.name, row_key(old_body, t.key_columns));
  END IF;
  IF new_body IS NOT NULL THEN
    INSERT INTO pending_row_change (table_name, key, body)
    VALUES (t.name, row_key(new_body, t.key_columns), new_body);
  END IF;
  RETURN NULL;
END $$;

CREATE FUNCTION declare_journaled_table(table_name text, volatile_columns text[] DEFAULT '{}')
RETURNS void LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
  INSERT INTO journaled_table (name, key_columns, volatile_columns)
  SELECT table_name, array_agg(a.attname::text), declare_journaled_table.volatile_columns
    FROM pg_index i JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = ANY (i.indkey)
   WHERE i.indrelid = table_name::regclass AND i.indisprimary;
  EXECUTE format('CREATE TRIGGER journal_write AFTER INSERT OR UPDATE OR DELETE ON %s'
                 ' FOR EACH ROW EXECUTE FUNCTION queue_row_change(%L)', table_name, table_name);
  EXECUTE format('CREATE TRIGGER journal_truncate BEFORE TRUNCATE ON %s'
                 ' EXECUTE FUNCTION queue_row_change(%L)', table_name, table_name);
END $$;

-- Inserts or updates one row. Columns that the JSON lacks get their defaults or keep their values.
CREATE FUNCTION restore_journaled_row(t journaled_table, body jsonb) RETURNS void
LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
  columns text;
  assignments text;
  unknown text;
BEGIN
  SELECT string_agg(quote_ident(c), ', '),
         string_agg(format('%I = excluded.%I', c, c), ', ')
           FILTER (WHERE c <> ALL (t.volatile_columns)),
         string_agg(c, ', ') FILTER (WHERE attname IS NULL)
    INTO columns, assignments, unknown
    FROM jsonb_object_keys(body) c
    LEFT JOIN pg_attribute ON attrelid = t.name::regclass AND attname = c AND NOT attisdropped;
  IF unknown IS NOT NULL THEN
    RAISE EXCEPTION 'Cannot restore table % from the journal: unknown columns %. %',
      t.name, unknown, 'Use the Kintsugi version that wrote it, or a newer one.';
  END IF;
  EXECUTE format('INSERT INTO %1$s (%2$s) SELECT %2$s FROM jsonb_populate_record(null::%1$s, $1)'
                 ' ON CONFLICT (%3$s) DO UPDATE SET %4$s', t.name, columns,
                 (SELECT string_agg(quote_ident(c), ', ') FROM unnest(t.key_columns) c), assignments)
    USING body;
EXCEPTION WHEN foreign_key_violation THEN
  -- The parent row was in a part of the journal whose loss the operator has accepted.
  NULL;
END $$;

-- Reconciles the tables that are not attached with journaled_row, parents first. The journal's rows
-- win. Other rows are deleted if the journal has the whole table, and queued for it otherwise.
CREATE FUNCTION attach_journaled_tables() RETURNS void
LANGUAGE plpgsql SET search_path FROM CURRENT SET timezone = 'UTC' SET enable_seqscan = on
SET enable_hashjoin = on SET enable_mergejoin = on SET enable_nestloop = off SET jit = off AS $$
DECLARE
  t journaled_table;
  marker jsonb;
  complete boolean;
BEGIN
  FOR t IN SELECT * FROM journaled_table WHERE NOT attached ORDER BY position FOR UPDATE LOOP
    EXECUTE format('LOCK TABLE %s IN EXCLUSIVE MODE', t.name);
    marker := jsonb_build_object('name', t.name);
    complete := EXISTS (
      SELECT FROM journaled_row WHERE table_name = 'journaled_table' AND key = marker);
    DELETE FROM pending_row_change WHERE table_name = t.name
        OR (table_name = 'journaled_table' AND key = marker);
    IF complete THEN
      EXECUTE format('DELETE FROM %s r WHERE NOT EXISTS (SELECT FROM journaled_row j'
                     ' WHERE j.table_name = $1 AND j.key = row_key(to_jsonb(r), $2))', t.name)
        USING t.name, t.key_columns;
    END IF;
    PERFORM restore_journaled_row(t, body) FROM journaled_row WHERE table_name = t.name;
    EXECUTE format(
      'INSERT INTO pending_row_change (table_name, key, body)'
      ' SELECT $1, key, stored.body'
      '   FROM (SELECT row_key(to_jsonb(r), $2) AS key, to_jsonb(r) AS body FROM %s r) stored'
      '   FULL JOIN (SELECT key, body FROM journaled_row WHERE table_name = $1) j USING (key)'
      '  WHERE stored.body - $3 IS DISTINCT FROM j.body - $3', t.name)
      USING t.name, t.key_columns, t.volatile_columns;
    IF NOT complete THEN
      INSERT INTO pending_row_change (table_name, key, body)
      VALUES ('journaled_table', marker, marker);
    END IF;
    UPDATE journaled_table SET attached = true WHERE name = t.name;
  END LOOP;
END $$;

-- Parents come before the tables that refer to them.
SELECT declare_journaled_table('journaled_node');
SELECT declare_journaled_table('policy');
SELECT declare_journaled_table('tree');
SELECT declare_journaled_table('origin_definition');
SELECT declare_journaled_table('origin_drain', '{moved_segments, moved_bytes}');
SELECT declare_journaled_table('origin_secret');
SELECT declare_journaled_table('recorded_origin');
SELECT declare_journaled_table('tls_identity');
SELECT declare_journaled_table('origin_safe_mode', '{last_sample}');
SELECT declare_journaled_table('disk_move');
SELECT declare_journaled_table('notification_target');
SELECT declare_journaled_table('notification_rule');
SELECT declare_journaled_table('import_task', '{progress}');
SELECT declare_journaled_table('import_bucket');
SELECT declare_journaled_table('file_root');
SELECT declare_journaled_table('user_quota');

---- Counters for the durability and usage reports -------------------------------------------------
-- Triggers queue the ids of changed rows, and CounterUpdater does the rest.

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
  verified       timestamptz NOT NULL,
  group_id       uuid,
  bucket_id      integer,
  placement_ids  uuid[] NOT NULL,
  segments       integer[] NOT NULL,
  shard_bytes    bigint[] NOT NULL
);
CREATE INDEX counted_owner_verified ON counted_owner (bucket_id, verified)
  WHERE bucket_id IS NOT NULL;
-- The first entries of a bucket are a random sample of its versions.
CREATE INDEX counted_owner_sample ON counted_owner (bucket_id, uuid_hash(owner_id))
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
  size_bytes     bigint NOT NULL
) WITH (fillfactor = 50);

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

---- Counters for the heal queue and the garbage ---------------------------------------------------
-- Triggers append differences, so writers share no row, and the sum of a table is exact in every
-- snapshot. Every thousandth row has the table merged.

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

-- Discards all counters; those of the reports are computed again in the background. Also runs when a
-- counted table is truncated; for heal_task, through heal_damage.
CREATE FUNCTION reset_counters() RETURNS void
LANGUAGE sql SET search_path FROM CURRENT AS $$
  UPDATE counter_state SET recount_after = DEFAULT;
  TRUNCATE counted_owner, placement_count, version_count;
  SELECT recount_work();
$$;
