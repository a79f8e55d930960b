-- Restores and changes of a public access block widen nobody's access.

-- What follows the group in the public entries of an ACL, or NULL if it has none. See AclGeneration.
CREATE FUNCTION public_acl_stamp(attributes jsonb) RETURNS text LANGUAGE sql IMMUTABLE AS $$
  SELECT substring(attributes ->> 'acl' FROM '(?:^|,)(?:AllUsers|AuthenticatedUsers)([@0-9a-f]*)=')
$$;
CREATE INDEX version_public ON version (bucket_id, public_acl_stamp(attributes))
  WHERE deleted_seq IS NULL AND public_acl_stamp(attributes) IS NOT NULL;

-- Whether the restore brings back a deleted bucket that only administrators can use at first.
ALTER TABLE bucket_restore ADD closes boolean NOT NULL DEFAULT false;

-- As before, but it also keeps the policy and every block. The member `open` says that these are all
-- of its restrictions, and that the grants for its name were meant for it.
CREATE OR REPLACE FUNCTION delete_bucket(wanted text, seq bigint, at timestamptz) RETURNS void
LANGUAGE sql AS $$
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
  SELECT drop_deleted_bucket(bucket_id, seq) FROM bucket
   WHERE deleted_seq = seq AND soft_delete_seconds IS NULL;
$$;

-- Once another bucket has had a name, the grants for it may belong to that one. The buckets that
-- were deleted before the last one have been marked when that one got the name.
CREATE FUNCTION mark_name_reused(wanted text) RETURNS void LANGUAGE sql AS $$
  UPDATE bucket SET deleted_documents = deleted_documents - 'open'
   WHERE bucket_id = (SELECT bucket_id FROM bucket WHERE deleted_name = wanted
                       ORDER BY deleted_seq DESC LIMIT 1)
$$;

-- Brings back the same documents as before, so that an old journal replays to the same rows. The
-- others follow as changes of their own.
CREATE OR REPLACE FUNCTION revive_bucket(seq bigint, new_name text, at timestamptz) RETURNS integer
LANGUAGE sql AS $$
  SELECT mark_name_reused(new_name);
  INSERT INTO bucket_document (bucket, kind, content)
  SELECT new_name, key, value FROM bucket, jsonb_each_text(deleted_documents) WHERE deleted_seq = seq
     AND (key IN ('acl', 'encryption', 'object-lock', 'ownership', 'tagging')
          OR (key = 'public-access-block' AND value LIKE '%IgnorePublicAcls%'));
  UPDATE bucket SET name = new_name, version = version + 1, revived_at = at,
         former_names = coalesce(former_names, '{}') || jsonb_build_object(seq, deleted_name),
         deleted_name = NULL, deleted_seq = NULL, deleted_at = NULL, deleted_documents = NULL
   WHERE deleted_seq = seq RETURNING bucket_id;
$$;

-- Before format 5, a restored bucket lost its Deny statements. It is closed unless it has got a
-- policy since. This is not journaled, so a rebuild repeats it.
CREATE FUNCTION close_earlier_restores() RETURNS void LANGUAGE sql AS $$
  INSERT INTO bucket_document (bucket, kind, content)
  SELECT name, 'restored', concat_ws(' ',
           CASE WHEN EXISTS (SELECT FROM bucket_document d WHERE d.bucket = name AND kind = 'policy')
                THEN 'open' ELSE 'closed' END,
           (SELECT string_agg(DISTINCT value, ' ') FROM jsonb_each_text(former_names) WHERE value <> name))
    FROM bucket WHERE name IS NOT NULL AND revived_at IS NOT NULL
  ON CONFLICT DO NOTHING
$$;
SELECT close_earlier_restores();

-- The policy of a bucket and the named access policies, if they may test the tags of objects.
CREATE FUNCTION find_tag_policies(wanted text) RETURNS TABLE (of_bucket boolean, policy_text text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
  pattern CONSTANT text := 'existingobjecttag|\\u00';
BEGIN
  RETURN QUERY SELECT true, content FROM bucket_document
                WHERE bucket = wanted AND kind = 'policy' AND content ~* pattern;
  IF to_regclass('access.identity_policy') IS NOT NULL THEN
    RETURN QUERY SELECT DISTINCT false, document FROM access.identity_policy WHERE document ~* pattern;
  END IF;
END $$;
