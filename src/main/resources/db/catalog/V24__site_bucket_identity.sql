-- A replica bucket follows one bucket of the primary, and not whichever has its name.

ALTER TABLE site_bucket
  -- The identity that the bucket has on both sites. Unlike `identity`, it outlasts a switch.
  ADD original bigint,
  -- The creation time here of the bucket to which `original` and `former` apply, in microseconds.
  ADD bound bigint,
  -- The primary's bucket is gone, is another one, or has settings that cannot be applied.
  ADD closed boolean NOT NULL DEFAULT false,
  -- A rejoin has adopted it, and its settings have not been compared yet.
  ADD rejoined boolean NOT NULL DEFAULT false,
  -- The settings that a rejoin has overwritten, by name. Their restrictions still apply.
  ADD former jsonb;

-- The replica could not apply the primary's last changes of users, groups, keys or policies.
ALTER TABLE site ADD identities_suspended boolean NOT NULL DEFAULT false;

-- The versions whose tags or ACL a rejoin has overwritten.
CREATE INDEX version_former ON version (seq) WHERE attributes ->> 'import:former' IS NOT NULL;

CREATE FUNCTION epoch_micros(t timestamptz) RETURNS bigint LANGUAGE sql STABLE AS $$
  SELECT (extract(epoch FROM t) * 1000000)::bigint
$$;

-- The creation time of a bucket on the site that had it first.
CREATE FUNCTION site_bucket_identity(wanted text, created timestamptz) RETURNS bigint
LANGUAGE sql STABLE AS $$
  SELECT coalesce((SELECT original FROM site_bucket
                    WHERE name = wanted COLLATE "C" AND bound = epoch_micros(created)),
                  epoch_micros(created))
$$;

-- Changes with the identity and the access rules. It equals SiteBuckets.fingerprintOf.
CREATE FUNCTION site_bucket_fingerprint(wanted text, created timestamptz) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT site_bucket_identity(wanted, created) || '/' || encode(sha256(convert_to(
           coalesce(string_agg(kind || digest, '' ORDER BY kind COLLATE "C"), ''), 'UTF8')), 'hex')
    FROM bucket_document WHERE bucket = wanted COLLATE "C"
     AND kind IN ('acl', 'acl-generation', 'ownership', 'policy', 'public-access-block', 'restored')
$$;

-- Returns a constant of SiteClosure, or NULL. A replica's own buckets are excluded even before it
-- takes over, so that no gateway has cached anything else by then.
CREATE FUNCTION site_closure(wanted text) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT CASE
            WHEN s.closed THEN 'CLOSED'
            WHEN wanted = ANY(excluded) OR (role IN ('replica', 'promoting') AND s.identity IS NULL)
              THEN 'EXCLUDED' END
            FROM site LEFT JOIN site_bucket s ON s.name = wanted COLLATE "C");
END $$;

-- As before, but it notes a rejoin. Unlike a handover, that starts without a cursor.
CREATE OR REPLACE FUNCTION claim_site_buckets(adopt boolean, scope text[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF NOT EXISTS (SELECT FROM site WHERE role IN ('replica', 'promoting')) THEN
    PERFORM pg_advisory_xact_lock(715518, 22);
    UPDATE site_bucket SET identity = NULL WHERE identity IS NOT NULL;
    INSERT INTO site_bucket (name, rejoined)
    SELECT name, EXISTS (SELECT FROM site_position p WHERE p.position::json ->> 'cursor' IS NULL)
      FROM bucket
     WHERE adopt AND is_in_site_scope(name, scope) AND NOT is_excluded_bucket(name)
       AND is_in_site_scope(name, coalesce((SELECT buckets FROM site), '{}'))
    ON CONFLICT (name) DO UPDATE
       SET identity = 0, names_peers = site_bucket.names_peers IS TRUE, rejoined = excluded.rejoined;
  END IF;
END $$;

UPDATE site_bucket s SET original = identity, bound = epoch_micros(b.created)
  FROM bucket b WHERE b.name = s.name AND identity > 0 AND is_replica_bucket(s.name);

-- 1.0.0-rc.3 has updated a bucket in place when the primary created it anew. If a comparison still
-- holds the former bucket's versions in it, they become kept versions.
UPDATE site_backlog l SET absence = 2, scan = NULL, issue = NULL, due = now()
  FROM site_bucket s
 WHERE l.lane = 'comparison' AND l.absence = 0 AND s.name = l.bucket AND s.bound < s.original
   AND EXISTS (SELECT FROM bucket b JOIN object o USING (bucket_id) JOIN version v USING (version_id)
                WHERE b.name = s.name AND epoch_micros(v.created) < s.original
                  AND v.attributes ->> 'import:source' = 'site');
