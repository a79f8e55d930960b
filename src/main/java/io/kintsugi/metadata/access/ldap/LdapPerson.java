package io.kintsugi.metadata.access.ldap;

import java.util.List;

/// A person as the directory describes them at one moment.
///
/// @param id `ldap:` and the entry's UUID, which survives a rename and is never used again
/// @param name the present account name, or empty if the entry was not found
/// @param tableKeys the keys of the group table that apply; empty unless the person is active
public record LdapPerson(String id, String name, LdapAccountState state, List<String> tableKeys) {
  public LdapPerson {
    tableKeys = List.copyOf(tableKeys);
  }
}
