CREATE TABLE user_password (
  user_name text COLLATE "C" PRIMARY KEY REFERENCES app_user ON DELETE CASCADE,
  -- New with each change. A browser session names it, and so ends with its password.
  id        text COLLATE "C" NOT NULL,
  -- An Argon2id hash in the PHC string format, encrypted with the cluster key.
  hash      text NOT NULL,
  changed   timestamptz NOT NULL DEFAULT now()
);

-- Keeps an older backup from reviving a password, also one that was removed with its user.
CREATE FUNCTION revoke_password() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF TG_OP = 'DELETE' OR NEW.id <> OLD.id THEN
    INSERT INTO access.revoked_credential (id) VALUES (OLD.id) ON CONFLICT DO NOTHING;
  END IF;
  RETURN NULL;
END $$;

CREATE TRIGGER revoke_password AFTER UPDATE OR DELETE ON user_password
  FOR EACH ROW EXECUTE FUNCTION revoke_password();

SELECT declare_journaled_table('access.user_password');
