-- Block checksums change from CRC32C to truncated SHA-256. A file is hashed again on its next read
-- or verification.
UPDATE tree_file SET block_checksums = NULL WHERE block_checksums IS NOT NULL;
