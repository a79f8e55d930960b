-- A version that a replica has kept is retained, but no purge selects it.

-- Whether the version has the attribute `import:kept`, which is journaled.
ALTER TABLE retained_version ADD kept boolean NOT NULL DEFAULT false;
CREATE INDEX retained_version_kept ON retained_version (deleted_seq, bucket_id) WHERE kept;
DROP INDEX retained_version_age;
CREATE INDEX retained_version_age ON retained_version (bucket_id, deleted_seq) WHERE NOT kept;

CREATE FUNCTION discard_kept_version() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  UPDATE retained_version SET kept = false WHERE version_id = NEW.version_id AND kept;
  RETURN NULL;
END $$;
CREATE TRIGGER discard_kept_version AFTER UPDATE OF attributes ON version FOR EACH ROW
  WHEN (NEW.retained AND NEW.attributes ->> 'import:kept' IS NULL)
  EXECUTE FUNCTION discard_kept_version();

-- As before, but through an index that includes the kept versions.
CREATE OR REPLACE FUNCTION drop_deleted_bucket(id integer, through_seq bigint) RETURNS void
LANGUAGE sql AS $$
  WITH dropped AS (
    DELETE FROM bucket WHERE bucket_id = id AND deleted_seq <= through_seq
       AND (SELECT min(r.deleted_at) FROM retained_version r WHERE r.bucket_id = id) IS NULL
    RETURNING bucket_id)
  DELETE FROM bucket_usage WHERE bucket_id = (SELECT bucket_id FROM dropped)
$$;
