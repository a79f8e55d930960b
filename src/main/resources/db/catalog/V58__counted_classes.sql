-- The first word of a placement may name storage classes after `k`. See SegmentPlacement.
CREATE OR REPLACE VIEW counted_copy AS
  SELECT placement_id, nullif(split_part(split_part(placement, ' ', 1), ':', 1), 'dead')::int AS k,
         segments, shard_bytes, shard, copies, origin_id, copy LIKE '%/damaged' AS damaged
    FROM placement_count,
         unnest((string_to_array(placement, ' '))[2:]) WITH ORDINALITY AS s(copies, shard),
         unnest(string_to_array(copies, ',')) copy, LATERAL (
      SELECT origin_id FROM origin WHERE origin_id = split_part(copy, '/', 1)
         AND incarnation = split_part(copy, '/', 2) AND state = 'ready' OFFSET 0) o
   WHERE placement NOT LIKE 'dead%';
