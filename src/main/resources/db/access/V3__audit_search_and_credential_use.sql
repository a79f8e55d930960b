-- When each token and S3 key was last accepted. It is not journaled, and therefore has no foreign
-- key to the rows that a rebuild replaces.
CREATE TABLE credential_use (
  id   text COLLATE "C" PRIMARY KEY,
  used timestamptz NOT NULL
);

-- Splits an audit entry, or a search for one, into names. The limit keeps the longest possible name
-- within the size of an index entry.
CREATE FUNCTION audit_words(content text) RETURNS text[] LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
  SELECT array_remove(string_to_array(translate(lower(left(content, 600)), '/=",', '    '), ' '), '')
$$;

CREATE INDEX audit_entry_by_word ON audit_entry USING gin (
  audit_words(action || ' ' || coalesce(outcome, '') || ' ' || credential_id || ' ' || client || ' ' || target)
  COLLATE "C");

-- Returns a page of the audit log. A null filter matches everything.
--
-- The planner would look for a text, a user or the end of a period, by reading the whole log in
-- order. Only 50,000 entries are therefore read that way. If they do not fill the page, the rest
-- comes from the index of names, users or times, which sorting by `seq + 0` enforces.
CREATE FUNCTION list_audit_entries(
  before bigint, since timestamptz, caller text, page_size bigint, failed_logins boolean, needle text
) RETURNS SETOF audit_entry LANGUAGE plpgsql STABLE SET jit = off AS $$
DECLARE
  matches constant text := $sql$
    SELECT * FROM audit_entry
     WHERE seq < $1 AND ($2 IS NULL OR time >= $2) AND ($3 IS NULL OR user_name = $3)
       AND ($4 IS NULL OR (action = 'failedLogin') = $4)
       AND ($5 IS NULL
            OR strpos(lower(action), lower(replace($5, ' ', ''))) > 0
            OR strpos(lower(concat_ws(' ', target, outcome, credential_id, client)), lower($5)) > 0)
    $sql$;
  words constant text := $sql$
    audit_words(action || ' ' || coalesce(outcome, '') || ' ' || credential_id || ' ' || client || ' ' || target)
    COLLATE "C" $sql$;
  boundary bigint;
  listed bigint;
BEGIN
  IF num_nonnulls(since, caller, needle) > 0 THEN
    SELECT seq INTO boundary FROM audit_entry WHERE seq < before ORDER BY seq DESC OFFSET 50000 LIMIT 1;
  END IF;
  RETURN QUERY EXECUTE matches || 'AND ($7 IS NULL OR seq >= $7) ORDER BY seq DESC LIMIT $6'
    USING before, since, caller, failed_logins, needle, page_size, boundary;
  GET DIAGNOSTICS listed = ROW_COUNT;
  IF boundary IS NOT NULL AND listed < page_size AND audit_words(needle) IS DISTINCT FROM '{}' THEN
    RETURN QUERY EXECUTE matches
        || format('AND ($5 IS NULL OR %1$s @> $7 OR %1$s @> $8) ORDER BY seq + 0 DESC LIMIT $6', words)
      USING boundary, since, caller, failed_logins, needle, page_size - listed,
            audit_words(needle), audit_words(replace(needle, ' ', ''));
  END IF;
END $$;

-- The id of the entry that equal calls of one day share.
CREATE FUNCTION audit_series_id(called timestamptz, VARIADIC fields text[]) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT encode(sha256(convert_to((called AT TIME ZONE 'UTC')::date || fields::text, 'UTF8')), 'base64')
$$;

-- The start of that entry's target after one more call.
CREATE FUNCTION audit_series_prefix(target text, called timestamptz) RETURNS text
LANGUAGE sql STABLE AS $$
  SELECT format('calls=%s since=%s last: ', coalesce(earlier[1]::bigint, 1) + 1,
                coalesce(earlier[2], to_char(called AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"')))
    FROM regexp_match(target, '^calls=(\d+) since=(\S+)') earlier
$$;
