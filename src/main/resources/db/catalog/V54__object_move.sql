-- Tasks that rename or move objects within a bucket.

CREATE TABLE object_move (
  id             text PRIMARY KEY,
  -- Name and creation time identify the bucket, because a rebuild may change its id.
  bucket         text COLLATE "C" NOT NULL,
  bucket_created timestamptz NOT NULL,
  source         text NOT NULL,
  target         text NOT NULL,
  names          text[] NOT NULL,
  overwrite      boolean NOT NULL,
  user_name      text NOT NULL,
  credential_id  text NOT NULL,
  -- An encrypted reference to the credential, and what policy conditions see of its connection.
  delegation     text NOT NULL,
  connection     jsonb NOT NULL,
  -- Whether the bucket kept versions at the start.
  versioned      boolean NOT NULL,
  started        timestamptz NOT NULL,
  started_seq    bigint NOT NULL,
  state          text NOT NULL DEFAULT 'running',
  next_entry     integer NOT NULL DEFAULT 0,
  after_key      text,
  moved          bigint NOT NULL DEFAULT 0,
  left_counts    jsonb NOT NULL DEFAULT '{}',
  left_objects   jsonb NOT NULL DEFAULT '[]',
  error          text,
  finished       timestamptz
);
SELECT declare_journaled_table('object_move');
