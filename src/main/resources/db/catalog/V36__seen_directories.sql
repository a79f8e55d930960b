-- A directory of a file server as it was last seen with entries. The times are the server's, in
-- ISO 8601, because timestamptz would round them.
CREATE TABLE file_directory (
  origin_id       text COLLATE "C" NOT NULL,
  -- Relative to the root.
  path            text COLLATE "C" NOT NULL,
  modified        text NOT NULL,
  -- A time of its parent that had certainly passed by then, if one is known.
  parent_modified text,
  PRIMARY KEY (origin_id, path)
);
SELECT declare_journaled_table('file_directory');
