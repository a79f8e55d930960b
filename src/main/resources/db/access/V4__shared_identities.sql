-- Marks the identities that the other site has: 'sent' if this site wrote them, and 'received' if
-- the other one did. Null for all others.
ALTER TABLE app_user ADD COLUMN shared text;
ALTER TABLE credential ADD COLUMN shared text;
ALTER TABLE identity_group ADD COLUMN shared text;
ALTER TABLE identity_policy ADD COLUMN shared text;

-- The catalog is not on the search path of this schema's connections.
CREATE FUNCTION is_replica_site() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path FROM CURRENT AS $$
BEGIN
  RETURN EXISTS (SELECT FROM site WHERE role IN ('replica', 'promoting'));
END $$;

-- The buckets that identities from the other site reach: the named ones, or all others if inverted.
CREATE FUNCTION site_reach(OUT following boolean, OUT inverted boolean, OUT names text[])
LANGUAGE plpgsql STABLE SET search_path FROM CURRENT AS $$
DECLARE
  scope text[];
  excluded text[];
BEGIN
  SELECT reach_scope, reach_excluded || ARRAY(SELECT name FROM tree) INTO scope, excluded FROM site;
  following := is_replica_site();
  inverted := NOT following AND scope IS NOT DISTINCT FROM '{}';
  names := CASE WHEN following THEN ARRAY(SELECT name FROM site_bucket WHERE identity IS NOT NULL)
                WHEN inverted THEN excluded
                ELSE ARRAY(SELECT unnest(scope) EXCEPT SELECT unnest(excluded)) END;
END $$;
