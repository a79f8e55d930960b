-- The trial migration's changes to journaled tables.
ALTER TABLE credential ADD trial_count integer NOT NULL DEFAULT 7;
ALTER TABLE identity_policy ADD trial_note text;
