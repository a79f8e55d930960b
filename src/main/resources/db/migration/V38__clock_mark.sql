CREATE TABLE clock_mark (
  single         boolean PRIMARY KEY DEFAULT true CHECK (single),
  latest         timestamptz NOT NULL,
  doubtful_until timestamptz NOT NULL DEFAULT '-infinity'
);

COMMENT ON TABLE clock_mark IS 'One row that reveals steps of the database''s clock';
COMMENT ON COLUMN clock_mark.latest IS 'The latest time that the clock has shown';
COMMENT ON COLUMN clock_mark.doubtful_until IS
  'After a jump forward, nothing expires before this time';

-- The clock may have been ahead before this table existed.
INSERT INTO clock_mark (latest)
SELECT greatest(now(), (SELECT max(opened) FROM write_session), (SELECT max(ended) FROM scan));
