package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.Pure;
import java.time.DateTimeException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Parses the conditions of DeleteObject and of each entry in DeleteObjects.
@Pure
public final class DeletePreconditions {
  /// MinIO's header that deletes all versions of a key and of the keys in the folder of that name.
  public static final String FORCE_HEADER = "x-minio-force-delete";

  private DeletePreconditions() {}

  public static boolean isForced(S3RequestHead head) {
    return "true".equalsIgnoreCase(head.header(FORCE_HEADER));
  }

  public static WritePrecondition parse(S3RequestHead head) {
    return parse(
        head.header("if-match"),
        head.header("x-amz-if-match-size"),
        head.header("x-amz-if-match-last-modified-time"));
  }

  /// Rejects a malformed value, because ignoring it could delete data that it was meant to protect.
  static WritePrecondition parse(
      @Nullable String etag, @Nullable String size, @Nullable String modified) {
    return new WritePrecondition(
        etag == null ? null : WritePrecondition.unquote(etag),
        null,
        size == null ? null : parseSize(size),
        modified == null ? null : parseTime("LastModifiedTime", modified));
  }

  private static Long parseSize(String text) {
    if (!text.strip().matches("\\d{1,18}")) {
      throw S3GatewayException.invalidArgument(
          "The size in a condition must be a number of bytes.", "Size", text);
    }
    return Long.valueOf(text.strip());
  }

  /// Accepts an HTTP date, which S3 specifies, or an ISO 8601 timestamp, as found in listings.
  public static Instant parseTime(String name, String text) {
    try {
      var date = HttpHeaderFormat.parseDate(text);
      return date == null ? Instant.parse(text.strip()) : date;
    } catch (DateTimeException _) {
      throw S3GatewayException.invalidArgument(
          "The time in a condition must be an HTTP date.", name, text);
    }
  }
}
