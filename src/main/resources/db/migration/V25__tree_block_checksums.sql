-- One big-endian CRC32C per block of the content that sha256 identifies; null if not computed yet.
-- Stored uncompressed, so that a ranged read fetches only the part that it needs.
ALTER TABLE tree_file ADD block_checksums bytea;
ALTER TABLE tree_file ALTER block_checksums SET STORAGE EXTERNAL;
CREATE INDEX tree_file_content ON tree_file (sha256) WHERE block_checksums IS NOT NULL;
