package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.contract.model.bucket.BucketNames;
import io.kintsugi.core.Pure;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// Resolves virtual-hosted-style addresses, in which the host name is `<bucket>.<domain>`.
@Pure
public final class VirtualHosts {
  private VirtualHosts() {}

  /// Returns the bucket in the host name, or null for a path-style request. The name may contain
  /// dots and is not validated.
  ///
  /// @param domain in lower case, or null if only path style is enabled
  public static @Nullable String hostBucket(S3RequestHead head, @Nullable String domain) {
    var host = head.header("host");
    if (domain == null || host == null) {
      return null;
    }
    int colon = host.indexOf(':');
    var name = (colon < 0 ? host : host.substring(0, colon)).toLowerCase(Locale.ROOT);
    // A fully qualified name ends with a dot.
    var suffix = "." + domain + (name.endsWith(".") ? "." : "");
    return name.endsWith(suffix) ? name.substring(0, name.length() - suffix.length()) : null;
  }

  /// Returns the bucket that a request of either style addresses, or null if it names no valid one.
  public static @Nullable String targetBucket(S3RequestHead head, @Nullable String hostBucket) {
    var bucket = hostBucket != null ? hostBucket : head.path().split("/", 3)[1];
    return BucketNames.isValid(bucket) ? bucket : null;
  }
}
