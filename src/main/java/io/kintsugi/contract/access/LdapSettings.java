package io.kintsugi.contract.access;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The LDAP directory of a node, as its configuration passes it to the `access` verticle.
///
/// @param caCertificates the PEM certificates to trust instead of the system's, or null
/// @param serviceAccount null to search anonymously
/// @param userFilter has `%s` for the name that is typed
/// @param groupFilter has `%d` for the DN of a member, or `%s` for a person's name
/// @param groups local groups by the DN of a group, or by the `ldap:` id of a group or person
public record LdapSettings(
    String host,
    int port,
    Transport transport,
    @Nullable String caCertificates,
    @Nullable ServiceAccount serviceAccount,
    List<String> userBases,
    String userFilter,
    List<String> groupBases,
    String groupFilter,
    boolean nestedGroups,
    Map<String, String> groups,
    long checkIntervalMillis) {
  public enum Transport {
    LDAPS,
    START_TLS,
    PLAIN
  }

  public record ServiceAccount(String dn, String password) {
    @Override
    public String toString() {
      return "ServiceAccount[" + dn + "]";
    }
  }

  public LdapSettings {
    userBases = List.copyOf(userBases);
    groupBases = List.copyOf(groupBases);
    groups = Map.copyOf(groups);
  }

  public String url() {
    return "%s://%s:%d"
        .formatted(
            transport == Transport.LDAPS ? "ldaps" : "ldap",
            host.contains(":") ? "[" + host + "]" : host,
            port);
  }

  /// Returns the local groups that these keys of [#groups] give. Other keys give none.
  public List<String> localGroupsOf(List<String> keys) {
    return keys.stream().filter(groups::containsKey).map(groups::get).distinct().sorted().toList();
  }
}
