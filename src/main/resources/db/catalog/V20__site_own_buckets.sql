-- A planned switch reverses only the buckets that were replicated.

-- The buckets that were this site's own when it took over. They are not replicated, although
-- `buckets` covers their names.
ALTER TABLE site ADD excluded text[] NOT NULL DEFAULT '{}';

CREATE FUNCTION is_excluded_bucket(wanted text) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN EXISTS (SELECT FROM site WHERE wanted = ANY(excluded));
END $$;

-- As before, but an excluded bucket stays writable on a demoted site.
CREATE OR REPLACE FUNCTION site_write_fence(wanted text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
  s record;
BEGIN
  PERFORM pg_advisory_xact_lock_shared(715518, 22);
  SELECT role, buckets, paused, paused_buckets INTO s FROM site WHERE singleton = 1;
  RETURN CASE
    WHEN NOT FOUND OR s.role IN ('none', 'primary') THEN 'OPEN'
    WHEN s.role = 'demoted' AND is_in_site_scope(wanted, s.buckets) AND NOT is_excluded_bucket(wanted)
      THEN 'DEMOTED'
    WHEN NOT is_replica_bucket(wanted) THEN 'OPEN'
    WHEN s.paused OR wanted = ANY(s.paused_buckets) THEN 'PAUSED'
    ELSE 'REPLICA' END;
END $$;

-- As before, but an excluded bucket is never adopted.
CREATE OR REPLACE FUNCTION claim_site_buckets(adopt boolean, scope text[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF NOT EXISTS (SELECT FROM site WHERE role IN ('replica', 'promoting')) THEN
    PERFORM pg_advisory_xact_lock(715518, 22);
    UPDATE site_bucket SET identity = NULL WHERE identity IS NOT NULL;
    INSERT INTO site_bucket (name) SELECT name FROM bucket
     WHERE adopt AND is_in_site_scope(name, scope) AND NOT is_excluded_bucket(name)
       AND is_in_site_scope(name, coalesce((SELECT buckets FROM site), '{}'))
    ON CONFLICT (name) DO UPDATE SET identity = 0, names_peers = site_bucket.names_peers IS TRUE;
  END IF;
END $$;
