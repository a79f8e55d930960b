-- What a replica must remember so that a rejoin or a reused name widens nobody's access.

ALTER TABLE site_bucket
  -- A rejoin has not compared all its keys yet. Unlike the backlog, this outlasts a rebuild.
  ADD uncompared boolean NOT NULL DEFAULT false,
  -- When the primary created it anew, if 1.0.0-rc.3 has then kept using the former bucket here.
  ADD reused_at timestamptz;

CREATE INDEX site_bucket_former ON site_bucket (name) WHERE former IS NOT NULL;

-- Until a rejoin has compared a bucket, every comparison of it follows the rules of the rejoin.
CREATE FUNCTION continue_rejoin() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF NEW.absence = 3
     OR EXISTS (SELECT FROM site_bucket WHERE name = NEW.bucket AND (rejoined OR uncompared)) THEN
    NEW.absence := 3;
    UPDATE site_bucket SET uncompared = true WHERE name = NEW.bucket AND NOT uncompared;
  END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER continue_rejoin BEFORE INSERT ON site_backlog FOR EACH ROW
  WHEN (NEW.lane = 'comparison') EXECUTE FUNCTION continue_rejoin();

UPDATE site_bucket SET uncompared = true
 WHERE name IN (SELECT bucket FROM site_backlog WHERE absence = 3);

-- Whether a version may be one of a former bucket of the same name. `created` is a time of the
-- primary. An import sets an earlier one, so the commit here counts too, with a margin for the clock.
CREATE FUNCTION is_of_former_bucket(id integer, written timestamptz, committed timestamptz)
RETURNS boolean LANGUAGE sql STABLE AS $$
  SELECT EXISTS (
    SELECT FROM bucket b JOIN site_bucket s ON s.name = coalesce(b.name, b.deleted_name)
     WHERE b.bucket_id = id AND b.created < s.reused_at AND written < s.reused_at
       AND coalesce(committed, written) < s.reused_at + interval '5 minutes')
$$;

-- A replica bucket that is older than its original has held another one. This includes the buckets
-- of a replica that has been promoted since. A former primary's bucket is older too, but is the same
-- if a comparison has left it an object of its own from that time.
UPDATE site_bucket s SET reused_at = timestamptz 'epoch' + s.identity * interval '1 microsecond'
  FROM bucket b
 WHERE coalesce(b.name, b.deleted_name) = s.name AND epoch_micros(b.created) < s.identity
   AND (EXISTS (SELECT FROM site_backlog WHERE bucket = s.name AND lane = 'comparison')
        OR NOT EXISTS (SELECT FROM object o JOIN version v USING (version_id)
                        WHERE o.bucket_id = b.bucket_id AND epoch_micros(v.created) < s.identity
                          AND v.attributes ->> 'import:source' IS DISTINCT FROM 'site'));
