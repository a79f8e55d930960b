-- This store's part in site replication. It has at most one row. See ADR 22.
CREATE TABLE site (
  singleton      integer PRIMARY KEY DEFAULT 1 CHECK (singleton = 1),
  id             text NOT NULL,
  -- none, primary, demoted, replica or promoting
  role           text NOT NULL,
  -- The replicated buckets; empty for all.
  buckets        text[] NOT NULL DEFAULT '{}',
  options        jsonb NOT NULL DEFAULT '{}',
  peer_id        text,
  -- The primary's invitation, encrypted.
  invitation     text,
  since          timestamptz NOT NULL DEFAULT now(),
  rejoin         boolean NOT NULL DEFAULT false,
  paused         boolean NOT NULL DEFAULT false,
  paused_buckets text[] NOT NULL DEFAULT '{}',
  -- On the primary: the time up to which its replica has reported to be complete.
  replica_complete timestamptz
);
SELECT declare_journaled_table('site', '{replica_complete}');

-- Replaced by every rebuild, so that a replica notices that changes may have been lost.
ALTER TABLE change_sequence ADD COLUMN lineage uuid NOT NULL DEFAULT gen_random_uuid();

-- The last trimmed change of each minute (ISO 8601, UTC), for 30 days. It shows that a replica's
-- cursor was once in this log. Not journaled, and empty in a store that has never replicated.
CREATE TABLE trimmed_change (
  minute text COLLATE "C" PRIMARY KEY,
  seq    bigint NOT NULL
);
CREATE FUNCTION utc_minute(t timestamptz) RETURNS text LANGUAGE sql STABLE AS $$
  SELECT to_char(t AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI')
$$;
