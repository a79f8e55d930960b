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
  slow_until timestamptz := current_setting('kintsugi.slow_until', true);
BEGIN
  IF pg_stat_file(pg_relation_filepath(relation), true) IS NULL THEN
    RAISE data_corrupted USING message = format('the file of %s is missing', name);
  END IF;
  FOR block IN 0 .. pg_temp.page_count(relation) - 1 LOOP
    IF get_byte(pg_temp.get_raw_page(name, block), 19) = 0 THEN -- The page size.
      found_zero := true;
    END IF;
    IF block % 1024 = 1023 AND clock_timestamp() < slow_until THEN
      PERFORM pg_sleep(0.1);
    END IF;
  END LOOP;
  RETURN found_zero;
END $$;

-- The entries of an index, and the row addresses to which they refer.
CREATE FUNCTION pg_temp.index_entries(index regclass, OUT block bigint, OUT item int, OUT key text)
RETURNS SETOF record LANGUAGE sql STABLE AS $$
  SELECT address[0]::bigint, address[1]::int, data
    FROM (SELECT unnest(coalesce(i.tids, ARRAY[i.htid]))::text::point AS address, i.data
            FROM (SELECT pg_temp.get_raw_page(index::text, block) AS page
                    FROM generate_series(1, pg_temp.page_count(index) - 1) block OFFSET 0) p,
                 pg_temp.bt_page_items(CASE WHEN get_byte(page, 8188) & 29 = 1 THEN page END) i
           -- Only leaves that are not deleted or half dead, without their high keys.
           WHERE i.itemoffset > 1 OR substring(page FROM 8181 FOR 4) = '\x00000000' OFFSET 0) a
$$;

-- The 24-byte header of a page is followed by 4-byte line pointers, up to pd_lower.
CREATE FUNCTION pg_temp.item_count(heap regclass, block bigint) RETURNS int LANGUAGE sql AS $$
  SELECT CASE WHEN block >= pg_temp.page_count(heap) THEN 0 ELSE
    (pg_temp.page_field(substring(pg_temp.get_raw_page(heap::text, block) FOR 24), 12) - 24) / 4 END
$$;

-- VACUUM removes an index entry before its line pointer is removed or reused. An entry without a
-- line pointer therefore shows that the block was zeroed or cut off, and two entries with the same
-- one show that it has since been filled again.
CREATE FUNCTION pg_temp.find_lost_rows(heap regclass, index regclass, blocks bigint[])
RETURNS TABLE (block bigint, item int, keys text) LANGUAGE sql AS $$
  SELECT block, item, min(key) || max(key) FROM pg_temp.index_entries(index)
   WHERE block IN (SELECT unnest(blocks)) GROUP BY 1, 2
  HAVING min(key) <> max(key) OR item > pg_temp.item_count(heap, block)
$$;

-- Returns a block that has lost rows, or null. The first pass needs memory only for each block.
CREATE FUNCTION pg_temp.find_lost_block(heap regclass, index regclass) RETURNS bigint
LANGUAGE plpgsql SET jit = off AS $$
DECLARE
  suspects bigint[];
BEGIN
  suspects := ARRAY(
    WITH referenced AS MATERIALIZED (
      SELECT block, max(item) AS last_item,
             count(*) > bit_count(bit_or(B'1'::bit(292) >> item)) AS has_duplicate
        FROM pg_temp.index_entries(index) GROUP BY 1 ORDER BY 1
    )
    SELECT block FROM referenced WHERE has_duplicate OR last_item > pg_temp.item_count(heap, block));
  IF cardinality(suspects) = 0 THEN
    RETURN NULL;
  END IF;
  -- A page split can show an entry twice, and VACUUM can replace it between two reads. Neither
  -- leaves the same finding in two further passes.
  RETURN (SELECT min(block) FROM (
    SELECT * FROM pg_temp.find_lost_rows(heap, index, suspects)
    INTERSECT SELECT * FROM pg_temp.find_lost_rows(heap, index, suspects)) confirmed);
END $$;

-- Raises an error if the table or one of its indexes is damaged. Unless `complete` is set, the
-- structure of a large table is examined only if it has shrunk or has pages of zeros.
CREATE FUNCTION pg_temp.check_table(heap regclass, complete bool) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
  examine bool;
  index regclass;
  full_index regclass;
  lost bigint;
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
    lost := pg_temp.find_lost_block(heap, full_index);
    IF lost IS NOT NULL THEN
      RAISE data_corrupted USING message = format('block %s of %s has lost rows', lost, heap);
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
