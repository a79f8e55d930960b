-- When a change of its documents last granted a right or lifted a restriction. See WiderRules.
ALTER TABLE bucket ADD access_widened timestamptz;

-- Whether the restore brings data into a live bucket whose access has been widened since.
ALTER TABLE bucket_restore ADD exposes boolean NOT NULL DEFAULT false;
