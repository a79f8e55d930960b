-- Identifies the snapshot that a staged row belongs to, so that a reader cannot mix two snapshots.
TRUNCATE snapshot_row;
ALTER TABLE snapshot_row ADD COLUMN snapshot_id bigint NOT NULL DEFAULT txid_current();
