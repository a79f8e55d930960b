-- The names that replication has claimed. A claim binds only while this site is a replica, and outlasts
-- its bucket while soft delete retains that.
CREATE TABLE site_bucket (
  name        text COLLATE "C" PRIMARY KEY,
  -- That of the original. 0 until its settings are applied; NULL if the claim was for an earlier link.
  identity    bigint DEFAULT 0,
  -- Whether the names in its policy and its ACLs are those of the other site's users. False if that
  -- holds only for the object ACLs that the other site wrote, and NULL if it holds for nothing.
  names_peers boolean DEFAULT false
);
SELECT declare_journaled_table('site_bucket');

CREATE FUNCTION is_in_site_scope(wanted text, scope text[]) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
  SELECT NOT starts_with(wanted, '.') AND (scope = '{}' OR wanted = ANY(scope))
$$;

CREATE FUNCTION is_replica_bucket(wanted text) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN EXISTS (SELECT FROM site_bucket WHERE name = wanted COLLATE "C" AND identity IS NOT NULL)
     AND EXISTS (SELECT FROM site WHERE singleton = 1 AND role IN ('replica', 'promoting'));
END $$;

-- Returns a constant of SiteWriteFence, and keeps the role from changing until the transaction ends.
-- The function is volatile, so it sees a change for which it has waited.
CREATE FUNCTION site_write_fence(wanted text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
  s record;
BEGIN
  PERFORM pg_advisory_xact_lock_shared(715518, 22);
  SELECT role, buckets, paused, paused_buckets INTO s FROM site WHERE singleton = 1;
  RETURN CASE
    WHEN NOT FOUND OR s.role IN ('none', 'primary') THEN 'OPEN'
    WHEN s.role = 'demoted' AND is_in_site_scope(wanted, s.buckets) THEN 'DEMOTED'
    WHEN NOT is_replica_bucket(wanted) THEN 'OPEN'
    WHEN s.paused OR wanted = ANY(s.paused_buckets) THEN 'PAUSED'
    ELSE 'REPLICA' END;
END $$;

CREATE FUNCTION await_site_writers() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF NEW.role <> coalesce(OLD.role, 'none') THEN
    PERFORM pg_advisory_xact_lock(715518, 22);
  END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER await_writers AFTER INSERT OR UPDATE ON site
  FOR EACH ROW EXECUTE FUNCTION await_site_writers();

-- Precedes the change of the role to 'replica'. The peer chooses the new scope, so a bucket is adopted
-- only if the present scope has it too.
CREATE FUNCTION claim_site_buckets(adopt boolean, scope text[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF NOT EXISTS (SELECT FROM site WHERE role IN ('replica', 'promoting')) THEN
    PERFORM pg_advisory_xact_lock(715518, 22);
    UPDATE site_bucket SET identity = NULL WHERE identity IS NOT NULL;
    INSERT INTO site_bucket (name) SELECT name FROM bucket
     WHERE adopt AND is_in_site_scope(name, scope)
       AND is_in_site_scope(name, coalesce((SELECT buckets FROM site), '{}'))
    ON CONFLICT (name) DO UPDATE SET identity = 0, names_peers = site_bucket.names_peers IS TRUE;
  END IF;
END $$;

-- Claims the name of a bucket that is about to be created, or of one from before the join that is
-- still unused, such as a declared one. Returns NULL, or why it cannot.
CREATE FUNCTION claim_site_bucket(wanted text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
  -- Waits for a first write that has already passed the fence.
  IF EXISTS (SELECT FROM bucket LEFT JOIN bucket_usage u USING (bucket_id)
              WHERE name = wanted AND u.objects IS NULL AND created <= (SELECT since FROM site)) THEN
    PERFORM pg_advisory_xact_lock(715518, 22);
  END IF;
  PERFORM pg_advisory_xact_lock_shared(715518, 22);
  IF NOT EXISTS (SELECT FROM site WHERE role IN ('replica', 'promoting') AND is_in_site_scope(wanted, buckets)) THEN
    RETURN 'this site has not agreed to replicate it';
  ELSIF EXISTS (SELECT FROM tree WHERE name = wanted) OR EXISTS (
      SELECT FROM bucket b WHERE name = wanted AND (created > (SELECT since FROM site)
          OR EXISTS (SELECT FROM bucket_usage WHERE bucket_id = b.bucket_id)
          OR EXISTS (SELECT FROM object WHERE bucket_id = b.bucket_id)
          OR EXISTS (SELECT FROM retained_version WHERE bucket_id = b.bucket_id))) THEN
    RETURN 'this site has a bucket or tree of its own with that name. Move its objects and delete it. '
        || 'If it is an earlier copy, see `join --rejoin` in the guide';
  ELSIF (SELECT count(*) FROM site_bucket WHERE name <> wanted) >= 50000 THEN
    RETURN 'a replica holds at most 50,000 buckets, including the deleted ones that it retains';
  END IF;
  INSERT INTO site_bucket VALUES (wanted, 0, true)
  ON CONFLICT (name) DO UPDATE SET identity = 0, names_peers = true;
  RETURN NULL;
END $$;

-- Whether this site has a user of that name whom the other site does not know.
CREATE FUNCTION is_local_only_user(wanted text) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF wanted IS NULL OR to_regclass('access.app_user') IS NULL THEN
    RETURN false;
  END IF;
  RETURN EXISTS (SELECT FROM access.app_user WHERE name = wanted COLLATE "C" AND shared IS NULL);
END $$;
