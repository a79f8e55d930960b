-- The grants that the credential has lost, in the form of `grants`. They limit what an ACL entry for
-- its user allows, which applies only without a grant.
ALTER TABLE credential ADD COLUMN former_grants jsonb;

-- A trigger covers every writer: the API, a declaration, a restore and the other site.
CREATE FUNCTION keep_former_grants() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  NEW.former_grants := nullif((OLD.grants || coalesce(NEW.former_grants, '{}'))
                              - ARRAY(SELECT jsonb_object_keys(NEW.grants)), '{}');
  RETURN NEW;
END $$;

CREATE TRIGGER keep_former_grants BEFORE UPDATE OF grants ON credential FOR EACH ROW
  WHEN (OLD.grants <> NEW.grants) EXECUTE FUNCTION keep_former_grants();

-- For find_key_tag_policies.
CREATE INDEX credential_testing_tags ON credential (id) WHERE policy ~* 'existingobjecttag|\\u00';
