package io.kintsugi.common.sigv4;

import static io.kintsugi.common.checksum.Digests.hmacSha256;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.core.Pure;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The steps of AWS Signature Version 4 for S3, shared by [SigV4Signer] and by the gateway, which
/// repeats them to verify a request.
@Pure
public final class SigV4 {
  public static final String ALGORITHM = "AWS4-HMAC-SHA256";
  public static final DateTimeFormatter TIMESTAMP_FORMAT =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'", Locale.ROOT);
  private static final HexFormat PERCENT = HexFormat.of().withUpperCase();

  private static final Pattern SPACES = Pattern.compile(" {2,}");

  private static final Pattern TIMESTAMP = Pattern.compile("[0-9]{8}T[0-9]{6}Z");

  private SigV4() {}

  /// Parses [#TIMESTAMP_FORMAT], several times faster than the formatter does.
  ///
  /// @throws DateTimeException if the text is not a time in that format
  public static Instant parseTimestamp(String text) {
    if (!TIMESTAMP.matcher(text).matches()) {
      throw new DateTimeException("Not a timestamp");
    }
    int date = Integer.parseInt(text, 0, 8, 10);
    int time = Integer.parseInt(text, 9, 15, 10);
    return LocalDate.of(date / 10_000, date / 100 % 100, date % 100)
        .atTime(time / 10_000, time / 100 % 100, time % 100)
        .toInstant(ZoneOffset.UTC);
  }

  /// Builds the canonical request that a signature covers.
  ///
  /// @param path already encoded
  /// @param query the result of [#canonicalQuery]
  /// @param headers returns the value for a lower-case name, or null if the header is absent
  public static String canonicalRequest(
      String method,
      String path,
      String query,
      List<String> signedHeaders,
      Function<String, @Nullable String> headers,
      String payloadHash) {
    var lines = new StringBuilder();
    for (var name : signedHeaders) {
      var value = headers.apply(name);
      lines.append(name).append(':');
      lines.append(value == null ? "" : collapseSpaces(value.strip())).append('\n');
    }
    return String.join(
        "\n", method, path, query, lines, String.join(";", signedHeaders), payloadHash);
  }

  private static String collapseSpaces(String text) {
    return text.contains("  ") ? SPACES.matcher(text).replaceAll(" ") : text;
  }

  /// Encodes the parameters and sorts them by name, then by value.
  public static String canonicalQuery(Stream<Map.Entry<String, String>> params) {
    return canonicalQuery(params, true);
  }

  /// Encodes the parameters and sorts them by name.
  ///
  /// @param sortValues false keeps the order of a repeated parameter's values
  public static String canonicalQuery(
      Stream<Map.Entry<String, String>> params, boolean sortValues) {
    var byName = Map.Entry.<String, String>comparingByKey();
    return params
        .map(param ->
            Map.entry(uriEncode(param.getKey(), false), uriEncode(param.getValue(), false)))
        .sorted(sortValues ? byName.thenComparing(Map.Entry::getValue) : byName)
        .map(param -> param.getKey() + "=" + param.getValue())
        .collect(Collectors.joining("&"));
  }

  public static String stringToSign(String timestamp, String scope, String canonicalRequest) {
    return String.join("\n", ALGORITHM, timestamp, scope, Digests.sha256Hex(canonicalRequest));
  }

  public static byte[] signingKey(String secretKey, String date, String region) {
    return signingKey(secretKey, date, region, "s3");
  }

  public static byte[] signingKey(String secretKey, String date, String region, String service) {
    var dateKey = hmacSha256(("AWS4" + secretKey).getBytes(UTF_8), date);
    return hmacSha256(hmacSha256(hmacSha256(dateKey, region), service), "aws4_request");
  }

  public static String sign(byte[] signingKey, String stringToSign) {
    return HexFormat.of().formatHex(hmacSha256(signingKey, stringToSign));
  }

  /// Percent-encodes everything except letters, digits, `-._~` and optionally `/`.
  public static String uriEncode(String text, boolean keepSlash) {
    var out = new StringBuilder(text.length() + 16);
    for (byte b : text.getBytes(UTF_8)) {
      char c = (char) (b & 0xff);
      boolean unreserved =
          (c >= 'a' && c <= 'z')
              || (c >= 'A' && c <= 'Z')
              || (c >= '0' && c <= '9')
              || "-._~".indexOf(c) >= 0;
      if (unreserved || (keepSlash && c == '/')) {
        out.append(c);
      } else {
        out.append('%').append(PERCENT.toHighHexDigit(b)).append(PERCENT.toLowHexDigit(b));
      }
    }
    return out.toString();
  }
}
