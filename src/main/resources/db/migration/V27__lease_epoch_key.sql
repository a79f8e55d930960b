-- Makes the epoch part of a key, so that FOR KEY SHARE blocks a takeover but not a renewal.
CREATE UNIQUE INDEX lease_epoch ON lease (name, epoch);

DELETE FROM lease WHERE name = 'collection';
