package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.core.Pure;
import io.netty.handler.codec.DateFormatter;
import java.nio.charset.StandardCharsets;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.Date;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Formats and validates HTTP header values.
@Pure
public final class HttpHeaderFormat {

  private static final Pattern NAME = Pattern.compile("[\\w!#$%&'*+.^`|~-]+");

  private static final Pattern CONTROL_CHARACTER = Pattern.compile("[\\p{Cntrl}&&[^\\t]]");
  private static final char DELETE = 0x7f;

  private HttpHeaderFormat() {}

  public static String formatDate(Instant instant) {
    return DateFormatter.format(Date.from(instant));
  }

  /// Rejects an `x-amz-*` or `response-*` query parameter that would not be a valid header.
  static void validateHeaderParam(S3RequestHead.Param param) {
    var name = param.name().toLowerCase(Locale.ROOT);
    if (name.startsWith("x-amz-") || name.startsWith("response-")) {
      validateHeader(name, param.value());
    }
  }

  /// Rejects a name and value from a query or a form that would not be a valid header.
  public static void validateHeader(String name, String value) {
    if (!NAME.matcher(name).matches()) {
      throw S3GatewayException.invalidArgument("Invalid header name: " + name + ".");
    }
    validateValue(value);
  }

  static void validateValue(String value) {
    for (int i = 0; i < value.length(); i++) {
      char c = value.charAt(i);
      if ((c < ' ' && c != '\t') || c == DELETE) {
        throw S3GatewayException.invalidArgument("A header value has control characters in it.");
      }
    }
  }

  /// Encodes a value as UTF-8 with one char per byte, the form in which Netty writes headers.
  ///
  /// Never fails, because a stored value must not make its object unreadable. Control characters
  /// become spaces, and white space at either end, which HTTP/2 forbids, is removed.
  public static String encodeValue(String value) {
    for (int i = 0; i < value.length(); i++) {
      char c = value.charAt(i);
      if (c < ' ' || c >= DELETE) {
        var valid = CONTROL_CHARACTER.matcher(value).replaceAll(" ").trim();
        return new String(valid.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
      }
    }
    return value.trim();
  }

  /// Returns null if the date is missing or malformed.
  public static @Nullable Instant parseDate(@Nullable String text) {
    if (text == null) {
      return null;
    }
    try {
      return ZonedDateTime.parse(text.strip(), DateTimeFormatter.RFC_1123_DATE_TIME).toInstant();
    } catch (DateTimeException e) {
      return null;
    }
  }

  /// Returns null unless the text is an ISO 8601 time with an offset and a four-digit year.
  public static @Nullable Instant parseIsoTime(String text) {
    try {
      var time = OffsetDateTime.parse(text.strip()).withOffsetSameInstant(ZoneOffset.UTC);
      return time.getYear() < 0 || time.getYear() > 9999 ? null : time.toInstant();
    } catch (DateTimeException _) {
      return null;
    }
  }
}
