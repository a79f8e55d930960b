package io.kintsugi.common.config;

import com.unboundid.ldap.sdk.DN;
import com.unboundid.ldap.sdk.LDAPException;
import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.LdapSettings;
import io.kintsugi.contract.access.LdapSettings.ServiceAccount;
import io.kintsugi.contract.access.LdapSettings.Transport;
import io.kintsugi.contract.access.Principal;
import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Resolves the `[ldap]` table and the `KINTSUGI_LDAP_` variables. Does not contact the directory.
public final class LdapConfigParser {
  record LdapTable(
      @Nullable String url,
      @Nullable Boolean startTls,
      @Nullable String caFile,
      @Nullable String bindDn,
      @Nullable String bindPasswordFile,
      @Nullable String userBase,
      @Nullable String userFilter,
      @Nullable String groupBase,
      @Nullable String groupFilter,
      @Nullable Boolean nestedGroups,
      @Nullable Map<String, String> groups,
      @Nullable String checkInterval) {}

  private static final String PREFIX = "KINTSUGI_LDAP_";
  private static final Pattern URL =
      Pattern.compile("(ldaps?)://(?:([\\w.-]+)|\\[([\\p{XDigit}:.]+)])(?::(\\d{1,5}))?/?");
  private static final String DEFAULT_USER_FILTER =
      "(&(objectClass=person)(|(uid=%s)(sAMAccountName=%s)))";
  private static final Duration MAX_CHECK_INTERVAL = Duration.ofMinutes(10);
  private static final int MAX_TABLE_ENTRIES = 1_000;

  private LdapConfigParser() {}

  /// Returns the settings that the variables alone give, or null if they name no directory.
  public static @Nullable LdapSettings resolve(Map<String, String> env) {
    return resolve(env, TomlConfig.orEmpty(null, LdapTable.class));
  }

  /// Returns null if no directory is configured.
  static @Nullable LdapSettings resolve(Map<String, String> env, LdapTable table) {
    var settings = new SettingResolver(env, PREFIX);
    var urlText = settings.text(null, "URL", table.url(), "").strip();
    var userBase = settings.text(null, "USER_BASE", table.userBase(), "");
    if (urlText.isEmpty()
        && userBase.isEmpty()
        && table.equals(TomlConfig.orEmpty(null, LdapTable.class))) {
      return null;
    }
    if (urlText.isEmpty() || split(userBase).isEmpty()) {
      throw invalid("needs url (KINTSUGI_LDAP_URL) and user_base (KINTSUGI_LDAP_USER_BASE)");
    }
    var url = URL.matcher(urlText);
    if (!url.matches()) {
      throw invalid("url must name one server and nothing else, such as ldaps://dc1.example.com");
    }
    boolean ldaps = url.group(1).equals("ldaps");
    int port = url.group(4) == null ? (ldaps ? 636 : 389) : Integer.parseInt(url.group(4));
    if (port < 1 || port > 65_535) {
      throw invalid("url must have a port from 1 to 65535");
    }
    boolean startTls = settings.isOn(null, "START_TLS", table.startTls(), true);
    return new LdapSettings(
        url.group(2) == null ? url.group(3) : url.group(2),
        port,
        ldaps ? Transport.LDAPS : startTls ? Transport.START_TLS : Transport.PLAIN,
        certificates(SuppliedSecrets.read(env, PREFIX + "CA", table.caFile())),
        serviceAccount(
            settings.text(null, "BIND_DN", table.bindDn(), "").strip(),
            SuppliedSecrets.read(env, PREFIX + "BIND_PASSWORD", table.bindPasswordFile())),
        bases("user_base", userBase),
        userFilter(settings.text(null, "USER_FILTER", table.userFilter(), DEFAULT_USER_FILTER)),
        bases("group_base", settings.text(null, "GROUP_BASE", table.groupBase(), userBase)),
        groupFilter(settings.text(null, "GROUP_FILTER", table.groupFilter(), "(member=%d)")),
        settings.isOn(null, "NESTED_GROUPS", table.nestedGroups(), true),
        groups(split(settings.text(null, "GROUPS", null, "")), table),
        checkInterval(settings.text(null, "CHECK_INTERVAL", table.checkInterval(), "1min"))
            .toMillis());
  }

  /// A DN contains commas, so lists are separated by semicolons.
  private static List<String> split(String list) {
    return Stream.of(list.split("(?<!\\\\);", -1))
        .map(String::strip)
        .filter(entry -> !entry.isEmpty())
        .toList();
  }

