package io.kintsugi.gateway.rest.support;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Maps resource versions to ETag and If-Match headers for optimistic concurrency control.
public final class VersionEtags {
  private static final Pattern TAG = Pattern.compile("(?:W/)?\"?(\\d{1,18})\"?");

  private VersionEtags() {}

  public static Map<String, String> etag(long version) {
    return Map.of("ETag", "\"" + version + "\"");
  }

  /// Returns the expected version, or null if the header is absent or `*`.
  public static @Nullable Long ifMatch(RestRequest httpRequest) throws KintsugiException {
    var header = httpRequest.header("If-Match");
    if (header == null || header.strip().equals("*")) {
      return null;
    }
    var tag = TAG.matcher(header.strip());
    if (tag.matches()) {
      return Long.parseLong(tag.group(1));
    }
    throw KintsugiException.of(
        FailureCode.PRECONDITION_FAILED,
        "If-Match must be a single ETag returned by this API, such as \"3\"");
  }

  public static boolean mustExist(RestRequest httpRequest) {
    return httpRequest.header("If-Match") != null;
  }
}
