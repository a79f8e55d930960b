package io.kintsugi.rest.support;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Versions of things as entity tags.
public final class VersionEtags {
  private static final Pattern TAG = Pattern.compile("(?:W/)?\"?(\\d{1,18})\"?");

  private VersionEtags() {}

  public static Map<String, String> etag(long version) {
    return Map.of("ETag", "\"" + version + "\"");
  }

  /// The version the caller saw; null for any.
  public static @Nullable Long ifMatch(RestRequest asked) throws KintsugiException {
    var header = asked.header("If-Match");
    if (header == null || header.strip().equals("*")) {
      return null;
    }
    var tag = TAG.matcher(header.strip());
    if (tag.matches()) {
      return Long.parseLong(tag.group(1));
    }
    throw KintsugiException.of(
        FailureCode.PRECONDITION_FAILED,
        "If-Match must be one ETag as this API gave it, such as \"3\"");
  }

  /// True if the caller wants the thing to be there already.
  public static boolean mustExist(RestRequest asked) {
    return asked.header("If-Match") != null;
  }
}
