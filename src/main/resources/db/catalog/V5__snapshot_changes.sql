-- Lets a journal snapshot read one state for hours without holding back vacuum. See SnapshotCursor.

-- A crash of the database ends the snapshot, so these rows need not survive one.
CREATE UNLOGGED TABLE snapshot_change (
  source   oid NOT NULL,
  address  tid NOT NULL,
  number   bigint GENERATED ALWAYS AS IDENTITY,
  writer   xid8 NOT NULL DEFAULT pg_current_xact_id(),
  row_json text,
  PRIMARY KEY (source, address, number)
);

CREATE FUNCTION record_snapshot_change() RETURNS trigger
LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
  IF TG_OP <> 'INSERT' THEN
    INSERT INTO snapshot_change (source, address, row_json)
    VALUES (TG_RELID, OLD.ctid, row_to_json(OLD));
  END IF;
  IF TG_OP <> 'DELETE' THEN
    INSERT INTO snapshot_change (source, address) VALUES (TG_RELID, NEW.ctid);
  END IF;
  RETURN NULL;
END $$;

-- A snapshot holds this lock exclusively. Taking it waits for the transactions that have recorded
-- nothing, and no writer ever waits for it.
DO $$
DECLARE
  name text;
BEGIN
  FOREACH name IN ARRAY '{bucket, bucket_document, origin, version, object, segment, location,
      upload, part, origin_outage, write_session, refused_write, garbage_shard, origin_safe_mode,
      journaled_row, tree_write_intent, tree_object, gc_stats}'::text[] LOOP
    EXECUTE format(
      'CREATE TRIGGER record_for_snapshot AFTER INSERT OR UPDATE OR DELETE ON %s FOR EACH ROW
         WHEN (NOT pg_try_advisory_xact_lock_shared(715518, 0))
         EXECUTE FUNCTION record_snapshot_change()', name);
  END LOOP;
END $$;

-- Leaves the rows to the next call if they are in use.
CREATE FUNCTION discard_snapshot_changes() RETURNS void
LANGUAGE plpgsql SET lock_timeout = '2s' AS $$
BEGIN
  IF pg_relation_size('snapshot_change') > 0 AND pg_try_advisory_xact_lock_shared(715518, 0) THEN
    TRUNCATE snapshot_change;
  END IF;
EXCEPTION WHEN lock_not_available THEN
  NULL;
END $$;
