-- Storage classes: named sets of origins with a layout. See ADR 25.
--
-- The names of defined classes are in lower case. The built-in class 'STANDARD' has no row, and
-- consists of the origins that no row names. A bucket's class is `storage_class` in its settings.

CREATE TABLE storage_class (
  name             text COLLATE "C" PRIMARY KEY CHECK (name = lower(name) AND name <> 'standard'),
  origins          text[] NOT NULL,
  k                smallint NOT NULL,
  m                smallint NOT NULL,
  s3_names         text[] NOT NULL DEFAULT '{}',
  overflow         text COLLATE "C",
  overflow_percent smallint CHECK (overflow_percent BETWEEN 1 AND 100),
  users            text[] NOT NULL DEFAULT '{}',
  version          bigint NOT NULL DEFAULT 1,
  CHECK ((overflow IS NULL) = (overflow_percent IS NULL))
);

SELECT declare_journaled_table('storage_class');

ALTER TABLE segment ADD storage_class text COLLATE "C" NOT NULL DEFAULT 'STANDARD';

ALTER TABLE version ADD storage_class text COLLATE "C";

-- Tells in two lookups whether the segments of a version are all in one class. ListingIndexUpgrade
-- indexes a large table, without blocking its writers.
DO $$ BEGIN
  IF pg_relation_size('segment') < 16 << 20 THEN
    CREATE INDEX segment_class ON segment (owner_id, storage_class) WHERE live AND owner_id <> write_id;
  END IF;
END $$;

-- The class in which data belongs, given its assigned class and the settings of its bucket. A class
-- that has been removed counts as not given. StorageClasses.target is the same in Java.
CREATE FUNCTION target_class(assigned text, settings jsonb) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN coalesce(
    (SELECT name FROM storage_class WHERE name = assigned),
    (SELECT name FROM storage_class
      WHERE name = settings ->> 'storage_class' AND assigned IS DISTINCT FROM 'STANDARD'),
    (SELECT min(name) FROM storage_class WHERE 'STANDARD' = ANY (s3_names)),
    'STANDARD');
END $$;

-- That class with its layout, as one row for a LATERAL join. A small segment is replicated instead.
CREATE FUNCTION target_layout(assigned text, b bucket)
RETURNS TABLE (storage_class text, k smallint, m smallint) LANGUAGE sql STABLE ROWS 1 AS $$
  SELECT t.name, coalesce(c.k, b.k), coalesce(c.m, b.m)
    FROM (SELECT CASE WHEN (SELECT min(name) FROM storage_class) IS NULL THEN 'STANDARD'
                      ELSE target_class(assigned, b.settings) END AS name OFFSET 0) t
    LEFT JOIN storage_class c ON c.name = t.name
$$;

-- The classes of a version's live segments. Of more than three, it may omit some.
CREATE FUNCTION holding_classes(owner uuid) RETURNS text[] LANGUAGE plpgsql STABLE
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
BEGIN
  RETURN (SELECT array_remove(ARRAY[
            (SELECT storage_class FROM segment WHERE write_id = owner AND owner_id = owner AND live),
            min(storage_class), max(storage_class)], NULL)
            FROM segment WHERE owner_id = owner AND owner_id <> write_id AND live);
END $$;

-- The class that clients see for a version, or NULL for STANDARD. That is the class which holds its
-- data: the old one until the last segment has moved. An S3 name that stood for no class when the
-- version was written is reported instead, until the data is assigned a class.
CREATE FUNCTION reported_class(id uuid) RETURNS text LANGUAGE plpgsql STABLE STRICT
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
DECLARE
  v record;
  held text[];
BEGIN
  SELECT n.bucket_id, coalesce(n.data_id, n.version_id) AS owner_id,
         n.headers ->> 'x-amz-storage-class' AS label,
         CASE WHEN n.data_id IS NULL THEN n.storage_class
              ELSE (SELECT o.storage_class FROM version o WHERE o.version_id = n.data_id) END AS assigned
    INTO v FROM version n WHERE n.version_id = id;
  IF v.label IS NOT NULL AND v.assigned IS NULL THEN
    RETURN v.label;
  END IF;
  held := holding_classes(v.owner_id);
  IF held[1] <> ANY (held) THEN
    held := array_remove(held, target_class(
      v.assigned, (SELECT b.settings FROM bucket b WHERE b.bucket_id = v.bucket_id)));
  END IF;
  RETURN nullif(held[1], 'STANDARD');
END $$;

-- As before, but buckets of different classes take space on different origins.
CREATE OR REPLACE FUNCTION bucket_totals(small_bytes bigint)
RETURNS TABLE (first_id integer, members bigint, usage bigint[], duplicate_bytes bigint)
LANGUAGE sql STABLE AS $$
  SELECT coalesce(find_bucket(min(name), NULL), min(bucket_id)), count(name),
         ARRAY[sum(objects), sum(bytes), sum(part_bytes), sum(markers), sum(uploads), sum(parts),
               sum(extra_entries), sum(retained_versions), sum(retained_bytes)]::bigint[],
         sum(duplicate_bytes)::bigint
    FROM bucket LEFT JOIN bucket_usage USING (bucket_id) LEFT JOIN duplicate_usage USING (bucket_id)
   GROUP BY k, m, strategy, settings ->> 'on_shortage', settings ->> 'layout_mode', name ^@ '.',
            settings ->> 'storage_class',
            (bytes + retained_bytes) / nullif(objects + retained_versions, 0) <= small_bytes
$$;
