-- Finds an imported version by the id that it had at its source.
CREATE INDEX version_imported_id ON version ((attributes ->> 'import:id'), bucket_id, key)
  WHERE attributes ->> 'import:id' <> 'null';

CREATE TABLE import_task (
  id               text PRIMARY KEY,
  endpoint         text NOT NULL,
  region           text NOT NULL,
  path_style       boolean NOT NULL,
  ca_certificates  text,
  buckets          text[] NOT NULL,
  merges           boolean NOT NULL,
  bytes_per_second bigint NOT NULL,
  interval_millis  bigint NOT NULL,
  credentials      text,
  state            text NOT NULL,
  steps            text[] NOT NULL,
  pass             integer NOT NULL,
  error            text,
  created          timestamptz NOT NULL,
  progress         text
);

CREATE TABLE import_bucket (
  name           text PRIMARY KEY,
  import_id      text NOT NULL REFERENCES import_task ON DELETE CASCADE,
  bucket_created timestamptz,
  settings       jsonb NOT NULL
);

SELECT declare_journaled_table('import_task', '{progress}');
SELECT declare_journaled_table('import_bucket');
