package io.kintsugi.common.config;

import io.kintsugi.contract.origin.OriginDefinition;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// Finds the `KINTSUGI_` variables that no command reads, which are usually misspelt. They cannot
/// stop a start, because the environment is shared with scripts and other releases.
public final class UnknownVariables {
  private static final String PREFIX = "KINTSUGI_";

  /// `InterfaceCompatibilityTest` checks that every variable that is looked up is here.
  private static final List<String> KNOWN =
      Stream.of(
              """
              ACCEPT_RISK ADMIN_LOGIN ADMIN_LOGIN_FILE ADMIN_TOKEN ADMIN_TOKEN_FILE ALLOW_PLAIN_HTTP
              BUCKETS CACHE_GB CA_FILE CLUSTER_ADDRESS CLUSTER_BUS_PORT CLUSTER_CERTS CLUSTER_KEY
              CLUSTER_KEY_FILE CONFIG DASHBOARD_URL DATA DISKS GC_GRACE GRPC_PORT HEAP HOME
              HTTP_LOOPBACK_ONLY
              HTTP_PORT LISTEN LOG_FORMAT LOG_LEVELS METADATA_CACHE_MB NODE NODE_OPTIONS NO_BUILD
              LDAP_BIND_DN LDAP_BIND_PASSWORD LDAP_BIND_PASSWORD_FILE LDAP_CA LDAP_CA_FILE
              LDAP_CHECK_INTERVAL LDAP_GROUPS LDAP_GROUP_BASE LDAP_GROUP_FILTER LDAP_NESTED_GROUPS
              LDAP_START_TLS LDAP_URL LDAP_USER_BASE LDAP_USER_FILTER
              OIDC_ALLOW_PLAIN_HTTP OIDC_AUDIENCES OIDC_CA_FILE OIDC_CLIENT_ID OIDC_CLIENT_SECRET
              OIDC_CLIENT_SECRET_FILE OIDC_GROUPS OIDC_GROUPS_CLAIM OIDC_ISSUER OIDC_NAME
              OIDC_NAME_CLAIM OIDC_SCOPES ORIGINS PARENT PEERS PEER_TIMEOUT POSTGRES POSTGRES_FILE
              PROFILE S3_ACCESS_KEY S3_ACCESS_KEY_FILE S3_BEHIND_TLS_PROXY S3_CORS_ORIGINS
              S3_DEFAULT_SOFT_DELETE S3_DOMAIN S3_MAX_LOCK_RETENTION S3_PORT S3_PUBLIC_ACLS S3_REGION
              S3_SECRET_KEY S3_SECRET_KEY_FILE S3_SIGNATURE_V2 S3_URL SHUTDOWN_DELAY
              SOURCE_ACCESS_KEY SOURCE_SECRET_KEY SOURCE_SESSION_TOKEN TLS TLS_CERT TLS_KEY TLS_NAMES
              TOKEN TOKEN_FILE TRUSTED_PROXIES URL VERTICLES ZONE\
              """
                  .split("\\s+", -1))
          .map(name -> PREFIX + name)
          .toList();

  /// Declared users, the credentials of origins, and what Kubernetes sets for a service.
  private static final Pattern FREELY_NAMED =
      Pattern.compile(PREFIX + "((USER|ORIGIN)_.*|(.*_)?(SERVICE_(HOST|PORT.*)|PORT_\\d+_.*))");

  private UnknownVariables() {}

  /// Returns a sentence for each such variable, without its value.
  ///
  /// @param origins may name variables for their credentials
  public static List<String> describe(Map<String, String> env, List<OriginDefinition> origins) {
    return env.entrySet().stream()
        .filter(entry -> !entry.getValue().isEmpty() && !entry.getValue().startsWith("tcp://"))
        .map(Map.Entry::getKey)
        .filter(name -> name.toUpperCase(Locale.ROOT).startsWith(PREFIX))
        .filter(name -> !KNOWN.contains(name) && !FREELY_NAMED.matcher(name).matches())
        .filter(name -> origins.stream().noneMatch(origin -> origin.settings().containsValue(name)))
        .sorted()
        .map(name -> "The variable " + name + " is unknown and has no effect. " + advise(name))
        .toList();
  }

  private static String advise(String name) {
    return KNOWN.stream()
        .filter(known -> known.replace("_", "").equalsIgnoreCase(name.replace("_", "")))
        .map(known -> "Did you mean " + known + "?")
        .findFirst()
        .orElse("Check its spelling in docs/reference/configuration.md.");
  }
}
