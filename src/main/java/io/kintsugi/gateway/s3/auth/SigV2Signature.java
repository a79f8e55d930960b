package io.kintsugi.gateway.s3.auth;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.core.Pure;
import io.kintsugi.gateway.s3.protocol.HttpHeaderFormat;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3OperationParser;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Parses and verifies an AWS Signature Version 2 from the `Authorization` header or a presigned
/// URL.
///
/// @param head includes the headers that a presigned URL carried in its query
/// @param resource `/<bucket>/<key>`, encoded as in the request
/// @param time the expiry of a presigned URL, otherwise the signing time
@Pure
record SigV2Signature(
    S3RequestHead head,
    String resource,
    String accessKey,
    String signature,
    boolean presigned,
    Instant time) {
  private static final String SCHEME = "AWS ";

  /// Sub-resources that are newer than Version 2, and which most clients therefore do not sign.
  private static final Set<String> NEWER_SUB_RESOURCES =
      Set.of(
          "attributes",
          "encryption",
          "legal-hold",
          "ownershipControls",
          "policyStatus",
          "publicAccessBlock",
          "retention");

  static boolean isUsedBy(S3RequestHead head) {
    var authorization = head.header("authorization");
    return isPresigned(head) || (authorization != null && authorization.startsWith(SCHEME));
  }

  static boolean isPresigned(S3RequestHead head) {
    return head.hasParam("AWSAccessKeyId") || head.hasParam("Signature");
  }

  static SigV2Signature parse(S3RequestHead head, String rawPath, @Nullable String hostBucket) {
    var authorization = head.header("authorization");
    if (SigV4Signature.isPresigned(head) || (authorization != null && isPresigned(head))) {
      throw SigV4Signature.multipleMechanisms();
    }
    requireUnambiguous(head, rawPath);
    var resource = hostBucket == null ? rawPath : "/" + hostBucket + rawPath;
    return authorization == null
        ? fromQuery(head, resource, hostBucket)
        : fromHeader(head, resource, authorization.substring(SCHEME.length()));
  }

  /// The string to sign joins its parts without escaping them. The holder of a URL could otherwise
  /// keep its signature valid while moving the end of the bucket name into the key, or hiding a
  /// parameter such as `versionId` in another one.
  private static void requireUnambiguous(S3RequestHead head, String rawPath) {
    if (!rawPath.startsWith("/") || head.params().stream().anyMatch(SigV2Signature::hidesParam)) {
      throw S3GatewayException.invalidArgument(
          "The path or a parameter is ambiguous in Signature Version 2. Use Version 4.");
    }
  }

  private static boolean hidesParam(S3RequestHead.Param param) {
    return isSignedParam(param.name())
        && (param.name().contains("=")
            || Stream.of((param.name() + "=" + param.value()).split("&", -1))
                .skip(1)
                .anyMatch(pair -> isSignedParam(pair.split("=", 2)[0])));
  }

  private static SigV2Signature fromHeader(S3RequestHead head, String resource, String credential) {
    int colon = credential.lastIndexOf(':');
    if (colon < 1 || colon == credential.length() - 1) {
      throw S3GatewayException.invalidArgument(
          "AWS authorization header is invalid. Expected AwsAccessKeyId:signature.",
          "Authorization");
    }
    var date = head.headers().getOrDefault("x-amz-date", head.headers().getOrDefault("date", ""));
    // Like S3, ignore the day of the week.
    var signedAt =
        HttpHeaderFormat.parseDate(date.substring(date.indexOf(',') + 1).replace("UTC", "GMT"));
    if (signedAt == null || signedAt.isBefore(Instant.EPOCH)) {
      throw SigV4Signature.invalidDate();
    }
    return new SigV2Signature(
        head,
        resource,
        credential.substring(0, colon),
        credential.substring(colon + 1),
        false,
        signedAt);
  }

  private static SigV2Signature fromQuery(
      S3RequestHead head, String resource, @Nullable String hostBucket) {
    var accessKey = head.param("AWSAccessKeyId");
    var signature = head.param("Signature");
    var expires = head.param("Expires");
    if (accessKey == null || signature == null || expires == null) {
      throw S3GatewayException.accessDenied(
          "Query-string authentication requires the Signature, Expires and AWSAccessKeyId"
              + " parameters.");
    }
    // Base64 has no spaces, so these are plus signs that the client did not encode.
    var signedHead = withQueryHeaders(head);
    var expiry = parseExpires(expires);
    return new SigV2Signature(
        SigV2UrlScope.confine(signedHead, hostBucket),
        resource,
        accessKey,
        signature.replace(' ', '+'),
        true,
        expiry);
  }

  private static Instant parseExpires(String text) {
    try {
      return Instant.ofEpochSecond(Long.parseLong(text));
    } catch (NumberFormatException | DateTimeException e) {
      throw S3GatewayException.accessDenied("Invalid date (should be seconds since epoch).");
    }
  }

  private static S3RequestHead withQueryHeaders(S3RequestHead head) {
    var merged = new HashMap<>(head.headers());
    for (var param : head.params()) {
      var name = param.name().toLowerCase(Locale.ROOT);
      if (isSignedHeader(name)) {
        HttpHeaderFormat.validateHeader(name, param.value());
        merged.putIfAbsent(name, param.value());
      }
    }
    // The signature does not cover white space around these values.
    merged.replaceAll((name, value) -> name.startsWith("x-amz-") ? value.strip() : value);
    return new S3RequestHead(head.method(), head.path(), head.params(), merged);
  }

  static boolean isSignedHeader(String name) {
    return name.startsWith("x-amz-") || name.equals("content-type") || name.equals("content-md5");
  }

  /// Throws [S3GatewayException] unless the signature is valid at the given time.
  AuthenticatedRequest authenticate(S3Credentials credentials, Instant now) {
    if (presigned) {
      SigV4Signature.checkExpiry(time, now);
    } else {
      SigV4Signature.checkClockSkew(time, HttpHeaderFormat.formatDate(time), now);
    }
    var candidates = stringsToSign();
    if (candidates.stream()
        .noneMatch(text -> Digests.constantTimeEquals(credentials.signV2(text), signature))) {
      throw S3GatewayException.of(
          S3ErrorCode.SIGNATURE_DOES_NOT_MATCH, Map.of("AWSAccessKeyId", accessKey));
    }
    return new AuthenticatedRequest(
        credentials.principalAt(now),
        head,
        PayloadSigningMode.withoutSigV4(head),
        null,
        credentials);
  }

  /// Returns the strings that clients sign for this request.
  ///
  /// They differ in whether the resource of a bucket ends with a slash, and in the sub-resources
  /// that they include. A presigned URL must sign exactly what it requests. Otherwise the holder of
  /// an upload URL could append `?retention` to it.
  private List<String> stringsToSign() {
    if (presigned) {
      return List.of(canonicalHeaders() + resource + canonicalQuery(_ -> true));
    }
    var resources = new ArrayList<>(List.of(resource));
    int slash = resource.indexOf('/', 1);
    if (slash < 0 && resource.length() > 1) {
      resources.add(resource + "/");
    } else if (slash == resource.length() - 1) {
      resources.add(resource.substring(0, slash));
    }
    var headers = canonicalHeaders();
    var candidates = new ArrayList<String>();
    for (var path : resources) {
      candidates.add(headers + path + canonicalQuery(_ -> true));
      candidates.add(headers + path + canonicalQuery(name -> !NEWER_SUB_RESOURCES.contains(name)));
    }
    return candidates;
  }

  private String canonicalHeaders() {
    var headers = head.headers();
    var date = headers.containsKey("x-amz-date") ? "" : headers.getOrDefault("date", "");
    var text = new StringBuilder(head.method()).append('\n');
    text.append(headers.getOrDefault("content-md5", "")).append('\n');
    text.append(headers.getOrDefault("content-type", "")).append('\n');
    text.append(presigned ? Objects.toString(head.param("Expires")) : date).append('\n');
    new TreeMap<>(headers)
        .forEach((name, value) -> {
          if (name.startsWith("x-amz-")) {
            text.append(name).append(':').append(value.strip()).append('\n');
          }
        });
    return text.toString();
  }

  private String canonicalQuery(Predicate<String> included) {
    var query =
        head.params().stream()
            .filter(param -> isSignedParam(param.name()) && included.test(param.name()))
            .sorted(Comparator.comparing(S3RequestHead.Param::name))
            .map(param ->
                param.value().isEmpty() ? param.name() : param.name() + "=" + param.value())
            .collect(Collectors.joining("&"));
    return query.isEmpty() ? "" : "?" + query;
  }

  static boolean isSignedParam(String name) {
    return S3OperationParser.isSubResource(name)
        || name.equals("versionId")
        || name.startsWith("response-");
  }
}
