-- Removals from a full share, which nothing can stop once a paused node resumes. Like a lease, a row
-- concerns only a running process, and is not journaled.
CREATE TABLE unfenced_removal (
  id         text PRIMARY KEY,
  origin_id  text NOT NULL,
  path       text NOT NULL,
  node       text NOT NULL,
  generation bigint NOT NULL
);
