-- What a node needs to reach its origins and to be trusted by its clients after its configuration,
-- credential files and data directory are lost.

CREATE TABLE recorded_origin (
  origin_id  text COLLATE "C" PRIMARY KEY,
  node       text NOT NULL,
  definition jsonb NOT NULL,
  wrapped    text,
  version    bigint NOT NULL
);

CREATE TABLE recovered_origin (
  origin_id text COLLATE "C" PRIMARY KEY
);

CREATE TABLE tls_identity (
  one     boolean PRIMARY KEY DEFAULT true CHECK (one),
  wrapped text NOT NULL
);

SELECT declare_journaled_table('origin_secret');
SELECT declare_journaled_table('recorded_origin');
SELECT declare_journaled_table('tls_identity');
SELECT declare_journaled_table('origin_safe_mode', '{last_sample}');
