-- A PUT is acknowledged before it is journaled. If its node dies and the database is then restored
-- or fails over, only its shards tell of it. See LostCommitRepository.

-- Changes with every restart, failover and restore. Without one, no commit can have been lost.
CREATE FUNCTION server_identity() RETURNS text
LANGUAGE sql STABLE SET search_path FROM CURRENT AS $$
  SELECT concat_ws('/', extract(epoch FROM pg_postmaster_start_time()), oid,
                   pg_relation_filenode('write_session'))
    FROM pg_database WHERE datname = current_database()
$$;

-- The server with which each open session that writes objects last renewed its lease.
CREATE TABLE session_server (
  session_id   text COLLATE "C" PRIMARY KEY,
  server       text NOT NULL,
  -- The origins that may still hold its lost commits. NULL until they were first searched.
  held_origins text[]
);

-- A running process notices a rollback by itself, so a renewal ends the doubt.
CREATE VIEW doubted_session AS
  SELECT session_id, held_origins FROM session_server WHERE server <> (SELECT server_identity());

CREATE FUNCTION record_session_server() RETURNS trigger
LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
  IF TG_OP = 'DELETE' OR NEW.closed IS NOT NULL THEN
    DELETE FROM session_server WHERE session_id = OLD.session_id;
  ELSIF TG_OP = 'INSERT' OR NEW.lease_until > OLD.lease_until THEN
    INSERT INTO session_server SELECT NEW.session_id, server_identity()
     WHERE NOT EXISTS (SELECT FROM session_server
                        WHERE session_id = NEW.session_id AND server = server_identity())
    ON CONFLICT (session_id) DO UPDATE SET server = excluded.server;
  END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER record_server AFTER INSERT OR UPDATE ON write_session FOR EACH ROW
  WHEN (NEW.holder LIKE '%/object') EXECUTE FUNCTION record_session_server();
CREATE TRIGGER forget_server AFTER DELETE ON write_session FOR EACH ROW
  WHEN (OLD.closed IS NULL) EXECUTE FUNCTION record_session_server();

-- The keys that were deleted while a session was in doubt, whether they existed or not.
CREATE TABLE doubted_deletion (
  bucket_id integer NOT NULL,
  key       text COLLATE "C" NOT NULL,
  PRIMARY KEY (bucket_id, key)
);
