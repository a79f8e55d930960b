-- Configuration documents of buckets and trees, such as the policy and the CORS rules.
CREATE TABLE bucket_document (
  bucket  text COLLATE "C" NOT NULL,
  kind    text COLLATE "C" NOT NULL,
  content text NOT NULL,
  PRIMARY KEY (bucket, kind)
);

-- Names of deleted buckets whose documents other nodes may still have cached.
CREATE TABLE bucket_name_hold (
  bucket  text COLLATE "C" NOT NULL,
  expires timestamptz NOT NULL
);

-- Mutable attributes, such as tags and retention.
ALTER TABLE version ADD COLUMN attributes jsonb NOT NULL DEFAULT '{}';
ALTER TABLE upload ADD COLUMN attributes jsonb NOT NULL DEFAULT '{}';
