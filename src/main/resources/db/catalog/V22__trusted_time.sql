-- Trusted time, the data of running reads, and expiry rules that come from a backup.

-- The time by which data expires and locks end. It has one row from the first tick on.
CREATE TABLE trusted_clock (
  one          boolean PRIMARY KEY DEFAULT true CHECK (one),
  -- A new id tells the nodes that their readings of run_millis no longer apply.
  run_id       uuid NOT NULL DEFAULT gen_random_uuid(),
  -- How long at least one node has been running, by monotonic clocks.
  run_millis   bigint NOT NULL DEFAULT 0,
  -- The date at the last tick.
  shown        timestamptz NOT NULL,
  -- The trusted time at the last tick. It is never after the date.
  trusted      timestamptz NOT NULL,
  -- The date has not jumped since it showed this.
  steady_since timestamptz NOT NULL,
  -- How much more downtime is believed without a confirmation.
  allowance    interval NOT NULL DEFAULT '15 minutes',
  -- How far a date that went back has taken the trusted time with it, if nothing was written since.
  setback      interval NOT NULL DEFAULT '0',
  -- The last change at the last tick.
  seen_seq     bigint NOT NULL DEFAULT 0
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_analyze_threshold = 10000);
INSERT INTO trusted_clock (shown, trusted, steady_since)
SELECT latest, latest, latest FROM clock_mark, change_sequence WHERE written;

-- A recent state of trusted_clock, from which a rebuilt catalog continues.
CREATE TABLE clock_checkpoint (
  one       boolean PRIMARY KEY DEFAULT true CHECK (one),
  trusted   timestamptz NOT NULL,
  allowance interval NOT NULL
);
SELECT declare_journaled_table('clock_checkpoint');

-- Between two ticks the date is followed, but only as far as the next tick can be away.
CREATE VIEW trusted_time AS
SELECT least(now(), coalesce(trusted + gain, (SELECT p.trusted FROM clock_checkpoint p))) AS trusted,
       least(now(), shown + gain) AS steady,
       coalesce(steady_since, now()) AS steady_since
  FROM (SELECT) always LEFT JOIN trusted_clock ON true, LATERAL (
    SELECT CASE WHEN now() <= shown + interval '45 s'
                THEN extract(epoch FROM now() - shown) ELSE 0 END * interval '1 s' AS gain) g;

CREATE FUNCTION trusted_now() RETURNS timestamptz LANGUAGE sql STABLE AS $$
  SELECT trusted FROM trusted_time
$$;

-- Advances the run clock, and the trusted time with it. The caller claims that the run clock `id` has
-- reached `reached`. Only the highest claim counts, so any number of nodes may call this.
--
-- What the date has advanced beyond that is a step. It is believed if it fits into the allowance, which
-- refills in a week of running. A caller with a claim was running, so for it a step is no downtime.
--
-- A setback is made up for when the date returns. That ends once a bucket or object changes, because
-- it is unknown which of the two dates was right for that change.
CREATE FUNCTION tick_clock(id uuid, reached bigint) RETURNS trusted_clock LANGUAGE plpgsql AS $$
DECLARE
  noise CONSTANT double precision := 5;
  c trusted_clock;
  moment timestamptz;
  elapsed bigint := 0;
  allowed double precision;
  step double precision;
  last_seq bigint;
  measured timestamptz;
