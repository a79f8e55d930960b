package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.core.Pure;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Parses the S3 headers that specify a [ByteRange].
@Pure
public final class RangeHeader {
  private static final Pattern SYNTAX = Pattern.compile("bytes=\\s*(\\d*)-(\\d*)\\s*");

  private static final long MAX_OFFSET = 1L << 62;

  private RangeHeader() {}

  /// Parses a `Range` header. Malformed or multiple ranges select the entire object (RFC 9110).
  public static ByteRange parse(@Nullable String header) {
    var match = header == null ? null : SYNTAX.matcher(header);
    if (match == null || !match.matches()) {
      return ByteRange.ALL;
    }
    var from = match.group(1);
    var to = match.group(2);
    if (from.isEmpty()) {
      return to.isEmpty() ? ByteRange.ALL : new ByteRange(null, null, parseOffset(to));
    }
    long first = parseOffset(from);
    if (to.isEmpty()) {
      return new ByteRange(first, null, null);
    }
    long last = parseOffset(to);
    return last < first ? ByteRange.ALL : new ByteRange(first, last, null);
  }

  /// Clamps the value, because clients send numbers as large as 2^63 - 1 to mean "up to the end".
  private static long parseOffset(String digits) {
    try {
      return Math.min(Long.parseLong(digits), MAX_OFFSET);
    } catch (NumberFormatException _) {
      return MAX_OFFSET;
    }
  }

  /// Parses `x-amz-copy-source-range`, which requires both bounds.
  public static ByteRange parseCopyRange(S3RequestHead head) {
    var header = head.header("x-amz-copy-source-range");
    var range = parse(header);
    if (header != null && (range.first() == null || range.last() == null)) {
      throw S3GatewayException.invalidArgument(
          "The x-amz-copy-source-range value must be of the form bytes=first-last where first and"
              + " last are the zero-based offsets of the first and last bytes to copy.");
    }
    return range;
  }
}
