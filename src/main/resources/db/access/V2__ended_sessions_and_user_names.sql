-- Browser sessions that were signed out before they expired.
CREATE TABLE ended_session (
  id      text COLLATE "C" PRIMARY KEY,
  expires timestamptz NOT NULL
);

-- Every name that a user has had. Policies, ACLs and owners refer to users by name, so no other
-- user may get it. Triggers fill the table, so that it also covers restored rows.
CREATE TABLE used_user_name (
  name text COLLATE "C" PRIMARY KEY
);

CREATE FUNCTION record_user_name() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO access.used_user_name VALUES (NEW.name) ON CONFLICT DO NOTHING;
  RETURN NULL;
END $$;

CREATE TRIGGER record_user_name AFTER INSERT ON app_user
  FOR EACH ROW EXECUTE FUNCTION record_user_name();

-- Users that were removed before this table existed are known only from the audit log, here and in
-- older backups. An entry is inserted together with its outcome only by a restore.
CREATE FUNCTION record_audited_user_name() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO access.used_user_name
  SELECT m[1] FROM regexp_matches(NEW.target, ' name=(\S+)') m ON CONFLICT DO NOTHING;
  RETURN NULL;
END $$;

CREATE TRIGGER record_audited_user_name AFTER INSERT ON audit_entry
  FOR EACH ROW WHEN (NEW.action IN ('createUser', 'removeUser') AND NEW.outcome = 'OK')
  EXECUTE FUNCTION record_audited_user_name();

INSERT INTO used_user_name
SELECT name FROM app_user
UNION
SELECT m[1] FROM audit_entry, regexp_matches(target, ' name=(\S+)') m
 WHERE action IN ('createUser', 'removeUser') AND outcome = 'OK';
