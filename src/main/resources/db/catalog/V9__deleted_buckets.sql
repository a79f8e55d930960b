-- A deleted bucket with soft delete keeps its row. It has no name, so no request can address it.
ALTER TABLE bucket ALTER name DROP NOT NULL;
ALTER TABLE bucket ADD deleted_name text COLLATE "C";
-- The change that deleted it. Unlike bucket_id, this is the same after a replay.
ALTER TABLE bucket ADD deleted_seq bigint;
ALTER TABLE bucket ADD deleted_at timestamptz;
-- The documents with which it comes back, by kind.
ALTER TABLE bucket ADD deleted_documents jsonb;
-- The names that a revived bucket has had, by the deleted_seq at which each ended.
ALTER TABLE bucket ADD former_names jsonb;
ALTER TABLE bucket ADD revived_at timestamptz;
CREATE INDEX bucket_deleted ON bucket (deleted_seq) WHERE deleted_seq IS NOT NULL;
CREATE INDEX bucket_deleted_name ON bucket (deleted_name, deleted_seq) WHERE deleted_name IS NOT NULL;

-- Names any bucket uniquely in reports.
CREATE FUNCTION bucket_label(b bucket) RETURNS text LANGUAGE sql IMMUTABLE AS $$
  SELECT coalesce(b.name, b.deleted_name || '~' || b.deleted_seq::text)
$$;

-- Finds the live bucket of a name, or the one that the change `seq` deleted.
CREATE FUNCTION find_bucket(wanted text, seq bigint) RETURNS integer LANGUAGE sql STABLE AS $$
  SELECT bucket_id FROM bucket WHERE name = wanted AND seq IS NULL
  UNION ALL SELECT bucket_id FROM bucket WHERE deleted_name = wanted AND deleted_seq = seq
$$;

-- Forgets a deleted bucket that retains nothing, if it was deleted by `through_seq`.
CREATE FUNCTION drop_deleted_bucket(id integer, through_seq bigint) RETURNS void LANGUAGE sql AS $$
  WITH dropped AS (
    DELETE FROM bucket WHERE bucket_id = id AND deleted_seq <= through_seq
       AND (SELECT min(r.deleted_seq) FROM retained_version r WHERE r.bucket_id = id) IS NULL
    RETURNING bucket_id)
  DELETE FROM bucket_usage WHERE bucket_id = (SELECT bucket_id FROM dropped)
$$;

-- With soft delete even an empty bucket stays, so that the next one of its name inherits the period.
-- No document that grants access is kept, because an attacker may have written it.
CREATE FUNCTION delete_bucket(wanted text, seq bigint, at timestamptz) RETURNS void
LANGUAGE sql AS $$
  UPDATE bucket SET name = NULL, deleted_name = name, deleted_seq = seq, deleted_at = at,
         deleted_documents = (
           SELECT jsonb_object_agg(kind, CASE kind
                    WHEN 'acl' THEN format('%1$s;%1$s=FULL_CONTROL', split_part(content, ';', 1))
                    ELSE content END)
             FROM bucket_document d WHERE d.bucket = wanted
              AND (kind IN ('acl', 'encryption', 'object-lock', 'ownership', 'tagging')
                   OR (kind = 'public-access-block' AND content LIKE '%IgnorePublicAcls%')))
   WHERE name = wanted;
  SELECT drop_deleted_bucket(bucket_id, seq) FROM bucket
   WHERE deleted_seq = seq AND soft_delete_seconds IS NULL;
$$;

-- Returns NULL if there is no such deleted bucket.
CREATE FUNCTION revive_bucket(seq bigint, new_name text, at timestamptz) RETURNS integer
LANGUAGE sql AS $$
  INSERT INTO bucket_document (bucket, kind, content)
  SELECT new_name, key, value FROM bucket, jsonb_each_text(deleted_documents) WHERE deleted_seq = seq;
  UPDATE bucket SET name = new_name, version = version + 1, revived_at = at,
         former_names = coalesce(former_names, '{}') || jsonb_build_object(seq, deleted_name),
         deleted_name = NULL, deleted_seq = NULL, deleted_at = NULL, deleted_documents = NULL
   WHERE deleted_seq = seq RETURNING bucket_id;
$$;

-- A wrapped data key is bound to the name that its bucket had at the change `seq`. If the bucket has
-- been revived since, this appends that name to the key.
CREATE FUNCTION bound_headers(headers jsonb, seq bigint, former_names jsonb) RETURNS jsonb
LANGUAGE sql IMMUTABLE AS $$
  SELECT coalesce((
    SELECT headers || jsonb_build_object('x-kintsugi-data-key',
                                         (headers ->> 'x-kintsugi-data-key') || '@' || value)
      FROM jsonb_each_text(former_names)
     WHERE key::bigint > seq AND headers ->> 'x-kintsugi-data-key' NOT LIKE '%@%'
     ORDER BY key::bigint LIMIT 1), headers)
$$;

-- As before, but deleted buckets form groups of their own, which have no members.
DROP FUNCTION bucket_totals;
CREATE FUNCTION bucket_totals(small_bytes bigint)
RETURNS TABLE (first_id integer, members bigint, usage bigint[]) LANGUAGE sql STABLE AS $$
  SELECT coalesce(find_bucket(min(name), NULL), min(bucket_id)), count(name),
         ARRAY[sum(objects), sum(bytes), sum(part_bytes), sum(markers), sum(uploads), sum(parts),
               sum(extra_entries), sum(retained_versions), sum(retained_bytes)]::bigint[]
    FROM bucket LEFT JOIN bucket_usage USING (bucket_id)
   GROUP BY k, m, strategy, settings ->> 'on_shortage', settings ->> 'layout_mode', name ^@ '.',
            (bytes + retained_bytes) / nullif(objects + retained_versions, 0) <= small_bytes
$$;