  private static @Nullable String certificates(@Nullable String pem) {
    try {
      if (pem == null
          || !CertificateFactory.getInstance("X.509")
              .generateCertificates(new ByteArrayInputStream(pem.getBytes(StandardCharsets.UTF_8)))
              .isEmpty()) {
        return pem;
      }
    } catch (CertificateException e) {
      throw new StartupException("[ldap] ca_file must hold only PEM certificates", e);
    }
    throw invalid("ca_file holds no PEM certificate");
  }

  /// A server takes a DN with an empty password for an anonymous client, and reports success.
  private static @Nullable ServiceAccount serviceAccount(String dn, @Nullable String password) {
    if (dn.isEmpty() && password == null) {
      return null;
    }
    if (dn.isEmpty() || password == null || password.isEmpty()) {
      throw invalid(
          "needs both bind_dn (KINTSUGI_LDAP_BIND_DN) and a password in bind_password_file"
              + " (KINTSUGI_LDAP_BIND_PASSWORD), or neither to search anonymously");
    }
    return new ServiceAccount(dn, password);
  }

  private static List<String> bases(String key, String list) {
    var bases = split(list);
    if (bases.isEmpty() || !bases.stream().allMatch(DN::isValidDN)) {
      throw invalid(
          key + " must be DNs such as ou=people,dc=example,dc=com, separated by semicolons");
    }
    return bases;
  }

  private static String userFilter(String text) {
    var filter = new LdapFilterTemplate(text.strip());
    if (!filter.usesName() || filter.usesDn() || text.contains("*%s") || text.contains("%s*")) {
      throw invalid("user_filter must compare an attribute with %s, as in (uid=%s), and lack %d");
    }
    return requireWellFormed("user_filter", filter);
  }

  private static String groupFilter(String text) {
    var filter = new LdapFilterTemplate(text.strip());
    if (!filter.usesName() && !filter.usesDn()) {
      throw invalid("group_filter must name the member, as in (member=%d) or (memberUid=%s)");
    }
    return requireWellFormed("group_filter", filter);
  }

  private static String requireWellFormed(String key, LdapFilterTemplate filter) {
    try {
      filter.fill("name", "cn=name");
      if (!filter.usesDn()) {
        filter.forAnyName();
      }
      return filter.text();
    } catch (LDAPException e) {
      throw new StartupException("[ldap] " + key + " is not a filter: " + e.getMessage(), e);
    }
  }

  private static Map<String, String> groups(List<String> pairs, LdapTable table) {
    var groups =
        OidcConfigParser.groupTable(
            pairs,
            table.groups(),
            "KINTSUGI_LDAP_GROUPS must be a list of DN=GROUP, separated by semicolons");
    if (groups.size() < pairs.size()) {
      throw invalid("groups has two entries for one key in KINTSUGI_LDAP_GROUPS");
    }
    if (groups.size() > MAX_TABLE_ENTRIES) {
      throw invalid("groups can have at most " + MAX_TABLE_ENTRIES + " entries");
    }
    var seen = new HashSet<String>();
    groups.forEach((key, group) -> {
      if (!seen.add(normalize(key))) {
        throw invalid("groups has two entries for " + key);
      }
      if (!AccessSyntax.isGroupOrPolicyName(group)) {
        throw invalid("groups maps " + key + " to a name that " + AccessSyntax.NAME_RULE);
      }
    });
    return groups;
  }

  private static String normalize(String key) {
    if (key.matches(Principal.LDAP_NAME_SYNTAX)) {
      return key;
    }
    try {
      var dn = new DN(key);
      if (!dn.isNullDN()) {
        return dn.toNormalizedString();
      }
    } catch (LDAPException _) {
      // Explained below.
    }
    throw invalid(
        "groups has the key \"%s\". Write the full DN of a group, or the ldap: id that 'kintsugi users ldap test NAME' shows"
            .formatted(key));
  }

  private static Duration checkInterval(String text) {
    var interval =
        Duration.ofMillis(
            SettingResolver.parse("[ldap] check_interval", text, DurationFormat::parseMillis));
    if (interval.toSeconds() < 1 || interval.compareTo(MAX_CHECK_INTERVAL) > 0) {
      throw invalid("check_interval must be from 1s to 10min");
    }
    return interval;
  }

  private static StartupException invalid(String problem) {
    return new StartupException("[ldap] " + problem);
  }
}
