-- Lets an incremental scan find recent segments without reading the others.
CREATE INDEX segment_created ON segment (created, write_id) WHERE live;

-- Damage that scans and reads found. Unlike heal_damage, it outlives the repair.
CREATE TABLE origin_fault (
  origin_id text COLLATE "C" NOT NULL,
  -- the name of a partition or pack
  unit      text COLLATE "C" NOT NULL,
  faults    bigint NOT NULL,
  at        timestamptz NOT NULL,
  PRIMARY KEY (origin_id, unit)
);
