-- The functions of DatabaseIntegrityCheck. They bind to the pageinspect and amcheck libraries in
-- the session's temporary schema, so that the database and its dumps need no extension.

CREATE FUNCTION pg_temp.get_raw_page(text, bigint) RETURNS bytea
  AS '$libdir/pageinspect', 'get_raw_page_1_9' LANGUAGE c STRICT;

CREATE FUNCTION pg_temp.bt_page_items(page bytea, OUT itemoffset smallint, OUT ctid tid,
    OUT itemlen smallint, OUT nulls bool, OUT vars bool, OUT data text, OUT dead bool,
    OUT htid tid, OUT tids tid[]) RETURNS SETOF record
  AS '$libdir/pageinspect', 'bt_page_items_bytea' LANGUAGE c STRICT;

CREATE FUNCTION pg_temp.bt_index_check(index regclass, heapallindexed bool) RETURNS void
  AS '$libdir/amcheck', 'bt_index_check' LANGUAGE c STRICT;

CREATE FUNCTION pg_temp.verify_heapam(relation regclass, on_error_stop bool, check_toast bool,
    skip text, startblock bigint, endblock bigint, OUT blkno bigint, OUT offnum int,
    OUT attnum int, OUT msg text) RETURNS SETOF record
  AS '$libdir/amcheck', 'verify_heapam' LANGUAGE c;

CREATE FUNCTION pg_temp.page_count(relation regclass) RETURNS bigint
  LANGUAGE sql AS 'SELECT pg_relation_size(relation) / 8192';

-- Reads a little-endian 16-bit field.
CREATE FUNCTION pg_temp.page_field(page bytea, at_offset int) RETURNS int
  LANGUAGE sql AS 'SELECT get_byte(page, at_offset) + 256 * get_byte(page, at_offset + 1)';

-- Reads every page, which verifies its checksum. A page of zeros passes that test.
CREATE FUNCTION pg_temp.has_zero_page(relation regclass) RETURNS bool LANGUAGE plpgsql AS $$
DECLARE
  name text := relation::text;
  found_zero bool := false;
BEGIN
  IF pg_stat_file(pg_relation_filepath(relation), true) IS NULL THEN
    RAISE data_corrupted USING message = format('the file of %s is missing', name);
  END IF;
  FOR block IN 0 .. pg_temp.page_count(relation) - 1 LOOP
    IF get_byte(pg_temp.get_raw_page(name, block), 19) = 0 THEN -- The page size.
      found_zero := true;
    END IF;
  END LOOP;
  RETURN found_zero;
END $$;

-- Returns the blocks of a table that lack a row which the index refers to. VACUUM removes an index
-- entry before its line pointer, so these blocks were zeroed or cut off.
CREATE FUNCTION pg_temp.find_lost_blocks(heap regclass, index regclass) RETURNS bigint[]
LANGUAGE plpgsql AS $$
BEGIN
  RETURN ARRAY(
    WITH leaf AS (
      SELECT page, substring(page FROM 8181 FOR 4) <> '\x00000000' AS has_high_key
        FROM (SELECT pg_temp.get_raw_page(index::text, block) AS page
                FROM generate_series(1, pg_temp.page_count(index) - 1) block OFFSET 0) p
       WHERE get_byte(page, 8188) & 29 = 1 -- A leaf that is not deleted or half dead.
    ), referenced AS MATERIALIZED (
      SELECT address[0]::bigint AS block, max(address[1]) AS last_item
        FROM (SELECT unnest(coalesce(i.tids, ARRAY[i.htid]))::text::point AS address
                FROM leaf, pg_temp.bt_page_items(page) i
               WHERE i.itemoffset > 1 OR NOT has_high_key) a
       GROUP BY 1 ORDER BY 1
    )
    SELECT block FROM referenced
     WHERE CASE WHEN block >= pg_temp.page_count(heap) THEN true
                -- The 24-byte header is followed by 4-byte line pointers, up to pd_lower.
                ELSE pg_temp.page_field(substring(pg_temp.get_raw_page(heap::text, block) FOR 24), 12)
                       < 24 + 4 * last_item END
     LIMIT 100);
END $$;

-- Raises an error if the table or one of its indexes is damaged. Unless `complete` is set, the
-- structure of a large table is examined only if it has shrunk or has pages of zeros.
CREATE FUNCTION pg_temp.check_table(heap regclass, complete bool) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  examine bool;
  index regclass;
  full_index regclass;
  lost bigint[];
  problem text;
BEGIN
  -- Locks the table against truncation.
  EXECUTE format('SELECT FROM %s LIMIT 0', heap);
  examine := pg_temp.has_zero_page(heap) OR complete OR pg_temp.page_count(heap)
    < greatest(256, (SELECT relpages FROM pg_class WHERE oid = heap));
  FOR index IN SELECT indexrelid FROM pg_index JOIN pg_class c ON c.oid = indexrelid
                 JOIN pg_am a ON a.oid = relam
                WHERE indrelid = heap AND indisvalid AND amname = 'btree'
                ORDER BY indpred IS NULL, indisprimary LOOP
    IF pg_temp.has_zero_page(index) OR examine THEN
      PERFORM pg_temp.bt_index_check(index, complete);
    END IF;
    full_index := index;
  END LOOP;
  IF examine AND pg_temp.page_count(full_index) > 1 THEN
    lost := pg_temp.find_lost_blocks(heap, full_index);
    -- A second pass rules out a concurrent VACUUM.
    IF cardinality(lost) > 0 THEN
      IF lost && pg_temp.find_lost_blocks(heap, full_index) THEN
        RAISE data_corrupted USING message = format('block %s of %s has lost rows', lost[1], heap);
      END IF;
    END IF;
  END IF;
  IF complete THEN
    SELECT format('block %s of %s is invalid: %s', blkno, heap, msg) INTO problem
      FROM pg_temp.verify_heapam(heap, true, false, 'none', NULL, NULL);
    IF problem IS NOT NULL THEN
      RAISE data_corrupted USING message = problem;
    END IF;
  END IF;
END $$;
