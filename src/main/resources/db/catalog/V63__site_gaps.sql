-- Finds the oldest change that a replica has yet to copy, which its deletions wait for.
CREATE INDEX site_backlog_uncopied ON site_backlog (since) WHERE lane IN ('changed', 'large', 'full');

-- A period in which a replica could not copy some keys of a bucket. A restore to a time within it
-- may lack them, even if the primary has deleted them since and the replica has caught up.
CREATE TABLE site_gap (
  bucket text COLLATE "C",
  -- The periods that end on one day are merged.
  day    date,
  since  timestamptz NOT NULL,
  until  timestamptz NOT NULL,
  PRIMARY KEY (bucket, day)
);
