package io.kintsugi.gateway.s3.auth;

import io.kintsugi.core.Pure;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.S3RequestHead.Param;
import java.util.HashMap;
import java.util.regex.Pattern;

/// Hides credentials in a request before its canonical form is returned in an error.
///
/// A page chooses which headers count as signed, including those that it cannot read because the
/// browser or a proxy adds them. Only the headers of the S3 protocol are therefore shown.
@Pure
final class CanonicalRequestRedactor {
  private static final String HIDDEN = "REDACTED";
  private static final Pattern SHOWN_HEADER =
      Pattern.compile("host|date|range|expires|cache-control|(content|if|x-amz|amz-sdk)-.*");
  private static final Pattern SECRET_NAME =
      Pattern.compile(
          "(?i)(?<!continuation-)token|signature|secret|customer-key|authorization|mfa|link_key");

  private CanonicalRequestRedactor() {}

  static S3RequestHead redact(S3RequestHead head) {
    var headers = new HashMap<>(head.headers());
    headers.replaceAll(
        (name, value) -> SHOWN_HEADER.matcher(name).matches() && !isSecret(name) ? value : HIDDEN);
    var params =
        head.params().stream()
            .map(param -> isSecret(param.name()) ? new Param(param.name(), HIDDEN) : param)
            .toList();
    return new S3RequestHead(head.method(), head.path(), params, headers);
  }

  private static boolean isSecret(String name) {
    return SECRET_NAME.matcher(name).find();
  }
}
