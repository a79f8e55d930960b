-- What the LDAP directory last said about the people who may have a session or key. See LdapUserRepository.
CREATE TABLE ldap_user (
  -- ldap: and the UUID of the entry.
  name       text COLLATE "C" PRIMARY KEY,
  state      text NOT NULL CHECK (state IN ('active', 'disabled', 'unconfirmed')),
  -- The keys of the configured group table that apply to the person.
  table_keys text[] NOT NULL,
  -- Later than the end of all that the last sign-in can give.
  expires    timestamptz NOT NULL
);
SELECT declare_journaled_table('access.ldap_user');
