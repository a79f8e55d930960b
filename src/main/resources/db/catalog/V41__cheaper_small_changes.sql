-- The next four are as before, but in PL/pgSQL. An SQL function is planned again for every call.
CREATE OR REPLACE FUNCTION server_identity() RETURNS text
LANGUAGE plpgsql STABLE SET search_path FROM CURRENT AS $$
BEGIN
  RETURN (SELECT concat_ws('/', extract(epoch FROM pg_postmaster_start_time()), oid,
                           pg_relation_filenode('write_session'))
            FROM pg_database WHERE datname = current_database());
END $$;

CREATE OR REPLACE FUNCTION drop_deleted_bucket(id integer, through_seq bigint) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  DELETE FROM bucket WHERE bucket_id = id AND deleted_seq <= through_seq
     AND (SELECT min(r.deleted_at) FROM retained_version r WHERE r.bucket_id = id) IS NULL;
  IF FOUND THEN
    DELETE FROM bucket_usage WHERE bucket_id = id;
  END IF;
END $$;

CREATE OR REPLACE FUNCTION delete_bucket(wanted text, seq bigint, at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  UPDATE bucket SET name = NULL, deleted_name = name, deleted_seq = seq, deleted_at = at,
         deleted_documents = (
           SELECT coalesce(jsonb_object_agg(kind, CASE kind
                    WHEN 'acl' THEN format('%1$s;%1$s=FULL_CONTROL', split_part(content, ';', 1))
                    ELSE content END), '{}')
                  || CASE WHEN coalesce(bool_or(content ^@ 'open') FILTER (WHERE kind = 'restored'),
                                        bucket.revived_at IS NULL)
                          THEN '{"open": "true"}'::jsonb ELSE '{}' END
             FROM bucket_document d WHERE d.bucket = wanted
              AND kind IN ('acl', 'encryption', 'object-lock', 'ownership', 'tagging',
                           'public-access-block', 'policy', 'restored'))
   WHERE name = wanted;
  PERFORM drop_deleted_bucket(bucket_id, seq) FROM bucket
    WHERE deleted_seq = seq AND soft_delete_seconds IS NULL;
END $$;

CREATE OR REPLACE FUNCTION mark_name_reused(wanted text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  predecessor CONSTANT integer :=
    (SELECT bucket_id FROM bucket WHERE deleted_name = wanted ORDER BY deleted_seq DESC LIMIT 1);
BEGIN
  IF predecessor IS NOT NULL THEN
    UPDATE bucket SET deleted_documents = deleted_documents - 'open' WHERE bucket_id = predecessor;
  END IF;
END $$;

-- As before, but leaves heal_task alone unless a segment has an open task. Even an update of no rows
-- would run that table's triggers. The segments are looked up again after the wait for their locks,
-- during which a change of layout may have replaced them.
CREATE OR REPLACE FUNCTION mark_segments_dead(owners uuid[], times timestamptz[], at timestamptz)
RETURNS SETOF bigint LANGUAGE plpgsql AS $$
DECLARE
  ids uuid[];
BEGIN
  IF owners IS NULL THEN
    RETURN;
  END IF;
  PERFORM FROM segment WHERE live AND write_id = ANY(ARRAY(SELECT * FROM owned_segments(owners)))
    ORDER BY write_id FOR NO KEY UPDATE;
  ids := ARRAY(SELECT * FROM owned_segments(owners));
  UPDATE segment SET live = false, deleted_at = least(times[array_position(owners, owner_id)], at)
   WHERE live AND write_id = ANY(ids);
  IF (SELECT count(*) FROM heal_task WHERE state = 'open' AND write_id = ANY(ids)) > 0 THEN
    RETURN QUERY
      UPDATE heal_task SET state = 'done', outcome = 'gone', completed = now(), owner = NULL,
             lease_until = NULL, requested = false
       WHERE state = 'open' AND write_id = ANY(ids)
      RETURNING task_id;
  END IF;
END $$;
