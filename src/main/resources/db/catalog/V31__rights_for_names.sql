---- Rights that were given for a deleted bucket ----------------------------------------------------

-- The credentials and access policies that may have named a bucket or tree when it was last deleted.
-- A name that none of them had has no row. See FormerBucketRights.
CREATE TABLE former_bucket (
  name        text COLLATE "C" PRIMARY KEY,
  -- The user who may create it again; NULL if only an administrator may.
  owner       text COLLATE "C",
  credentials text[] NOT NULL,
  policies    text[] NOT NULL
);

CREATE FUNCTION may_name_bucket(document text, bucket text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
  SELECT strpos(document, ':::' || bucket) > 0 OR strpos(document, '\u00') > 0
$$;

CREATE FUNCTION record_former_bucket(wanted text, former_owner text, at timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF to_regclass('access.credential') IS NULL THEN
    RETURN;
  END IF;
  DELETE FROM former_bucket WHERE name = wanted;
  INSERT INTO former_bucket
  SELECT wanted, former_owner, ids, names FROM (
    SELECT ARRAY(SELECT id FROM access.credential
                  WHERE (at IS NULL OR created <= at)
                    AND (grants -> wanted IS NOT NULL OR may_name_bucket(policy, wanted))) AS ids,
           ARRAY(SELECT name FROM access.identity_policy
                  WHERE may_name_bucket(document, wanted)) AS names) found
   WHERE cardinality(ids) + cardinality(names) > 0;
END $$;

-- Earlier deletions are known from soft delete and from the audit log, which has only the deleter.
CREATE FUNCTION record_earlier_deletions() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF to_regclass('access.audit_entry') IS NOT NULL THEN
    PERFORM record_former_bucket(name, owner, at) FROM (
      SELECT DISTINCT ON (name) * FROM (
        SELECT deleted_name, owner, deleted_at FROM bucket WHERE deleted_name IS NOT NULL
        UNION ALL
        SELECT substring(target FROM '^\S*/([^/\s?]+)'), user_name, time FROM access.audit_entry
         WHERE action = 'deleteBucket' AND outcome = 'OK') deleted (name, owner, at)
       WHERE NOT EXISTS (SELECT FROM bucket b WHERE b.name = deleted.name)
       ORDER BY name, at DESC) latest
     WHERE name IS NOT NULL;
  END IF;
END $$;
SELECT record_earlier_deletions();

SELECT declare_journaled_table('former_bucket');

---- Tags that the policies of single keys test -----------------------------------------------------

-- Those policies of credentials that may test tags, if the credential may have access to the bucket.
-- Tenants write such policies, and must not influence the buckets of others with them.
-- `object_acls` are the ACLs of the objects in question, separated by commas.
CREATE FUNCTION find_key_tag_policies(wanted text, object_acls text) RETURNS SETOF text
LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF to_regclass('access.credential') IS NULL THEN
    RETURN;
  END IF;
  RETURN QUERY
  SELECT DISTINCT c.policy FROM access.credential c
    LEFT JOIN access.identity_user u ON u.name = c.user_name
   WHERE c.policy ~* 'existingobjecttag|\\u00' AND (c.expires IS NULL OR c.expires > now())
     AND ('admin' = ANY (c.permissions)
       OR EXISTS (SELECT FROM jsonb_object_keys(c.grants) g WHERE wanted LIKE replace(g, '*', '%'))
       OR strpos(',' || object_acls, ',' || c.user_name || '=') > 0
       OR EXISTS (SELECT FROM bucket_document d WHERE d.bucket = wanted AND d.kind = 'policy'
                     AND (strpos(translate(lower(d.content), '+~', '--'), c.user_name) > 0
                          OR d.content ~ '"\*"|\\u00'))
       OR EXISTS (
         SELECT FROM unnest(u.policies || ARRAY(
                       SELECT unnest(g.policies) FROM access.identity_group g
                        WHERE g.name = ANY (u.groups))) attached (name)
           LEFT JOIN access.identity_policy p ON p.name = attached.name
          -- The built-in policies have no row, and cover every bucket.
          WHERE p.document IS NULL OR p.document ~ '"\*"|NotResource|\\u00'
             OR EXISTS (SELECT FROM regexp_matches(p.document, ':::([^/"\\]*)', 'g') arn (part)
                         WHERE wanted LIKE regexp_replace(part[1], '[*?$].*', '%'))));
END $$;

---- Copies in parts between trees ------------------------------------------------------------------

-- The file from which parts of an upload to a tree were copied, and whose permissions it gets.
-- Both names are empty if there were several.
CREATE TABLE upload_original (
  upload_id uuid PRIMARY KEY,
  tree      text NOT NULL,
  key       text NOT NULL
);

SELECT declare_journaled_table('upload_original');
