package io.kintsugi.driver.s3.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.Pure;
import io.kintsugi.core.Secret;
import java.security.GeneralSecurityException;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/// Signs outgoing S3 requests with AWS Signature Version 4.
@Pure
public final class S3RequestSigner {
  private static final String ALGORITHM = "AWS4-HMAC-SHA256";
  private static final HexFormat HEX = HexFormat.of();
  private static final HexFormat PERCENT = HexFormat.of().withUpperCase();
  private static final DateTimeFormatter TIMESTAMP_FORMAT =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

  private final Secret accessKey;
  private final Secret secretKey;
  private final @Nullable Secret sessionToken;

  S3RequestSigner(Secret accessKey, Secret secretKey, @Nullable Secret sessionToken) {
    this.accessKey = accessKey;
    this.secretKey = secretKey;
    this.sessionToken = sessionToken;
  }

  /// Returns the given headers, which must include `host`, plus the signature headers.
  ///
  /// @param path the encoded path
  /// @param query the result of [#canonicalQuery]
  /// @param payloadHash the body's SHA-256 in hexadecimal, or `UNSIGNED-PAYLOAD`
  SortedMap<String, String> sign(
      String method,
      String path,
      String query,
      SortedMap<String, String> headers,
      String payloadHash,
      String region,
      Instant time) {
    var timestamp = TIMESTAMP_FORMAT.format(time);
    var signed = new TreeMap<>(headers);
    signed.put("x-amz-date", timestamp);
    signed.put("x-amz-content-sha256", payloadHash);
    if (sessionToken != null) {
      signed.put("x-amz-security-token", sessionToken.reveal());
    }
    var names = String.join(";", signed.keySet());
    var lines =
        signed.entrySet().stream()
            .map(header -> header.getKey() + ":" + collapseSpaces(header.getValue()) + "\n")
            .collect(Collectors.joining());
    var canonical = String.join("\n", method, path, query, lines, names, payloadHash);
    var date = timestamp.substring(0, 8);
    var scope = date + "/" + region + "/s3/aws4_request";
    var toSign =
        String.join(
            "\n",
            ALGORITHM,
            timestamp,
            scope,
            S3ClientRequest.sha256Hex(canonical.getBytes(UTF_8)));
    var signature = HEX.formatHex(hmac(signingKey(date, region), toSign));
    signed.put(
        "authorization",
        ALGORITHM
            + " Credential="
            + accessKey.reveal()
            + "/"
            + scope
            + ", SignedHeaders="
            + names
            + ", Signature="
            + signature);
    return signed;
  }

  private byte[] signingKey(String date, String region) {
    var key = ("AWS4" + secretKey.reveal()).getBytes(UTF_8);
    for (var part : new String[] {date, region, "s3", "aws4_request"}) {
      key = hmac(key, part);
    }
    return key;
  }

  private static byte[] hmac(byte[] key, String text) {
    try {
      var mac = Mac.getInstance("HmacSHA256");
      mac.init(new SecretKeySpec(key, "HmacSHA256"));
      return mac.doFinal(text.getBytes(UTF_8));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("HmacSHA256 is not available in this JDK", e);
    }
  }

  private static String collapseSpaces(String value) {
    return value.strip().replaceAll(" {2,}", " ");
  }

  /// Returns the query string in the form that is both sent and signed.
  static String canonicalQuery(Map<String, String> params) {
    return params.entrySet().stream()
        .map(param -> encode(param.getKey(), false) + "=" + encode(param.getValue(), false))
        .sorted()
        .collect(Collectors.joining("&"));
  }

  /// Percent-encodes everything except letters, digits, `-._~` and optionally `/`.
  public static String encode(String text, boolean keepSlash) {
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
