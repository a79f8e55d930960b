-- Reveals steps of the database's clock.
CREATE TABLE clock_mark (
  one            boolean PRIMARY KEY DEFAULT true CHECK (one),
  latest         timestamptz NOT NULL,
  doubtful_until timestamptz NOT NULL DEFAULT '-infinity'
);

-- The clock may have been ahead before this table existed.
INSERT INTO clock_mark (latest)
SELECT greatest(now(), (SELECT max(opened) FROM write_session), (SELECT max(ended) FROM scan));
