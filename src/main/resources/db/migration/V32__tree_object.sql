-- The ETag, content type and user metadata of files and directory markers in federated buckets.
CREATE TABLE tree_object (
  tree text COLLATE "C" NOT NULL REFERENCES tree (name) ON DELETE CASCADE,
  key  text COLLATE "C" NOT NULL,
  body jsonb NOT NULL,
  PRIMARY KEY (tree, key)
);
