-- Neither table is journaled: after a rebuild, the counts start again and tags are learned anew.

CREATE TABLE origin_traffic (
  origin_id                   text NOT NULL,
  month                       text NOT NULL,
  requests                    bigint NOT NULL,
  downloaded_bytes            bigint NOT NULL,
  uploaded_bytes              bigint NOT NULL,
  background_requests         bigint NOT NULL,
  background_downloaded_bytes bigint NOT NULL,
  PRIMARY KEY (origin_id, month)
);

CREATE TABLE origin_tag (
  origin_id text NOT NULL,
  name      text COLLATE "C" NOT NULL,
  tag       text NOT NULL,
  recorded  timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (origin_id, name)
);
