package io.kintsugi.config;

import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The request styles that the S3 gateway accepts.
///
/// @param domain the base domain of virtual-hosted-style requests, or null for path style only
/// @param signatureV2 whether Signature Version 2 is accepted
public record S3ProtocolConfig(@Nullable String domain, boolean signatureV2) {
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
    boolean offInFile = table != null && Boolean.FALSE.equals(table.signatureV2());
    var signatureV2 =
        NodeOptions.resolveString(null, env, "S3_SIGNATURE_V2", null, offInFile ? "off" : "on");
    if (!signatureV2.equals("on") && !signatureV2.equals("off")) {
      throw new StartupException(
          "KINTSUGI_S3_SIGNATURE_V2 must be on or off, not '" + signatureV2 + "'");
    }
    return new S3ProtocolConfig(domain.isEmpty() ? null : domain, signatureV2.equals("on"));
  }
}
