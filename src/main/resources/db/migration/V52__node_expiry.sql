-- How long after `last_seen` the node counts as live. Longer while a single node is idle.
ALTER TABLE node ADD COLUMN expiry_seconds integer NOT NULL DEFAULT 10;
