package io.kintsugi.gateway.s3.auth;

import io.kintsugi.core.Pure;
import io.kintsugi.gateway.s3.protocol.ObjectHeaders;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3OperationParser;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import java.util.HashMap;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Limits a presigned URL of Signature Version 2 to what its signature covers.
///
/// Version 2 signs neither the options of a listing nor most headers, so the holder of a URL could
/// add, change or remove them. Ranges and conditions remain allowed, because they only narrow what
/// the URL does.
@Pure
final class SigV2UrlScope {
  private static final Set<String> NEUTRAL_PARAMS =
      Set.of("AWSAccessKeyId", "Expires", "Signature", "x-id");

  /// What HTTP clients send on their own as `Cache-Control`, to bypass caches.
  private static final Set<String> CACHE_BYPASSES = Set.of("no-cache", "max-age=0");

  private SigV2UrlScope() {}

  /// Returns the request as it may be served. Throws AccessDenied if it asks for something that the
  /// signature cannot cover.
  static S3RequestHead confine(S3RequestHead head, @Nullable String hostBucket) {
    int keyStart = hostBucket == null ? head.path().indexOf('/', 1) + 1 : 1;
    if (keyStart == 0 || keyStart == head.path().length()) {
      throw refused("a request that is not for an object");
    }
    // A plain download has no unsigned options, and browsers add parameters to bypass caches.
    if (!isPlainDownload(head)) {
      for (var param : head.params()) {
        if (!isCovered(param.name())) {
          throw refused("the parameter " + param.name());
        }
      }
    }
    return storesHeaders(head) ? withoutStoredHeaders(head) : head;
  }

  private static boolean isPlainDownload(S3RequestHead head) {
    return (head.method().equals("GET") || head.method().equals("HEAD")) && !hasSubResource(head);
  }

  private static boolean storesHeaders(S3RequestHead head) {
    return head.method().equals("PUT") ? !hasSubResource(head) : head.hasParam("uploads");
  }

  private static boolean hasSubResource(S3RequestHead head) {
    return head.params().stream().anyMatch(param -> S3OperationParser.isSubResource(param.name()));
  }

  private static boolean isCovered(String param) {
    return NEUTRAL_PARAMS.contains(param)
        || SigV2Signature.isSignedParam(param)
        || SigV2Signature.isSignedHeader(param.toLowerCase(Locale.ROOT));
  }

  private static S3RequestHead withoutStoredHeaders(S3RequestHead head) {
    var headers = new HashMap<>(head.headers());
    CACHE_BYPASSES.forEach(value -> headers.remove("cache-control", value));
    for (var name : ObjectHeaders.STORED_HEADERS) {
      if (!headers.getOrDefault(name, "").isEmpty()) {
        throw refused("the header " + name);
      }
    }
    return new S3RequestHead(head.method(), head.path(), head.params(), headers);
  }

  private static S3GatewayException refused(String what) {
    return S3GatewayException.accessDenied(
        "A presigned URL with Signature Version 2 cannot sign %s. Use Version 4; in boto3, set signature_version to s3v4."
            .formatted(what));
  }
}
