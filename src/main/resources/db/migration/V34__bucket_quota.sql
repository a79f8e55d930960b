-- Null means no limit.
ALTER TABLE bucket
  ADD COLUMN quota_bytes   bigint CHECK (quota_bytes > 0),
  ADD COLUMN quota_objects bigint CHECK (quota_objects > 0);

-- What each bucket holds; a bucket without a row is empty. Rows are written only under the lock on
-- change_sequence. A foreign key would lock the bucket after it, against the lock order. The free
-- space in each page lets updates reuse it without touching the index.
CREATE TABLE bucket_usage (
  bucket_id  integer PRIMARY KEY,
  -- current and noncurrent versions, without delete markers
  objects    bigint NOT NULL,
  -- their sizes, plus part_bytes
  bytes      bigint NOT NULL,
  -- the sizes of the parts of open uploads
  part_bytes bigint NOT NULL
) WITH (fillfactor = 10);

INSERT INTO bucket_usage (bucket_id, objects, bytes, part_bytes)
SELECT bucket_id, sum(objects), sum(bytes), sum(part_bytes)
  FROM (SELECT bucket_id, 1, size_bytes, 0 FROM version WHERE deleted_seq IS NULL AND NOT marker
        UNION ALL
        SELECT bucket_id, 0, size_bytes, size_bytes FROM part JOIN upload USING (upload_id))
       AS item(bucket_id, objects, bytes, part_bytes)
 GROUP BY bucket_id HAVING bucket_id IN (SELECT bucket_id FROM bucket);
