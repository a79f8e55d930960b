-- Whether a write or attempt id was issued before store format 5, when footers held the digests of
-- encrypted objects in the clear. Later ids have bit 43 of their counter set; see WriteId.
CREATE FUNCTION before_format_5(id uuid) RETURNS boolean LANGUAGE sql IMMUTABLE PARALLEL SAFE
AS $$ SELECT get_byte(uuid_send(id), 10) & 8 = 0 $$;

-- Tells a snapshot which rows of `object` belong to encrypted versions.
CREATE INDEX version_encrypted ON version (version_id)
 WHERE (headers ->> 'x-kintsugi-data-key') IS NOT NULL;

CREATE TABLE exposed_pack (
  origin_id text NOT NULL,
  name text NOT NULL,
  PRIMARY KEY (origin_id, name)
);
COMMENT ON TABLE exposed_pack IS
  'A pack to compact, because a heal or move had copied a record with clear digests into it, and that record is now garbage. Packs from before format 5 are known by their attempt ids instead.';

CREATE FUNCTION record_exposed_pack() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO exposed_pack
  SELECT new.origin_id, new.container
   WHERE NOT EXISTS (SELECT FROM segment s JOIN version v ON v.version_id = s.owner_id
                      WHERE s.write_id = new.write_id AND (v.headers ->> 'x-kintsugi-data-key') IS NULL)
  ON CONFLICT DO NOTHING;
  RETURN NULL;
END $$;

CREATE TRIGGER record_exposed_pack AFTER INSERT ON garbage_shard FOR EACH ROW
  WHEN (new.container IS NOT NULL AND before_format_5(new.write_id) AND NOT before_format_5(new.attempt_id))
  EXECUTE FUNCTION record_exposed_pack();
