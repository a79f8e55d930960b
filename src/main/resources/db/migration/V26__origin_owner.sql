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
