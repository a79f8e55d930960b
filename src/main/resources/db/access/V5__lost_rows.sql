-- Returns true, or reports damage if the row `name` of a table is lost. It may have held a Deny.
CREATE FUNCTION require_identity_row(source text, name text) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path FROM CURRENT AS $$
BEGIN
  RETURN require_journaled_row('access.' || source, name);
END $$;
