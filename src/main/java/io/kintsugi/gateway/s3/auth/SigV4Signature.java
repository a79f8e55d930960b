package io.kintsugi.gateway.s3.auth;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.gateway.s3.protocol.DeletePreconditions;
import io.kintsugi.gateway.s3.protocol.HttpHeaderFormat;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Region;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Parses and verifies an AWS Signature Version 4 from the `Authorization` header or a presigned
/// URL.
///
/// @param scope `<date>/<region>/s3/aws4_request`
/// @param timestamp the signing time as it appears in the string to sign
/// @param expiresSeconds the lifetime of a presigned URL, or 0 for header authentication
@Pure
public record SigV4Signature(
    String accessKey,
    String date,
    String region,
    String scope,
    String timestamp,
    Instant signedAt,
    List<String> signedHeaders,
    String signature,
    boolean presigned,
    long expiresSeconds) {

  static final String STS_SERVICE = "sts";
  static final Duration MAX_CLOCK_SKEW = Duration.ofMinutes(15);
  private static final int MAX_SIGNED_HEADERS = 512;
  private static final long MAX_EXPIRES_SECONDS = Duration.ofDays(7).toSeconds();

  /// The `x-amz-` headers that may be unsigned. The signature already covers the payload hash and
  /// the date, and the user agent has no effect.
  private static final Set<String> OPTIONALLY_SIGNED_HEADERS =
      Set.of("x-amz-content-sha256", "x-amz-user-agent", "x-amz-date");

  private static final Set<String> SIGNATURE_PARAMS =
      Set.of(
          "x-amz-algorithm",
          "x-amz-credential",
          "x-amz-date",
          "x-amz-expires",
          "x-amz-signedheaders",
          "x-amz-signature",
          "x-amz-content-sha256");

  /// Returns when the URL of an authenticated request was presigned, or null if it was not.
  static @Nullable Instant findTimeOfUrl(S3RequestHead head) {
    var timestamp = isPresigned(head) ? head.param("X-Amz-Date") : null;
    return timestamp == null ? null : parseTimestamp(timestamp, true);
  }

  public static SigV4Signature parse(S3RequestHead head) {
    var authorization = head.header("authorization");
    if (isPresigned(head)) {
      if (authorization != null) {
        throw multipleMechanisms();
      }
      return fromQuery(head);
    }
    if (authorization == null) {
      throw S3GatewayException.of(S3ErrorCode.ACCESS_DENIED);
    }
    return fromHeader(head, authorization, "s3");
  }

  /// Parses the signature of a call of the Security Token Service.
  static SigV4Signature parseSts(S3RequestHead head) {
    var authorization = head.header("authorization");
    if (authorization == null) {
      throw S3GatewayException.of(S3ErrorCode.MISSING_AUTHENTICATION_TOKEN);
    }
    return fromHeader(head, authorization, STS_SERVICE);
  }

  static boolean isPresigned(S3RequestHead head) {
    return head.hasParam("X-Amz-Signature")
        || head.hasParam("X-Amz-Algorithm")
        || head.hasParam("X-Amz-Credential");
  }

  static S3GatewayException multipleMechanisms() {
    return S3GatewayException.invalidArgument("Only one auth mechanism is allowed.");
  }

  private static SigV4Signature fromHeader(
      S3RequestHead head, String authorization, String service) {
    if (!authorization.startsWith(SigV4.ALGORITHM + " ")) {
      throw authorization.startsWith("AWS")
          ? unsupported()
          : S3GatewayException.invalidArgument("Unsupported Authorization Type.", "Authorization");
    }
    String credential = null;
    String signedHeaders = null;
    String signature = null;
    for (var field : authorization.substring(SigV4.ALGORITHM.length()).split(",", -1)) {
      var nameAndValue = field.strip().split("=", 2);
      if (nameAndValue.length == 2) {
        switch (nameAndValue[0]) {
          case "Credential" -> credential = nameAndValue[1];
          case "SignedHeaders" -> signedHeaders = nameAndValue[1];
          case "Signature" -> signature = nameAndValue[1];
          default -> throw malformed(false, "unknown field");
        }
      }
    }
    if (credential == null || signedHeaders == null || signature == null) {
      throw malformed(false, "Credential, SignedHeaders and Signature are required");
    }
    return fromFields(
        head, service, credential, signedHeaders, signature, timestampOf(head), false, 0);
  }

  static S3GatewayException unsupported() {
    return S3GatewayException.invalidRequest(
        "The authorization mechanism that you have provided is not supported. Please use "
            + SigV4.ALGORITHM
            + " (signature_version = s3v4).");
  }

  private static SigV4Signature fromQuery(S3RequestHead head) {
    var algorithm = head.param("X-Amz-Algorithm");
    if (algorithm == null || !algorithm.equals(SigV4.ALGORITHM)) {
      throw malformed(true, "X-Amz-Algorithm only supports " + SigV4.ALGORITHM);
    }
    var credential = head.param("X-Amz-Credential");
    var signedHeaders = head.param("X-Amz-SignedHeaders");
    var signature = head.param("X-Amz-Signature");
    var timestamp = head.param("X-Amz-Date");
    var expires = head.param("X-Amz-Expires");
    if (credential == null
        || signedHeaders == null
        || signature == null
        || timestamp == null
        || expires == null) {
      throw malformed(
          true,
          "X-Amz-Algorithm, X-Amz-Credential, X-Amz-Signature, X-Amz-Date, X-Amz-SignedHeaders and"
              + " X-Amz-Expires are required");
    }
    return fromFields(
        head, "s3", credential, signedHeaders, signature, timestamp, true, parseExpires(expires));
  }

  private static long parseExpires(String text) {
    try {
      long seconds = Long.parseLong(text);
      if (seconds >= 0 && seconds <= MAX_EXPIRES_SECONDS) {
        return seconds;
      }
      throw malformed(true, "X-Amz-Expires must be from 0 to " + MAX_EXPIRES_SECONDS + " seconds");
    } catch (NumberFormatException e) {
      throw malformed(true, "X-Amz-Expires must be a number");
    }
  }

  private static SigV4Signature fromFields(
      S3RequestHead head,
      String service,
      String credential,
      String signedHeaders,
      String signature,
      String timestamp,
      boolean presigned,
      long expiresSeconds) {
    var parts = credential.split("/", -1);
    int n = parts.length;
    if (n < 5 || !parts[n - 1].equals("aws4_request")) {
      throw malformed(
          presigned, "the credential must end in <date>/<region>/" + service + "/aws4_request");
    }
    if (!parts[n - 2].equals(service)) {
      throw malformed(presigned, "the service in the credential must be " + service);
    }
    if (parts[n - 3].length() > S3Region.MAX_LENGTH) {
      throw malformed(presigned, "the region in the credential is too long");
    }
    var names = new LinkedHashSet<String>();
    for (var name : signedHeaders.split(";", -1)) {
      // Each repetition would copy the header's value into the canonical request.
      if (!names.add(name.toLowerCase(Locale.ROOT)) || names.size() > MAX_SIGNED_HEADERS) {
        throw malformed(presigned, "SignedHeaders repeats a name or has too many");
      }
    }
    var parsed =
        new SigV4Signature(
            String.join("/", Arrays.asList(parts).subList(0, n - 4)),
            parts[n - 4],
            parts[n - 3],
            String.join("/", Arrays.asList(parts).subList(n - 4, n)),
            timestamp,
            parseTimestamp(timestamp, presigned),
            List.copyOf(names),
            signature,
            presigned,
            expiresSeconds);
    parsed.checkFields(head);
    return parsed;
  }

  private void checkFields(S3RequestHead head) {
    if (!timestamp.startsWith(date + "T")) {
      throw malformed(presigned, "the credential date does not match the request date");
    }
    if (!signedHeaders.contains("host")) {
      throw malformed(presigned, "the host header must be signed");
    }
    for (var name : head.headers().keySet()) {
      if ((name.startsWith("x-amz-") || name.equals(DeletePreconditions.FORCE_HEADER))
          && !OPTIONALLY_SIGNED_HEADERS.contains(name)
          && !signedHeaders.contains(name)) {
        throw notSigned(name);
      }
    }
  }

  static S3GatewayException notSigned(String header) {
    return S3GatewayException.of(
        S3ErrorCode.ACCESS_DENIED,
        "There were headers present in the request which were not signed.",
        "HeadersNotSigned",
        header);
  }

  private static S3GatewayException malformed(boolean presigned, String reason) {
    var code =
        presigned
            ? S3ErrorCode.AUTHORIZATION_QUERY_PARAMETERS
            : S3ErrorCode.AUTHORIZATION_HEADER_MALFORMED;
    return S3GatewayException.of(code, code.defaultMessage() + " Reason: " + reason + ".");
  }

  /// Rejects other regions, if one is expected. The error names the expected one so that clients
  /// can retry.
  void checkRegion(@Nullable String expectedRegion) {
    if (expectedRegion != null && !region.equals(expectedRegion)) {
      var code = malformed(presigned, "wrong region").code();
      var text = " The region '%s' is wrong; expecting '%s'.".formatted(region, expectedRegion);
      throw S3GatewayException.of(code, code.defaultMessage() + text, "Region", expectedRegion);
    }
  }

  void checkTime(Instant now) {
    if (presigned) {
      if (now.isBefore(signedAt.minus(MAX_CLOCK_SKEW))) {
        throw S3GatewayException.accessDenied("Request is not yet valid.");
      }
      checkExpiry(signedAt.plusSeconds(expiresSeconds), now);
    } else {
      checkClockSkew(signedAt, timestamp, now);
    }
  }

  static void checkExpiry(Instant expires, Instant now) {
    if (now.isAfter(expires)) {
      throw new S3GatewayException(
          S3ErrorCode.ACCESS_DENIED,
          "Request has expired.",
          Map.of("Expires", expires.toString(), "ServerTime", now.toString()));
    }
  }

  static void checkClockSkew(Instant signedAt, String timestamp, Instant now) {
    var skew = Duration.between(signedAt, now).abs();
    if (skew.compareTo(MAX_CLOCK_SKEW) > 0) {
      var amount = DurationFormat.format(skew.toSeconds() * 1000);
      var direction = signedAt.isBefore(now) ? " behind" : " ahead of";
      var reason = "The client's clock is " + amount + direction + " this node's.";
      throw S3GatewayException.of(
              S3ErrorCode.REQUEST_TIME_TOO_SKEWED,
              Map.of(
                  "RequestTime", timestamp,
                  "ServerTime", now.toString(),
                  "MaxAllowedSkewMilliseconds", Long.toString(MAX_CLOCK_SKEW.toMillis())))
          .because(KintsugiException.invalid(reason));
    }
  }

  /// MinIO's clients do not sort the values of a repeated parameter, such as `events`.
  void checkSignature(S3RequestHead head, String payload, byte[] signingKey) {
    if (!signs(canonicalRequest(head, payload), signingKey)
        && !signs(canonicalRequest(head, payload, /* sortValues= */ false), signingKey)
        && !signs(canonicalRequest(withOmittedHeaders(head), payload), signingKey)) {
      // Like S3, return the canonical request to help clients debug their signing.
      throw S3GatewayException.of(
          S3ErrorCode.SIGNATURE_DOES_NOT_MATCH,
          Map.of(
              "AWSAccessKeyId",
              accessKey,
              "CanonicalRequest",
              canonicalRequest(CanonicalRequestRedactor.redact(head), payload)));
    }
  }

  /// Adds the headers that a client may sign although they do not arrive: those of the transfer,
  /// which proxies remove, and those that a presigned URL has in its query. Each value is what the
  /// gateway acts on anyway, so a signed length never admits a body of another size.
  private S3RequestHead withOmittedHeaders(S3RequestHead head) {
    var headers = new LinkedHashMap<>((presigned ? withQueryHeaders(head) : head).headers());
    headers.putIfAbsent("expect", "100-continue");
    if (headers.putIfAbsent("transfer-encoding", "chunked") == null) {
      headers.putIfAbsent("content-length", "0");
    }
    return new S3RequestHead(head.method(), head.path(), head.params(), headers);
  }

  private boolean signs(String canonicalRequest, byte[] signingKey) {
    return Digests.constantTimeEquals(
        SigV4.sign(signingKey, stringToSign(canonicalRequest)), signature);
  }

  public String stringToSign(String canonicalRequest) {
    return SigV4.stringToSign(timestamp, scope, canonicalRequest);
  }

  public String canonicalRequest(S3RequestHead head, String payload) {
    return canonicalRequest(head, payload, /* sortValues= */ true);
  }

  private String canonicalRequest(S3RequestHead head, String payload, boolean sortValues) {
    var params =
        head.params().stream()
            .filter(param -> !param.name().equals("X-Amz-Signature"))
            .map(param -> Map.entry(param.name(), param.value()));
    var path = SigV4.uriEncode(head.path(), true);
    return SigV4.canonicalRequest(
        head.method(),
        path,
        head.params().isEmpty() ? "" : SigV4.canonicalQuery(params, sortValues),
        signedHeaders,
        head::header,
        payload);
  }

  private static String timestampOf(S3RequestHead head) {
    var timestamp = head.header("x-amz-date");
    if (timestamp != null) {
      return timestamp;
    }
    var date = HttpHeaderFormat.parseDate(head.header("date"));
    if (date == null) {
      throw invalidDate();
    }
    return SigV4.TIMESTAMP_FORMAT.format(date.atOffset(ZoneOffset.UTC));
  }

  private static Instant parseTimestamp(String timestamp, boolean presigned) {
    try {
      return SigV4.parseTimestamp(timestamp);
    } catch (DateTimeException e) {
      throw presigned
          ? malformed(true, "X-Amz-Date must look like 20260102T030405Z")
          : invalidDate();
    }
  }

  static S3GatewayException invalidDate() {
    return S3GatewayException.accessDenied(
        "AWS authentication requires a valid Date or x-amz-date header.");
  }

  /// The AWS SDK for JavaScript puts the checksum of an empty body into the URL of an upload whose
  /// content it does not know.
  private static boolean isPlaceholderChecksum(String name, String value) {
    return name.equals("x-amz-checksum-crc32") && value.equals("AAAAAA==");
  }

  /// Returns a copy that includes the headers from a presigned URL's query.
  static S3RequestHead withQueryHeaders(S3RequestHead head) {
    var merged = new LinkedHashMap<>(head.headers());
    for (var param : head.params()) {
      var name = param.name().toLowerCase(Locale.ROOT);
      if (name.startsWith("x-amz-")
          && !SIGNATURE_PARAMS.contains(name)
          && !isPlaceholderChecksum(name, param.value())) {
        merged.putIfAbsent(name, param.value());
      }
    }
    return new S3RequestHead(head.method(), head.path(), head.params(), merged);
  }
}
