package io.kintsugi.s3.protocol;

import io.kintsugi.core.Pure;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// A requested byte range: `first` to `last` inclusive (to the end if `last` is null), or the final
/// `suffixBytes`.
@Pure
public record ByteRange(@Nullable Long first, @Nullable Long last, @Nullable Long suffixBytes) {
  private static final Pattern SYNTAX = Pattern.compile("bytes=\\s*(\\d{0,18})-(\\d{0,18})\\s*");

  /// A range resolved against the object size.
  public record Slice(long offset, long lengthBytes) {}

  /// Parses a `Range` header. Returns null for malformed or multiple ranges, which RFC 9110 allows
  /// a server to ignore.
  public static @Nullable ByteRange parse(@Nullable String header) {
    var match = header == null ? null : SYNTAX.matcher(header);
    if (match == null || !match.matches()) {
      return null;
    }
    var from = match.group(1);
    var to = match.group(2);
    if (from.isEmpty()) {
      return to.isEmpty() ? null : new ByteRange(null, null, Long.valueOf(to));
    }
    long first = Long.parseLong(from);
    if (to.isEmpty()) {
      return new ByteRange(first, null, null);
    }
    long last = Long.parseLong(to);
    return last < first ? null : new ByteRange(first, last, null);
  }

  /// Parses `x-amz-copy-source-range`, which requires both bounds.
  public static ByteRange parseCopyRange(String header) {
    var range = parse(header);
    if (range == null || range.first() == null || range.last() == null) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_ARGUMENT,
          "The x-amz-copy-source-range value must be of the form bytes=first-last where first and"
              + " last are the zero-based offsets of the first and last bytes to copy.");
    }
    return range;
  }

  /// Rejects a range that extends beyond the object, because the copy would be truncated.
  public void requireWithin(long sizeBytes) {
    if (last != null && last >= sizeBytes) {
      throw unsatisfiable(sizeBytes);
    }
  }

  public Slice resolve(long sizeBytes) {
    if (suffixBytes != null) {
      long length = Math.min(suffixBytes, sizeBytes);
      if (length == 0) {
        throw unsatisfiable(sizeBytes);
      }
      return new Slice(sizeBytes - length, length);
    }
    long from = first == null ? 0 : first;
    if (from >= sizeBytes) {
      throw unsatisfiable(sizeBytes);
    }
    long end = last == null ? sizeBytes : Math.min(sizeBytes, last + 1);
    return new Slice(from, end - from);
  }

  private static S3GatewayException unsatisfiable(long sizeBytes) {
    return S3GatewayException.of(
        S3ErrorCode.INVALID_RANGE,
        S3ErrorCode.INVALID_RANGE.defaultMessage(),
        "ActualObjectSize",
        Long.toString(sizeBytes));
  }
}
