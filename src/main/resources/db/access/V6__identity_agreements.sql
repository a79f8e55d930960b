-- What the two sites last had in common of each shared identity. A difference from it is a change
-- that was made here, which replication must not undo. The row outlives a removal that was made here.
CREATE TABLE shared_identity (
  -- KIND/NAME
  id          text COLLATE "C" PRIMARY KEY,
  -- Tells it from an earlier identity of its name. NULL if 1.0.0-rc.3 has shared it.
  incarnation text,
  -- Encrypted digests of its rights and its secret, the latest first.
  rights      text,
  -- Why it is disabled: 'here', 'sent' if the other site has been told, or 'peer' if that did it.
  disabled_by text NOT NULL DEFAULT 'here',
  -- True instead for one that was this site's own at a planned switch, and is not sent.
  own         boolean NOT NULL DEFAULT false
);
SELECT declare_journaled_table('access.shared_identity');

-- A replica suspends its shared identities while it cannot apply the primary's changes to them.
CREATE FUNCTION suspend_shared_identities(value boolean) RETURNS void
LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
  UPDATE site SET identities_suspended = value WHERE identities_suspended <> value;
END $$;

-- `declined` is true if this site has joined without --identities, and so learns of no revocation.
CREATE FUNCTION site_identities(OUT suspended boolean, OUT declined boolean)
LANGUAGE plpgsql STABLE SET search_path FROM CURRENT AS $$
BEGIN
  suspended := is_replica_site() AND EXISTS (SELECT FROM site WHERE identities_suspended);
  declined := is_replica_site() AND EXISTS (SELECT FROM site WHERE options ->> 'identities' = 'false');
END $$;

-- 1.0.0-rc.3 has copied a key again that was revoked here. Such a key is disabled, and one that has
-- not returned yet never will. The audit log tells which revocations were the other site's.
WITH revoked_here AS (
  SELECT id FROM revoked_credential
   WHERE EXISTS (SELECT FROM app_user WHERE shared IS NOT NULL
                 UNION ALL SELECT FROM credential WHERE shared IS NOT NULL)
  EXCEPT SELECT substr(target, 5) COLLATE "C" FROM audit_entry
          WHERE user_name = 'site:peer' AND action = 'removeIdentity' AND starts_with(target, 'key/')
), returned AS (
  UPDATE credential SET disabled = true WHERE shared = 'received' AND id IN (TABLE revoked_here)
)
INSERT INTO shared_identity (id)
SELECT 'key/' || id FROM revoked_here WHERE id NOT IN (SELECT id FROM credential);
