-- Bucket notifications. The class EventCollector explains how events reach the outbox.

CREATE TABLE notification_target (
  name        text COLLATE "C" PRIMARY KEY,
  -- The scheme, host and port of the URL.
  endpoint    text NOT NULL,
  has_token   boolean NOT NULL,
  -- The URL and the token, encrypted with the cluster key.
  secrets     text NOT NULL,
  enabled     boolean NOT NULL,
  max_backlog integer NOT NULL
);

CREATE TABLE notification_rule (
  bucket   text COLLATE "C" NOT NULL,
  position integer NOT NULL,
  target   text COLLATE "C" NOT NULL REFERENCES notification_target ON DELETE CASCADE,
  rule_id  text NOT NULL,
  kind     text NOT NULL,
  arn      text NOT NULL,
  events   text[] NOT NULL,
  prefix   text NOT NULL,
  suffix   text NOT NULL,
  PRIMARY KEY (bucket, position)
);

SELECT declare_journaled_table('notification_target');
SELECT declare_journaled_table('notification_rule');

-- The last change whose events are in the outbox. It has a row only while there are rules.
CREATE TABLE notification_cursor (
  one boolean PRIMARY KEY DEFAULT true CHECK (one),
  seq bigint NOT NULL
);

-- Undelivered events, in batches of consecutive ones.
CREATE TABLE notification_outbox (
  target    text COLLATE "C" NOT NULL REFERENCES notification_target ON DELETE CASCADE,
  -- Unlike a generated id, it keeps its meaning if a crash undoes the batch.
  last_seq  bigint NOT NULL,
  size      integer NOT NULL,
  events    text NOT NULL,
  queued_at timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (target, last_seq)
);

CREATE TABLE notification_status (
  target       text COLLATE "C" PRIMARY KEY REFERENCES notification_target ON DELETE CASCADE,
  pending      bigint NOT NULL DEFAULT 0,
  delivered    bigint NOT NULL DEFAULT 0,
  dropped      bigint NOT NULL DEFAULT 0,
  delivered_at timestamptz,
  dropped_at   timestamptz,
  drop_reason  text,
  error        text
);
