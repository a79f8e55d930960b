---- Disabling ends what was obtained ---------------------------------------------------------------
-- Triggers cover every writer. They also fire when a row is enabled, for those that an earlier
-- release has disabled, and for requests that were in flight.

-- Besides user/ and key/, a subject can be login/USER for the sessions and share links of the
-- user's tokens, or group/NAME for the memberships of those who signed in at the identity provider.
CREATE FUNCTION revoke_subject(revoked text) RETURNS void LANGUAGE sql AS $$
  INSERT INTO access.temporary_key_revocation
  SELECT revoked, greatest((extract(epoch FROM now()) * 1000)::bigint, max(stamp) + 1)
    FROM access.temporary_key_revocation
  ON CONFLICT DO NOTHING
$$;

-- A password that is the key's secret has no lineage. Its new id ends its sessions and links.
CREATE FUNCTION end_logins_of_key() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  PERFORM access.revoke_subject('key/' || NEW.id);
  DELETE FROM access.user_password WHERE user_name = NEW.user_name AND access_key = NEW.id;
  UPDATE access.user_password SET id = 'password/' || gen_random_uuid()
   WHERE user_name = NEW.user_name AND user_name = translate(lower(NEW.id), '+~', '--')
     AND coalesce(lineage, '{}') = '{}';
  RETURN NULL;
END $$;

CREATE TRIGGER end_logins AFTER UPDATE OF disabled ON credential FOR EACH ROW
  WHEN (OLD.disabled <> NEW.disabled) EXECUTE FUNCTION end_logins_of_key();

CREATE FUNCTION end_logins_of_user() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  PERFORM access.revoke_subject('user/' || NEW.name);
  PERFORM access.revoke_subject('login/' || NEW.name);
  DELETE FROM access.user_password WHERE user_name = NEW.name AND access_key IS NOT NULL;
  UPDATE access.user_password SET id = 'password/' || gen_random_uuid() WHERE user_name = NEW.name;
  RETURN NULL;
END $$;

CREATE TRIGGER end_logins AFTER UPDATE OF disabled ON identity_user FOR EACH ROW
  WHEN (OLD.disabled <> NEW.disabled) EXECUTE FUNCTION end_logins_of_user();

CREATE FUNCTION end_external_memberships() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  PERFORM access.revoke_subject('group/' || OLD.name);
  RETURN NULL;
END $$;

CREATE TRIGGER end_external_memberships AFTER DELETE ON identity_group
  FOR EACH ROW EXECUTE FUNCTION end_external_memberships();

---- Users and keys that follow a source ------------------------------------------------------------
-- import_source: import:ENDPOINT of the server that the row follows; empty if it no longer does.
-- import_state:  what that server last said about it, as JSON.
-- withdrawn:     true while it is disabled only because it has left the configuration.

ALTER TABLE app_user
  ADD COLUMN import_source text, ADD COLUMN import_state text, ADD COLUMN withdrawn boolean;
ALTER TABLE credential
  ADD COLUMN import_source text, ADD COLUMN import_state text, ADD COLUMN withdrawn boolean;

-- Whether the declaration has created the user. Null in rows of 1.0.0-rc.3.
ALTER TABLE declared_user ADD COLUMN created boolean;

-- The users and keys that each node has last declared.
CREATE TABLE node_declaration (
  node    text COLLATE "C" PRIMARY KEY,
  -- JSON, encrypted with the cluster key.
  content text NOT NULL
);

SELECT declare_journaled_table('access.node_declaration');

-- The catalog is not on the search path of this schema's connections.
CREATE FUNCTION node_names() RETURNS text[]
LANGUAGE plpgsql STABLE SET search_path FROM CURRENT AS $$
BEGIN
  RETURN ARRAY(SELECT name FROM node);
END $$;
