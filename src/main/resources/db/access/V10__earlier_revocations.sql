-- Closes what 1.0.0-rc.3 has left open, as far as its audit log tells.

-- A replica enabled a user, group or key again that was disabled there, and brought back a removed
-- user or group. That shows as a revocation whose next event is one of replication. The identity is
-- disabled again, which replication no longer undoes.
WITH calls AS (
  SELECT seq, action,
         coalesce(substring(target FROM ' (?:access_key|accessKey|group)="?([^ "]+)'),
                  substring(target FROM ' name=([^ ]+)'),
                  substring(target FROM '^/api/v1/(?:users|groups|keys)/([^ /]+)')) AS name,
         CASE WHEN action LIKE 'remove%' OR target ~ ' (disabled=true|(status|newStatus)="?(disabled|off))'
                THEN 'revoked'
              WHEN target ~ ' (disabled=false|(status|newStatus)="?(enabled|on))' THEN 'enabled' END AS event
    FROM audit_entry
   WHERE action IN ('createUser', 'changeUser', 'removeUser', 'changeGroup', 'removeGroup', 'changeS3Key')
     AND coalesce(outcome, 'OK') = 'OK'
     AND EXISTS (SELECT FROM audit_entry WHERE user_name = 'site:peer' AND action = 'receiveIdentity')
), events AS (
  SELECT seq, event, CASE WHEN action LIKE '%User' THEN 'user/' || translate(lower(name), '+~', '--')
                          WHEN action LIKE '%Group' THEN 'group/' || name
                          ELSE 'key/' || name END COLLATE "C" AS id
    FROM calls WHERE event IS NOT NULL
  UNION ALL
  SELECT seq, action, target COLLATE "C" FROM audit_entry
   WHERE user_name = 'site:peer' AND action IN ('receiveIdentity', 'removeIdentity')
), last_revocations AS (
  SELECT DISTINCT ON (id) id, event, following
    FROM (SELECT *, lead(event) OVER (PARTITION BY id ORDER BY seq) AS following FROM events) e
   WHERE event IN ('revoked', 'removeIdentity') ORDER BY id, seq DESC
), undone AS (
  SELECT id FROM last_revocations WHERE event = 'revoked' AND following = 'receiveIdentity'
), users AS (
  UPDATE identity_user SET disabled = true
   WHERE NOT disabled AND 'user/' || name IN (TABLE undone)
     AND name IN (SELECT name FROM app_user WHERE shared IS NOT NULL) RETURNING 'user/' || name AS id
), groups AS (
  UPDATE identity_group SET disabled = true
   WHERE NOT disabled AND 'group/' || name IN (TABLE undone) AND shared IS NOT NULL
  RETURNING 'group/' || name
), keys AS (
  UPDATE credential SET disabled = true
   WHERE NOT disabled AND 'key/' || id IN (TABLE undone) AND shared IS NOT NULL RETURNING 'key/' || id
)
INSERT INTO audit_entry (id, time, node, user_name, credential_id, protocol, client, action, target, outcome)
SELECT gen_random_uuid(), now(), '', 'admin', 'upgrade', 'rest', '', 'disableIdentity', id, 'OK'
  FROM (TABLE users UNION ALL TABLE groups UNION ALL TABLE keys) disabled;

-- The keys from `import iam` have no record of their archive, but those of one archive were audited
-- at the same time. Without an entry, the default description and the minute of their creation must
-- do. See IamFingerprint.
WITH audited AS (
  SELECT substr(target, 5) COLLATE "C" AS id, max(time) AS time FROM audit_entry
   WHERE action = 'importIdentity' AND starts_with(target, 'key=') GROUP BY 1
), imported AS (
  SELECT c.id, c.user_name, coalesce(a.time, date_trunc('minute', c.created)) AS batch
    FROM credential c LEFT JOIN audited a ON a.id = c.id AND c.created < a.time + interval '1 second'
   WHERE c.kind = 's3-key' AND c.import_source IS NULL
     AND (a.id IS NOT NULL OR c.description = 'Imported from MinIO')
     AND NOT starts_with(coalesce(c.lineage[cardinality(c.lineage)], ''), 'import:')
     AND c.user_name NOT IN (SELECT name FROM declared_user)
)
UPDATE credential c SET import_source = 'archive:' || i.label
  FROM (SELECT id, CASE WHEN bool_and(user_name = 'admin') OVER (PARTITION BY batch) THEN 'any-server'
                        ELSE 'batch-' || extract(epoch FROM batch) END AS label FROM imported) i
 WHERE i.id = c.id;
