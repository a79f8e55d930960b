-- Set for a pack whose shards were all deleted or moved. The catalog knows why such a pack is
-- unreferenced, so it does not wait for the orphan grace period.
ALTER TABLE orphan_candidate ADD COLUMN emptied boolean NOT NULL DEFAULT false;
