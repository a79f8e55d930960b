package io.kintsugi.s3.protocol;

import io.kintsugi.core.Pure;
import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;

/// Validates bucket names and object keys according to the S3 naming rules.
@Pure
public final class S3NameValidator {
  static final int KEY_BYTES_MAX = 1024;
  private static final Pattern BUCKET = Pattern.compile("[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]");
  private static final Pattern ADDRESS = Pattern.compile("\\d+\\.\\d+\\.\\d+\\.\\d+");

  private S3NameValidator() {}

  static String bucket(String name) {
    if (!BUCKET.matcher(name).matches()
        || name.contains("..")
        || name.contains(".-")
        || name.contains("-.")
        || ADDRESS.matcher(name).matches()) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_BUCKET_NAME,
          S3ErrorCode.INVALID_BUCKET_NAME.sentence(),
          "BucketName",
          name);
    }
    return name;
  }

  public static String key(String key) {
    if (key.getBytes(StandardCharsets.UTF_8).length > KEY_BYTES_MAX) {
      throw S3GatewayException.of(
          S3ErrorCode.KEY_TOO_LONG,
          S3ErrorCode.KEY_TOO_LONG.sentence(),
          "MaxSizeAllowed",
          Integer.toString(KEY_BYTES_MAX));
    }
    return text(key);
  }

  /// PostgreSQL does not accept NUL characters in text.
  static String text(String text) {
    if (text.indexOf('\0') >= 0) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_ARGUMENT, "The character NUL is not allowed.");
    }
    return text;
  }
}
