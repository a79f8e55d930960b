package io.kintsugi.metadata.access;

import com.fasterxml.jackson.databind.JsonNode;
import com.unboundid.ldap.sdk.DN;
import com.unboundid.ldap.sdk.LDAPException;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.LdapSettings;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.metadata.access.ldap.LdapClient;
import io.kintsugi.metadata.access.ldap.LdapClient.FoundEntry;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// The policies that MinIO attaches to the DNs of directory groups and people.
///
/// Each DN becomes a local group with those policies. Nobody is in that group until an
/// administrator adds it to `[ldap.groups]`, so a source cannot give a person rights by itself.
final class MinioLdapMappings {
  static final String GROUP_PREFIX = "ldap-";

  private static final int MAX_NAME_CHARS = 80;
  private static final int DIGEST_CHARS = 8;

  private final Map<String, JsonNode> groups;
  private final Map<String, JsonNode> byDn = new TreeMap<>();
  private final Map<String, Long> usesOfName;
  private final Map<String, String> personIds = new HashMap<>();
  private final Map<String, String> table = new HashMap<>();
  private final boolean nestedGroups;

  /// The settings are null if no directory is configured.
  MinioLdapMappings(MinioIamArchive archive, @Nullable LdapSettings settings) {
    groups = archive.mappingsOfExternalGroups();
    byDn.putAll(archive.mappingsOfExternalUsers());
    byDn.putAll(groups);
    byDn.keySet().removeIf(name -> !isDn(name));
    usesOfName =
        byDn.keySet().stream()
            .collect(Collectors.groupingBy(this::shortNameOf, Collectors.counting()));
    nestedGroups = settings == null || settings.nestedGroups();
    if (settings != null) {
      settings.groups().forEach((key, group) -> table.put(normalize(key), group));
    }
  }

  /// Asks the directory for the ids of the people. Without them, the report says how to get them.
  Future<?> findIdsIn(@Nullable LdapClient directory) {
    var people = byDn.keySet().stream().filter(dn -> !groups.containsKey(dn)).toList();
    if (directory == null || people.isEmpty()) {
      return Future.succeededFuture();
    }
    return directory
        .findByDns(people)
        .onSuccess(found ->
            personIds.putAll(
                found.stream().collect(Collectors.toMap(FoundEntry::dn, FoundEntry::id))))
        .otherwiseEmpty();
  }

  static boolean isDn(String name) {
    return name.contains(",") && DN.isValidDN(name);
  }

  Map<String, JsonNode> byDn() {
    return byDn;
  }

  /// Returns a name such as `ldap-finance` or `ldap-user-ann`.
  String groupNameOf(String dn) {
    var name = shortNameOf(dn);
    return usesOfName.getOrDefault(name, 0L) > 1
        ? name + "-" + Digests.sha256Hex(dn).substring(0, DIGEST_CHARS)
        : name;
  }

  private String shortNameOf(String dn) {
    var value = dn.substring(dn.indexOf('=') + 1).split("(?<!\\\\),", 2)[0];
    return (groups.containsKey(dn) ? GROUP_PREFIX : GROUP_PREFIX + "user-")
        + IamImportPlan.replaceInvalidCharacters(UntrustedText.truncate(value, MAX_NAME_CHARS))
            .replace('=', '-');
  }

  /// Returns whether the table gives this local group to anybody.
  boolean isGiven(String group) {
    return table.containsValue(group);
  }

  /// Returns the local group that the table gives for this DN, if any.
  @Nullable String mappedGroupOf(String dn) {
    return table.get(groups.containsKey(dn) ? normalize(dn) : personIds.getOrDefault(dn, ""));
  }

  /// Says what an administrator must add to the table.
  String adviseOn(String dn) {
    var key = groups.containsKey(dn) ? dn : personIds.get(dn);
    if (key == null) {
      return "The directory did not give this person's id. Once it is connected, test the settings with their name, and map the id to %s in [ldap.groups]."
          .formatted(groupNameOf(dn));
    }
    return "Its policies apply once [ldap.groups] (KINTSUGI_LDAP_GROUPS) has: \"%s\" = \"%s\"%s"
        .formatted(
            key.replace("\\", "\\\\").replace("\"", "\\\""),
            groupNameOf(dn),
            groups.containsKey(dn) && nestedGroups
                ? ". Unless nested_groups is false, members of nested groups get them too."
                : "");
  }

  private static String normalize(String key) {
    try {
      return DN.normalize(key);
    } catch (LDAPException _) {
      return key;
    }
  }
}
