-- A restore in a versioned bucket adds copies. What they stand for no longer counts for a quota.
ALTER TABLE bucket_usage
  ADD covered_versions bigint NOT NULL DEFAULT 0,
  ADD covered_bytes bigint NOT NULL DEFAULT 0;

COMMENT ON COLUMN bucket_usage.covered_versions IS 'The live versions that a restore has copied, and the delete markers that it has undone';
COMMENT ON COLUMN bucket_usage.covered_bytes IS 'The size of those versions';
