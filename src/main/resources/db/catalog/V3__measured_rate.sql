-- How fast scans and repairs have been. Both sums fade as new measurements are added.
CREATE TABLE measured_rate (
  activity    text NOT NULL,
  -- '*' for a rate of the whole pool.
  origin_id   text COLLATE "C" NOT NULL,
  work_bytes  double precision NOT NULL,
  seconds     double precision NOT NULL,
  measured_at timestamptz NOT NULL,
  PRIMARY KEY (activity, origin_id)
);
