-- Keeps the cost of listings, reports, ranged reads and snapshots apart from the size of the store.

-- Answers a listing without the table. With the longest key, an entry has 1,120 of the 2,704 bytes
-- that an index allows. ListingIndexUpgrade indexes a large table, without blocking its writers.
DO $$ BEGIN
  IF pg_relation_size('object') < 16 << 20 THEN
    LOCK object;
    CREATE INDEX object_listing ON object (bucket_id, key)
      INCLUDE (version_id, size_bytes, etag, created) WHERE NOT marker;
    DROP INDEX object_listed;
  END IF;
END $$;

-- A listing still visits the pages that have changed since the last vacuum. By default, that waits
-- for a fifth of the rows, which also makes the other tables a fifth larger.
ALTER TABLE object SET (autovacuum_vacuum_scale_factor = 0.005,
                        autovacuum_vacuum_insert_scale_factor = 0.005);
ALTER TABLE version SET (autovacuum_vacuum_scale_factor = 0.05);
ALTER TABLE segment SET (autovacuum_vacuum_scale_factor = 0.05);
ALTER TABLE location SET (autovacuum_vacuum_scale_factor = 0.05);
ALTER TABLE counted_owner SET (autovacuum_vacuum_scale_factor = 0.05);

-- The segment that determined `verified`, unless that was the first.
ALTER TABLE counted_owner ADD oldest_segment uuid;

CREATE INDEX bucket_by_parity ON bucket (m);

-- Like FETCH, but up to a size. Returns nothing only at the end.
CREATE FUNCTION fetch_bytes(source refcursor, bytes bigint) RETURNS SETOF text
LANGUAGE plpgsql AS $$
DECLARE
  item text;
BEGIN
  WHILE bytes > 0 LOOP
    FETCH source INTO item;
    EXIT WHEN NOT FOUND;
    RETURN NEXT item;
    bytes := bytes - octet_length(item);
  END LOOP;
END $$;

-- The ordinal of the last segment that starts at or before an offset, by binary search.
CREATE FUNCTION segment_ordinal_at(owner uuid, wanted bigint) RETURNS integer
LANGUAGE plpgsql STABLE AS $$
DECLARE
  low integer := 0;
  high integer := (SELECT ordinal FROM segment WHERE owner_id = owner AND owner_id <> write_id
                    ORDER BY ordinal DESC LIMIT 1);
  middle integer;
BEGIN
  WHILE low < high LOOP
    middle := (low + high + 1) / 2;
    IF (SELECT at_offset FROM segment
         WHERE owner_id = owner AND owner_id <> write_id AND ordinal = middle LIMIT 1) <= wanted THEN
      low := middle;
    ELSE
      high := middle - 1;
    END IF;
  END LOOP;
  RETURN low;
END $$;
