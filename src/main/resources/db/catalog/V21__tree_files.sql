-- Journals the hashes of tree files, tells corruption from possible edits, and records the disks
-- that are mounted below a file origin.

ALTER TABLE tree_file
  -- What is known about corrupt_sha256, and null if that is. Only 'corruption' is repaired.
  ADD COLUMN mismatch text CHECK (mismatch IN ('corruption', 'unexplained', 'reported')),
  -- False for a row from before this migration, until it has been copied to the change log.
  ADD COLUMN journaled boolean NOT NULL DEFAULT false;
ALTER TABLE tree_file ALTER journaled SET DEFAULT true;
CREATE INDEX tree_file_unjournaled ON tree_file (origin_id, path) WHERE NOT journaled;

-- These were marked without regard to the change time, so they may be edits.
UPDATE tree_file SET mismatch = 'reported' WHERE corrupt_sha256 IS NOT NULL;

CREATE TRIGGER record_for_snapshot AFTER INSERT OR UPDATE OR DELETE ON tree_file FOR EACH ROW
  WHEN (NOT pg_try_advisory_xact_lock_shared(715518, 0)) EXECUTE FUNCTION record_snapshot_change();

-- A mount point that was seen below the root of a file origin. While nothing is mounted there, its
-- files are unknown, not deleted.
CREATE TABLE file_mount (
  origin_id text COLLATE "C" NOT NULL,
  -- Relative to the root.
  path      text COLLATE "C" NOT NULL,
  PRIMARY KEY (origin_id, path)
);
SELECT declare_journaled_table('file_mount');
