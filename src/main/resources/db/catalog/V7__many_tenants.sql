-- Restores the rows of a table with one statement for each set of columns that they have.
CREATE FUNCTION restore_journaled_rows(t journaled_table) RETURNS void
LANGUAGE plpgsql SET search_path FROM CURRENT SET enable_nestloop = on AS $$
DECLARE
  columns text[];
BEGIN
  FOR columns IN SELECT DISTINCT ARRAY(SELECT jsonb_object_keys(body))
                   FROM journaled_row WHERE table_name = t.name LOOP
    EXECUTE format(
      'INSERT INTO %1$s (%2$s) SELECT %2$s FROM ('
      '  SELECT r.* FROM journaled_row j, jsonb_populate_record(null::%1$s, j.body) r'
      '   WHERE j.table_name = $1 AND j.body ?& $2 AND j.body - $2 = ''{}'') restored'
      ' ON CONFLICT (%3$s) DO UPDATE SET %4$s', t.name,
      (SELECT string_agg(quote_ident(c), ', ') FROM unnest(columns) c),
      (SELECT string_agg(quote_ident(c), ', ') FROM unnest(t.key_columns) c),
      (SELECT string_agg(format('%I = excluded.%I', c, c), ', ') FROM unnest(columns) c
        WHERE c <> ALL (t.volatile_columns)))
      USING t.name, columns;
  END LOOP;
EXCEPTION WHEN integrity_constraint_violation OR cardinality_violation OR undefined_column THEN
  -- This skips the rows whose parent is lost, and explains unknown columns.
  PERFORM restore_journaled_row(t, body) FROM journaled_row WHERE table_name = t.name;
END $$;

-- As in the baseline, apart from the call of the function above.
CREATE OR REPLACE FUNCTION attach_journaled_tables() RETURNS void
LANGUAGE plpgsql SET search_path FROM CURRENT SET timezone = 'UTC' SET enable_seqscan = on
SET enable_hashjoin = on SET enable_mergejoin = on SET enable_nestloop = off SET jit = off AS $$
DECLARE
  t journaled_table;
  marker jsonb;
  complete boolean;
BEGIN
  FOR t IN SELECT * FROM journaled_table WHERE NOT attached ORDER BY position FOR UPDATE LOOP
    EXECUTE format('LOCK TABLE %s IN EXCLUSIVE MODE', t.name);
    marker := jsonb_build_object('name', t.name);
    complete := EXISTS (
      SELECT FROM journaled_row WHERE table_name = 'journaled_table' AND key = marker);
    DELETE FROM pending_row_change WHERE table_name = t.name
        OR (table_name = 'journaled_table' AND key = marker);
    IF complete THEN
      EXECUTE format('DELETE FROM %s r WHERE NOT EXISTS (SELECT FROM journaled_row j'
                     ' WHERE j.table_name = $1 AND j.key = row_key(to_jsonb(r), $2))', t.name)
        USING t.name, t.key_columns;
    END IF;
    PERFORM restore_journaled_rows(t);
    EXECUTE format(
      'INSERT INTO pending_row_change (table_name, key, body)'
      ' SELECT $1, key, stored.body'
      '   FROM (SELECT row_key(to_jsonb(r), $2) AS key, to_jsonb(r) AS body FROM %s r) stored'
      '   FULL JOIN (SELECT key, body FROM journaled_row WHERE table_name = $1) j USING (key)'
      '  WHERE stored.body - $3 IS DISTINCT FROM j.body - $3', t.name)
      USING t.name, t.key_columns, t.volatile_columns;
    IF NOT complete THEN
      INSERT INTO pending_row_change (table_name, key, body)
      VALUES ('journaled_table', marker, marker);
    END IF;
    UPDATE journaled_table SET attached = true WHERE name = t.name;
  END LOOP;
END $$;

-- Looks up names in the index. A final * matches any text, since no name has a character after ~.
CREATE FUNCTION find_bucket_names(patterns text[]) RETURNS text[] LANGUAGE sql STABLE AS $$
  SELECT ARRAY(SELECT name FROM unnest(patterns) p, LATERAL (
    SELECT name FROM bucket WHERE name BETWEEN rtrim(p, '*') AND replace(p, '*', '~') OFFSET 0) b)
$$;

-- Adds up the buckets whose data takes space in the same way, under the first of their names. It
-- keeps internal buckets apart, and those of small objects, which are stored as copies.
CREATE FUNCTION bucket_totals(small_bytes bigint)
RETURNS TABLE (first_name text, members bigint, usage bigint[]) LANGUAGE sql STABLE AS $$
  SELECT min(name), count(*), ARRAY[sum(objects), sum(bytes), sum(part_bytes), sum(markers),
                                    sum(uploads), sum(parts), sum(extra_entries)]::bigint[]
    FROM bucket LEFT JOIN bucket_usage USING (bucket_id)
   GROUP BY k, m, strategy, settings ->> 'on_shortage', settings ->> 'layout_mode', name ^@ '.',
            bytes / nullif(objects, 0) <= small_bytes
$$;
