-- Journaling for any table of any schema. The class JournaledTables explains the design.

CREATE TABLE journaled_table (
  -- As written in a query of the catalog: with its schema, unless it is a catalog table.
  name             text PRIMARY KEY,
  position         integer GENERATED ALWAYS AS IDENTITY,
  key_columns      text[] NOT NULL,
  volatile_columns text[] NOT NULL,
  -- False until the table has been reconciled with journaled_row. Its writes are not queued before.
  attached         boolean NOT NULL DEFAULT false
);

-- The rows as of the last change in the change log. A row of 'journaled_table' says that this
-- includes every row of the table that it names.
CREATE TABLE journaled_row (
  table_name text NOT NULL,
  key        jsonb NOT NULL,
  body       jsonb NOT NULL,
  PRIMARY KEY (table_name, key)
);

-- Committed writes that are not in the change log yet. The body of a deleted row is null.
CREATE TABLE pending_row_change (
  id         bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  table_name text NOT NULL,
  key        jsonb NOT NULL,
  body       jsonb
);

CREATE FUNCTION row_key(body jsonb, key_columns text[]) RETURNS jsonb
LANGUAGE sql IMMUTABLE AS $$
  SELECT jsonb_object_agg(c, body -> c) FROM unnest(key_columns) c
$$;

-- The time zone is fixed wherever rows become JSON, so that equal rows have equal JSON.
CREATE FUNCTION queue_row_change() RETURNS trigger
LANGUAGE plpgsql SET search_path FROM CURRENT SET timezone = 'UTC' AS $$
DECLARE
  t journaled_table;
  old_body jsonb := to_jsonb(OLD);
  new_body jsonb := to_jsonb(NEW);
BEGIN
  SELECT * INTO t FROM journaled_table WHERE name = TG_ARGV[0] AND attached;
  IF NOT FOUND OR old_body - t.volatile_columns = new_body - t.volatile_columns THEN
    RETURN NULL;
  END IF;
  IF TG_OP = 'TRUNCATE' THEN
    EXECUTE format('INSERT INTO pending_row_change (table_name, key)'
                   ' SELECT $1, row_key(to_jsonb(r), $2) FROM %s r', t.name)
      USING t.name, t.key_columns;
  END IF;
  IF TG_OP = 'DELETE'
      OR TG_OP = 'UPDATE' AND row_key(old_body, t.key_columns) <> row_key(new_body, t.key_columns)
  THEN
    INSERT INTO pending_row_change (table_name, key)
    VALUES (t.name, row_key(old_body, t.key_columns));
  END IF;
  IF new_body IS NOT NULL THEN
    INSERT INTO pending_row_change (table_name, key, body)
    VALUES (t.name, row_key(new_body, t.key_columns), new_body);
  END IF;
  RETURN NULL;
END $$;

CREATE FUNCTION declare_journaled_table(table_name text, volatile_columns text[] DEFAULT '{}')
RETURNS void LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
  INSERT INTO journaled_table (name, key_columns, volatile_columns)
  SELECT table_name, array_agg(a.attname::text), declare_journaled_table.volatile_columns
    FROM pg_index i JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = ANY (i.indkey)
   WHERE i.indrelid = table_name::regclass AND i.indisprimary;
  EXECUTE format('CREATE TRIGGER journal_write AFTER INSERT OR UPDATE OR DELETE ON %s'
                 ' FOR EACH ROW EXECUTE FUNCTION queue_row_change(%L)', table_name, table_name);
  EXECUTE format('CREATE TRIGGER journal_truncate BEFORE TRUNCATE ON %s'
                 ' EXECUTE FUNCTION queue_row_change(%L)', table_name, table_name);
END $$;

-- Inserts or updates one row. Columns that the JSON lacks get their defaults or keep their values.
CREATE FUNCTION restore_journaled_row(t journaled_table, body jsonb) RETURNS void
LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
  columns text;
  assignments text;
  unknown text;
BEGIN
  SELECT string_agg(quote_ident(c), ', '),
         string_agg(format('%I = excluded.%I', c, c), ', ')
           FILTER (WHERE c <> ALL (t.volatile_columns)),
         string_agg(c, ', ') FILTER (WHERE attname IS NULL)
    INTO columns, assignments, unknown
    FROM jsonb_object_keys(body) c
    LEFT JOIN pg_attribute ON attrelid = t.name::regclass AND attname = c AND NOT attisdropped;
  IF unknown IS NOT NULL THEN
    RAISE EXCEPTION 'Cannot restore table % from the journal: unknown columns %. %',
      t.name, unknown, 'Use the Kintsugi version that wrote it, or a newer one.';
  END IF;
  EXECUTE format('INSERT INTO %1$s (%2$s) SELECT %2$s FROM jsonb_populate_record(null::%1$s, $1)'
                 ' ON CONFLICT (%3$s) DO UPDATE SET %4$s', t.name, columns,
                 (SELECT string_agg(quote_ident(c), ', ') FROM unnest(t.key_columns) c), assignments)
    USING body;
EXCEPTION WHEN foreign_key_violation THEN
  -- The parent row was in a part of the journal whose loss the operator has accepted.
  NULL;
END $$;

-- Reconciles the tables that are not attached with journaled_row, parents first. The journal's rows
-- win. Other rows are deleted if the journal has the whole table, and queued for it otherwise.
CREATE FUNCTION attach_journaled_tables() RETURNS void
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
    PERFORM restore_journaled_row(t, body) FROM journaled_row WHERE table_name = t.name;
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
