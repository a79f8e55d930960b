-- The nodes that use this database. Each registers at startup, so the table is not journaled.
CREATE TABLE node (
  name           text PRIMARY KEY,
  -- Increases with every start under this name. A process that finds a higher one was replaced.
  generation     bigint NOT NULL,
  -- Host name and data directory. A node locks the directory, so only one process runs there.
  location       text NOT NULL,
  -- The cluster address, or NULL for a single node.
  address        text,
  version        text NOT NULL,
  key_id         integer NOT NULL,
  ca_fingerprint text,
  started        timestamptz NOT NULL,
  last_seen      timestamptz NOT NULL,
  running        boolean NOT NULL
);

-- Tells this database from others. Unlike the cluster id, it never changes in a rebuild.
CREATE TABLE database_identity (
  one         boolean PRIMARY KEY DEFAULT true CHECK (one),
  database_id uuid NOT NULL
);
INSERT INTO database_identity (database_id) VALUES (gen_random_uuid());
