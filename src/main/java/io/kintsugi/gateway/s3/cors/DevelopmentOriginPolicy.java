package io.kintsugi.gateway.s3.cors;

import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.vertx.core.http.HttpServerResponse;
import java.util.regex.Pattern;

/// Limits what web pages can do while the gateway accepts the publicly known development secret.
///
/// A CORS rule then amounts to a grant, so it must not reach further than its author intended: only
/// pages that the developer named or runs, and only the objects of that one bucket.
final class DevelopmentOriginPolicy {
  private static final Pattern LOOPBACK_ORIGIN =
      Pattern.compile("https?://(([a-z0-9.-]+\\.)?localhost|127\\.0\\.0\\.1|\\[::1])(:[0-9]+)?");

  private DevelopmentOriginPolicy() {}

  /// A wildcard covers only pages on this machine. Any page can obtain the origin `null`.
  static boolean trusts(CorsRule rule, String origin) {
    return LOOPBACK_ORIGIN.matcher(origin).matches()
        || (rule.namesOrigin(origin) && !origin.equals("null"));
  }

  static void checkOperation(S3Operation operation) {
    boolean allowed =
        switch (operation) {
          case S3Operation.CopyObject copy -> copy.source().bucket().equals(copy.bucket());
          case S3Operation.UploadPartCopy copy -> copy.source().bucket().equals(copy.bucket());
          case S3Operation.HeadBucket _,
              S3Operation.GetBucketLocation _,
              S3Operation.ListObjectsV1 _,
              S3Operation.ListObjectsV2 _,
              S3Operation.ListObjectVersions _,
              S3Operation.ListUploads _,
              S3Operation.DeleteObjects _ ->
              true;
          default -> operation.key() != null;
        };
    if (!allowed) {
      throw denied("a page can reach only the objects of the bucket that has the CORS rule");
    }
  }

  /// Gives a stored document an opaque origin. Otherwise a page could upload HTML and open it, and
  /// its script would not count as cross-origin. Browsers do not display a sandboxed PDF.
  static void sandbox(HttpServerResponse response) {
    response.headersEndHandler(_ -> {
      if (!"application/pdf".equals(response.headers().get("Content-Type"))) {
        response.putHeader("Content-Security-Policy", "sandbox allow-scripts allow-downloads");
      }
    });
  }

  static S3GatewayException noMatchingRule() {
    return denied(
        "a cross-origin request needs a CORS rule, whose wildcards match only loopback origins");
  }

  private static S3GatewayException denied(String reason) {
    return S3GatewayException.accessDenied(
        "With the development credentials, " + reason + ". Set secret_file in [s3] to lift this.");
  }
}
