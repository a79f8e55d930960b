-- The ids of removed credentials, so that restoring an older backup cannot revive one.
CREATE TABLE revoked_credential (
  id      text COLLATE "C" PRIMARY KEY,
  revoked timestamptz NOT NULL DEFAULT now()
);
