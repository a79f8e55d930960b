-- Memberships and attachments are arrays in the row of their user or group. A restore keeps
-- existing rows, and therefore cannot bring back one that was removed.

CREATE TABLE identity_policy (
  name     text COLLATE "C" PRIMARY KEY,
  document text NOT NULL
);

CREATE TABLE identity_group (
  name        text COLLATE "C" PRIMARY KEY,
  disabled    boolean NOT NULL,
  permissions text[] NOT NULL,
  policies    text[] NOT NULL
);

-- A user without a row is enabled and has no groups or policies.
CREATE TABLE identity_user (
  name     text COLLATE "C" PRIMARY KEY REFERENCES app_user ON DELETE CASCADE,
  disabled boolean NOT NULL,
  groups   text[] NOT NULL,
  policies text[] NOT NULL
);

-- The rows that were removed from the tables above, so that a restore does not add them again.
CREATE TABLE removed_identity (
  kind text NOT NULL CHECK (kind IN ('policy', 'group', 'user')),
  name text COLLATE "C" NOT NULL,
  PRIMARY KEY (kind, name)
);

-- The users that a declared set-up has named. It may create them again after a removal.
CREATE TABLE declared_user (
  name     text COLLATE "C" PRIMARY KEY,
  -- Those that the declaration has attached.
  policies text[] NOT NULL
);

-- A policy that narrows the rights of the credential.
ALTER TABLE credential ADD COLUMN policy text;
ALTER TABLE credential ADD COLUMN disabled boolean;

SELECT declare_journaled_table('access.identity_policy');
SELECT declare_journaled_table('access.identity_group');
SELECT declare_journaled_table('access.identity_user');
SELECT declare_journaled_table('access.removed_identity');
SELECT declare_journaled_table('access.declared_user');
