-- What the journal keeps of `node` and `origin_owner`. Those cannot be journaled themselves, because
-- nodes write to them while the catalog is fenced, and a rebuild would discard these writes.
CREATE TABLE journaled_node (
  name           text PRIMARY KEY,
  location       text NOT NULL,
  address        text NOT NULL,
  version        text NOT NULL,
  key_id         integer NOT NULL,
  ca_fingerprint text,
  started        timestamptz NOT NULL,
  -- The reports of its local shard origins, with the zone but without their state.
  disks          jsonb NOT NULL,
  -- Keeps an older dump of the database from bringing the node back.
  removed        boolean NOT NULL DEFAULT false
);

SELECT declare_journaled_table('journaled_node');
