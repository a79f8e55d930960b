package io.kintsugi.common.config;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.access.OidcSettings;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Resolves the `[oidc]` table and the `KINTSUGI_OIDC_` variables. Does not contact the provider.
final class OidcConfigParser {
  record OidcTable(
      @Nullable String issuer,
      @Nullable String clientId,
      @Nullable String clientSecretFile,
      @Nullable String name,
      @Nullable List<String> scopes,
      @Nullable List<String> audiences,
      @Nullable String nameClaim,
      @Nullable String groupsClaim,
      @Nullable Map<String, String> groups,
      @Nullable String caFile,
      @Nullable Boolean allowPlainHttp) {}

  private static final String DISCOVERY_PATH = "/.well-known/openid-configuration";

  private OidcConfigParser() {}

  /// Returns null if no provider is configured.
  static @Nullable OidcSettings resolve(Map<String, String> env, OidcTable table) {
    var settings = new SettingResolver(env, "KINTSUGI_OIDC_");
    var issuer = settings.text(null, "ISSUER", table.issuer(), "").replace(DISCOVERY_PATH, "");
    var clientId = settings.text(null, "CLIENT_ID", table.clientId(), "");
    if (issuer.isEmpty()
        && clientId.isEmpty()
        && table.equals(TomlConfig.orEmpty(null, OidcTable.class))) {
      return null;
    }
    if (issuer.isEmpty() || clientId.isEmpty()) {
      throw new StartupException(
          "[oidc] needs issuer (KINTSUGI_OIDC_ISSUER) and client_id (KINTSUGI_OIDC_CLIENT_ID)");
    }
    requireIssuer(issuer, settings.isOn(null, "ALLOW_PLAIN_HTTP", table.allowPlainHttp(), false));
    var scopes = new LinkedHashSet<>(List.of("openid"));
    scopes.addAll(words(settings.list(null, "SCOPES", table.scopes(), "profile,email")));
    var caFile = settings.text(null, "CA_FILE", table.caFile(), "");
    if (!caFile.isEmpty()
        && !SecretFile.read(ConfiguredPaths.parse(caFile)).contains("BEGIN CERTIFICATE")) {
      throw new StartupException("[oidc] ca_file holds no PEM certificate: " + caFile);
    }
    return new OidcSettings(
        issuer,
        clientId,
        SuppliedSecrets.read(env, "KINTSUGI_OIDC_CLIENT_SECRET", table.clientSecretFile()),
        settings.text(null, "NAME", table.name(), "single sign-on"),
        List.copyOf(scopes),
        words(settings.list(null, "AUDIENCES", table.audiences(), "")),
        settings.text(null, "NAME_CLAIM", table.nameClaim(), "sub"),
        settings.text(null, "GROUPS_CLAIM", table.groupsClaim(), "groups"),
        groupTable(
            settings.list(null, "GROUPS", null, ""),
            table.groups(),
            "KINTSUGI_OIDC_GROUPS must be a list of CLAIM_VALUE=GROUP, such as Storage Team=storage"),
        caFile.isEmpty() ? null : ConfiguredPaths.parse(caFile).toAbsolutePath().toString());
  }

  /// Returns the `KEY=GROUP` pairs of a variable, or else the table of the file.
  static Map<String, String> groupTable(
      List<String> pairs, @Nullable Map<String, String> fromFile, String syntaxError) {
    if (pairs.isEmpty()) {
      return requireNonNullElse(fromFile, Map.of());
    }
    var groups = new HashMap<String, String>();
    for (var pair : pairs) {
      int equals = pair.lastIndexOf('=');
      if (equals < 1) {
        throw new StartupException(syntaxError);
      }
      groups.put(pair.substring(0, equals).strip(), pair.substring(equals + 1).strip());
    }
    return groups;
  }

  private static void requireIssuer(String issuer, boolean allowsPlain) {
    if (!issuer.matches("https?://[\\w.:\\[\\]-]+(/[^?#{}\\s]*)?")) {
      throw new StartupException(
          "[oidc] issuer must be a URL without credentials or a query, such as"
              + " https://login.example.com/realms/main");
    }
    if (!allowsPlain && !OidcSettings.isSecureUrl(issuer)) {
      throw new StartupException(
          "[oidc] issuer must use https, because anyone who can alter its responses can sign in as"
              + " anybody. On a trusted network, set allow_plain_http = true"
              + " (KINTSUGI_OIDC_ALLOW_PLAIN_HTTP=on).");
    }
  }

  /// OAuth separates scopes by spaces, so those separate entries too.
  private static List<String> words(List<String> entries) {
    return entries.stream().flatMap(entry -> Stream.of(entry.split("\\s+"))).toList();
  }
}
