package io.kintsugi.config;

import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The request styles that the S3 gateway accepts.
///
/// @param domain the base domain of virtual-hosted-style requests, or null for path style only
/// @param signatureV2 whether Signature Version 2 is accepted
/// @param behindTlsProxy whether a proxy terminates TLS, so that SSE-C is accepted over plain HTTP
public record S3ProtocolConfig(
    @Nullable String domain, boolean signatureV2, boolean behindTlsProxy) {
  private static final Pattern DOMAIN = Pattern.compile("([a-z0-9-]+\\.)*[a-z][a-z0-9-]*");

  static S3ProtocolConfig resolve(Map<String, String> env, TomlConfig.@Nullable S3 table) {
    var domain =
        NodeOptions.resolveString(null, env, "S3_DOMAIN", table == null ? null : table.domain(), "")
            .toLowerCase(Locale.ROOT);
    if (!domain.isEmpty() && !DOMAIN.matcher(domain).matches()) {
      throw new StartupException(
          "[s3] domain (KINTSUGI_S3_DOMAIN) must be a host name without a scheme, wildcard or"
              + " port, such as s3.example.com, not '%s'".formatted(domain));
    }
    boolean signatureV2 = table == null || !Boolean.FALSE.equals(table.signatureV2());
    boolean behindTlsProxy = table != null && Boolean.TRUE.equals(table.behindTlsProxy());
    return new S3ProtocolConfig(
        domain.isEmpty() ? null : domain,
        resolveSwitch(env, "S3_SIGNATURE_V2", signatureV2),
        resolveSwitch(env, "S3_BEHIND_TLS_PROXY", behindTlsProxy));
  }

  private static boolean resolveSwitch(Map<String, String> env, String name, boolean fallback) {
    var value = NodeOptions.resolveString(null, env, name, null, fallback ? "on" : "off");
    if (!value.equals("on") && !value.equals("off")) {
      throw new StartupException("KINTSUGI_" + name + " must be on or off, not '" + value + "'");
    }
    return value.equals("on");
  }
}
