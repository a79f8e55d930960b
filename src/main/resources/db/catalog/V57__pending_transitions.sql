-- The segments that wait to be restriped into another storage class. Only the first few have a heal
-- task. The table is not journaled: after a rebuild, the sweep for restripes finds them again.
CREATE TABLE pending_transition (
  write_id     uuid PRIMARY KEY,
  target_class text COLLATE "C" NOT NULL,
  source_class text COLLATE "C" NOT NULL,
  number       bigint GENERATED ALWAYS AS IDENTITY
);
CREATE INDEX pending_transition_order ON pending_transition (target_class, source_class, number);

-- The live segments of these versions.
CREATE FUNCTION live_segment_ids(owners uuid[]) RETURNS uuid[] LANGUAGE plpgsql STABLE
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
BEGIN
  RETURN ARRAY(
    SELECT write_id FROM segment WHERE write_id = ANY (owners) AND owner_id = write_id AND live
    UNION ALL
    SELECT write_id FROM segment WHERE owner_id = ANY (owners) AND owner_id <> write_id AND live);
END $$;

-- The class in which a segment belongs, or NULL if it is there, is dead or is part of an open upload.
CREATE FUNCTION transition_target(id uuid) RETURNS text LANGUAGE plpgsql STABLE
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
BEGIN
  RETURN (SELECT nullif(target_class(v.storage_class, b.settings) COLLATE "C", s.storage_class)
            FROM segment s JOIN version v ON v.version_id = s.owner_id JOIN bucket b USING (bucket_id)
           WHERE s.write_id = id AND s.live);
END $$;

-- Queues those of the segments that are in the wrong class, and returns how many rows have changed.
CREATE FUNCTION queue_transitions(ids uuid[]) RETURNS bigint LANGUAGE plpgsql
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off AS $$
DECLARE
  changed bigint;
BEGIN
  INSERT INTO pending_transition AS p (write_id, target_class, source_class)
  SELECT * FROM (SELECT write_id, transition_target(write_id) AS target, storage_class
                   FROM segment WHERE write_id = ANY (ids) OFFSET 0) s
   WHERE target IS NOT NULL AND NOT EXISTS (
     SELECT FROM pending_transition q WHERE q.write_id = s.write_id AND q.target_class = s.target)
   ORDER BY write_id
  ON CONFLICT (write_id) DO UPDATE SET target_class = excluded.target_class, number = DEFAULT;
  GET DIAGNOSTICS changed = ROW_COUNT;
  RETURN changed;
END $$;
