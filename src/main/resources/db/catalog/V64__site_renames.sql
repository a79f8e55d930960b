-- For a waiting deletion, a keyed hash of the ETag that it removes. The feed finds the deletion by it
-- when that content gets another name.
ALTER TABLE site_backlog ADD content bigint;
CREATE INDEX site_backlog_content ON site_backlog (content) WHERE lane = 'deleted';

-- After a rebuild, a restore must still know what the replica could not copy.
SELECT declare_journaled_table('site_gap');