BEGIN
  -- A row that a damaged page has lost must not make the date trusted.
  INSERT INTO trusted_clock (shown, trusted, steady_since) SELECT trusted, trusted, trusted FROM trusted_time
  ON CONFLICT DO NOTHING;
  SELECT * INTO c FROM trusted_clock FOR UPDATE;
  moment := clock_timestamp();
  IF c.run_id = id THEN
    elapsed := greatest(reached - c.run_millis, 0);
  END IF;
  allowed := extract(epoch FROM c.allowance) + elapsed / 1000.0 * 900 / (7 * 86400);
  step := extract(epoch FROM moment - c.shown) - elapsed / 1000.0;
  IF step NOT BETWEEN -noise AND least(allowed, CASE WHEN c.run_id = id THEN noise ELSE 900 END) THEN
    IF abs(step) > noise THEN
      c.steady_since := moment;
    END IF;
    step := 0;
  END IF;
  allowed := allowed - step;
  -- A store that has never held an object has nothing to protect.
  SELECT seq, CASE WHEN written THEN c.trusted + (elapsed / 1000.0 + step) * interval '1 s' ELSE moment END
    INTO last_seq, measured FROM change_sequence;
  IF measured > moment + noise * interval '1 s' THEN
    c.setback := c.setback + extract(epoch FROM measured - moment) * interval '1 s';
    measured := moment;
  END IF;
  IF c.setback > '0' THEN
    -- The step from where the trusted time would be without the setback.
    step := extract(epoch FROM moment - (measured + c.setback));
    IF last_seq - c.seen_seq <> (SELECT count(*) FROM change WHERE seq > c.seen_seq AND seq <= last_seq
                                    AND kind !~ '^(bucket|object|delete|upload|part|version)-') THEN
      c.setback := '0';
    ELSIF step >= -noise THEN
      step := CASE WHEN step <= allowed THEN step ELSE 0 END;
      allowed := allowed - step;
      measured := measured + c.setback + step * interval '1 s';
      c.setback := '0';
    END IF;
  END IF;
  UPDATE trusted_clock
     SET run_millis = run_millis + elapsed, shown = moment, steady_since = c.steady_since,
         allowance = least(allowed, 900) * interval '1 s', trusted = least(moment, measured),
         setback = c.setback, seen_seq = coalesce(last_seq, 0)
  RETURNING * INTO c;
  IF EXISTS (SELECT FROM bucket WHERE deleted_seq IS NOT NULL)
      OR EXISTS (SELECT FROM bucket_usage WHERE retained_versions > 0) THEN
    PERFORM advance_run_clock((SELECT tick_id FROM run_clock ORDER BY run_millis DESC LIMIT 1), elapsed);
  END IF;
  RETURN c;
END $$;

-- Writes a checkpoint if the last one is older than `age`, or ahead because the date was set back.
CREATE FUNCTION checkpoint_clock(age interval) RETURNS void LANGUAGE sql AS $$
  INSERT INTO clock_checkpoint (trusted, allowance)
  SELECT trusted, allowance FROM trusted_clock c
   WHERE NOT EXISTS (SELECT FROM rebuild) AND NOT EXISTS (
     SELECT FROM clock_checkpoint p WHERE p.trusted BETWEEN c.trusted - age AND c.trusted + interval '1 minute')
  ON CONFLICT (one) DO UPDATE SET trusted = excluded.trusted, allowance = excluded.allowance
$$;

-- Continues from the journal's checkpoint at the end of a rebuild, as after a downtime since then. For
-- a journal without one, the newest write stands in.
CREATE FUNCTION restore_trusted_clock() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  saved CONSTANT jsonb := (SELECT body FROM journaled_row WHERE table_name = 'clock_checkpoint');
  known CONSTANT timestamptz :=
    coalesce((saved ->> 'trusted')::timestamptz, (SELECT max(created) FROM segment WHERE live), now());
BEGIN
  PERFORM tick_clock(NULL, NULL);
  UPDATE trusted_clock SET run_id = DEFAULT, shown = known, trusted = known, steady_since = known, setback = '0',
         allowance = coalesce((saved ->> 'allowance')::interval, '15 minutes');
  UPDATE clock_checkpoint SET trusted = known;
  PERFORM tick_clock(NULL, NULL);
END $$;

-- The data that long reads use. Its dead segments are not collected. Readers renew their rows.
CREATE TABLE read_hold (
  owner_id         uuid NOT NULL,
  holder           uuid NOT NULL,
  -- By trusted_clock.run_millis, so that no change of the date ends or prolongs a hold.
  until_run_millis bigint NOT NULL,
  PRIMARY KEY (owner_id, holder)
);

-- The ids of the expiry rules that a backup has brought back, until they are changed. What they remove
-- is retained.
ALTER TABLE policy ADD restored_rules text[] NOT NULL DEFAULT '{}';
