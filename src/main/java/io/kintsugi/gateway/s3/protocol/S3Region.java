package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.core.Pure;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Decides which regions clients may name, and in which region they find the buckets.
///
/// Unless a region is configured, every bucket is in the region that the request was signed for. No
/// client then has a reason to switch regions or to report a mismatch.
///
/// @param configured the only region to accept, or null for any
@Pure
public record S3Region(@Nullable String configured) {
  public static final String DEFAULT = "us-east-1";

  /// Names are stored with buckets and cached with signing keys.
  public static final int MAX_LENGTH = 64;

  private static final Pattern CREDENTIAL_SCOPE =
      Pattern.compile("/[0-9]{8}/([\\w.-]{1,64})/s3/aws4_request");

  public boolean accepts(String name) {
    return configured == null ? name.length() <= MAX_LENGTH : configured.equals(name);
  }

  /// Returns the region that a request must be signed for, or null for any. Clients send
  /// ListBuckets and GetBucketLocation before they know the region, and `mc admin` names none.
  public @Nullable String requiredFor(S3RequestHead head, @Nullable String hostBucket) {
    boolean discovery =
        configured != null
            && head.method().equals("GET")
            && (head.hasParam("location") || (hostBucket == null && head.path().equals("/")));
    return discovery || (hostBucket == null && head.isMinioAdminCall()) ? null : configured;
  }

  /// Returns the region to name in the response to a request.
  public String reportedTo(S3RequestHead head) {
    if (configured != null) {
      return configured;
    }
    var credential =
        head.headers()
            .getOrDefault("authorization", Objects.toString(head.param("X-Amz-Credential"), ""));
    var scope = CREDENTIAL_SCOPE.matcher(credential);
    return scope.find() ? scope.group(1) : DEFAULT;
  }
}
