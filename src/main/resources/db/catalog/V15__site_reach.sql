-- The buckets that identities from the other site reach. On a replica, these are the replica
-- buckets. After a promotion, they are the scope of that time without the site's own buckets.
ALTER TABLE site ADD COLUMN reach_scope text[], ADD COLUMN reach_excluded text[];

CREATE FUNCTION record_site_reach() RETURNS trigger
LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
  -- A rebuild restores the values of the real promotion.
  IF NOT EXISTS (SELECT FROM rebuild) THEN
    NEW.reach_scope := OLD.buckets;
    NEW.reach_excluded := ARRAY(
      SELECT name FROM bucket
       WHERE name IS NOT NULL AND (OLD.buckets = '{}' OR name = ANY (OLD.buckets))
      EXCEPT SELECT name FROM site_bucket WHERE identity IS NOT NULL);
  END IF;
  RETURN NEW;
END $$;

CREATE TRIGGER record_site_reach BEFORE UPDATE ON site FOR EACH ROW
  WHEN (OLD.role IN ('replica', 'promoting') AND NEW.role NOT IN ('replica', 'promoting'))
  EXECUTE FUNCTION record_site_reach();
