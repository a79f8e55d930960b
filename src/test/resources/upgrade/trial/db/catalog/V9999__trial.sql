-- What a later release may do to the schema under running nodes. Only the upgrade scenarios use it.
UPDATE database_identity SET level = greatest(level, (SELECT min(level) + 1 FROM node));

ALTER TABLE bucket ADD trial_note text;
ALTER TABLE version ADD trial_count integer NOT NULL DEFAULT 7;
ALTER TABLE location ADD trial_flag boolean;

CREATE TABLE trial (id bigint PRIMARY KEY, note text);
