-- The shard format of a segment. The default applies to existing rows and to older snapshots.
ALTER TABLE segment ADD COLUMN format smallint NOT NULL DEFAULT 1;
