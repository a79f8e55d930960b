-- The initial token keeps working while the database is down, so the node must know which it is.
ALTER TABLE bootstrap ADD COLUMN credential_id text COLLATE "C";
UPDATE bootstrap b SET credential_id = (
  SELECT id FROM credential c
   WHERE c.kind = b.kind AND user_name = 'admin' AND description = 'Created at first start'
   ORDER BY created LIMIT 1);

SELECT declare_journaled_table('access.app_user');
SELECT declare_journaled_table('access.credential');
SELECT declare_journaled_table('access.revoked_credential');
SELECT declare_journaled_table('access.bootstrap');
SELECT declare_journaled_table('access.used_user_name');
SELECT declare_journaled_table('access.ended_session');
