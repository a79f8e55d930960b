-- The trial migration's change to a journaled table.
ALTER TABLE credential ADD trial_count integer NOT NULL DEFAULT 7;
