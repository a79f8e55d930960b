package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.contract.model.bucket.BucketNames;
import io.kintsugi.core.Pure;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.regex.Pattern;

/// Validates bucket names and object keys according to the S3 naming rules.
@Pure
public final class S3NameValidator {
  static final int MAX_KEY_BYTES = 1024;

  private static final Pattern RESERVED_BUCKET =
      Pattern.compile("(xn--|sthree-).*|.*(-s3alias|--ol-s3|\\.mrap|--x-s3|--table-s3)");

  private S3NameValidator() {}

  /// Rejects the names that AWS reserves. SDKs send requests for some of them to other services.
  static void rejectReservedBucket(String name) {
    if (RESERVED_BUCKET.matcher(name).matches()) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_BUCKET_NAME,
          "The bucket name has a reserved prefix or suffix.",
          "BucketName",
          name);
    }
  }

  static String validateBucket(String name) {
    if (!BucketNames.isValid(name)) {
      throw S3GatewayException.of(S3ErrorCode.INVALID_BUCKET_NAME, Map.of("BucketName", name));
    }
    return name;
  }

  public static String validateKey(String key) {
    if (key.getBytes(StandardCharsets.UTF_8).length > MAX_KEY_BYTES) {
      throw S3GatewayException.of(
          S3ErrorCode.KEY_TOO_LONG, Map.of("MaxSizeAllowed", Integer.toString(MAX_KEY_BYTES)));
    }
    return rejectNul(key);
  }

  /// PostgreSQL does not accept NUL characters in text.
  static String rejectNul(String text) {
    if (text.indexOf('\0') >= 0) {
      throw S3GatewayException.invalidArgument("The character NUL is not allowed.");
    }
    return text;
  }
}
