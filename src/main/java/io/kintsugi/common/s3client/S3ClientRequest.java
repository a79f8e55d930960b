package io.kintsugi.common.s3client;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sigv4.SigV4;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// An immutable, unsigned S3 request.
///
/// @param key the unencoded object key; empty for bucket operations
/// @param query unencoded parameters
/// @param headers with lower-case names
/// @param body null if there is no body or it is streamed
/// @param payloadHash the value of `x-amz-content-sha256`
/// @param once whether an attempt that may have taken effect must be the last
public record S3ClientRequest(
    HttpMethod method,
    String key,
    SortedMap<String, String> query,
    SortedMap<String, String> headers,
    @Nullable Buffer body,
    String payloadHash,
    boolean once) {
  static final String UNSIGNED = "UNSIGNED-PAYLOAD";
  static final String PRESIGNED_AT = "X-Amz-Date";
  static final String ACCEPT_ENCODING = "accept-encoding";
  static final String AUTHORIZATION = "authorization";
  private static final String SIGNED_AT = "x-amz-date";

  public static S3ClientRequest of(HttpMethod method, String key) {
    return new S3ClientRequest(
        method, key, new TreeMap<>(), new TreeMap<>(), null, Digests.EMPTY_SHA256, false);
  }

  public static S3ClientRequest get(String key) {
    return of(HttpMethod.GET, key);
  }

  public static S3ClientRequest head(String key) {
    return of(HttpMethod.HEAD, key);
  }

  public static S3ClientRequest put(String key) {
    return of(HttpMethod.PUT, key);
  }

  public static S3ClientRequest delete(String key) {
    return of(HttpMethod.DELETE, key);
  }

  public static S3ClientRequest post(String key) {
    return of(HttpMethod.POST, key);
  }

  public static S3ClientRequest completeUpload(
      String key, String uploadId, List<String> etags, List<String> checksums) {
    return post(key)
        .withQuery("uploadId", uploadId)
        .withHeader("content-type", "application/xml")
        .withBody(S3ResponseParser.completeUploadXml(etags, checksums));
  }

  public S3ClientRequest withKeyPrefix(String prefix) {
    return new S3ClientRequest(method, prefix + key, query, headers, body, payloadHash, once);
  }

  public S3ClientRequest withQuery(String param, String value) {
    var copy = new TreeMap<>(query);
    copy.put(param, value);
    return new S3ClientRequest(method, key, copy, headers, body, payloadHash, once);
  }

  public S3ClientRequest withQuery(Map<String, String> params) {
    var copy = new TreeMap<>(query);
    copy.putAll(params);
    return new S3ClientRequest(method, key, copy, headers, body, payloadHash, once);
  }

  public S3ClientRequest withHeader(String name, String value) {
    var copy = new TreeMap<>(headers);
    copy.put(name, value);
    return new S3ClientRequest(method, key, query, copy, body, payloadHash, once);
  }

  public S3ClientRequest withHeaders(Map<String, String> added) {
    var copy = new TreeMap<>(headers);
    copy.putAll(added);
    return new S3ClientRequest(method, key, query, copy, body, payloadHash, once);
  }

  /// Asks for the stored bytes of an object that has `Content-Encoding: gzip`. Other requests must
  /// not do so, because Cloudflare would compress their responses.
  public S3ClientRequest acceptingGzip() {
    return withHeader(ACCEPT_ENCODING, "gzip");
  }

  /// Makes a request without a body presigned, so that the server refuses it once `validity` has
  /// passed since `start` by its own clock. Retries do not extend that.
  public S3ClientRequest withExpiry(Instant start, Duration validity) {
    return withQuery(PRESIGNED_AT, SigV4.TIMESTAMP_FORMAT.format(start.atOffset(ZoneOffset.UTC)))
        .withQuery("X-Amz-Expires", Long.toString(validity.toSeconds()));
  }

  /// Authenticates with a token instead of a signature.
  public S3ClientRequest withBearerToken(String token) {
    return withHeader(AUTHORIZATION, "Bearer " + token);
  }

  /// Fixes the time of the signature, which is otherwise that of each attempt.
  public S3ClientRequest signedAt(Instant time) {
    return withHeader(SIGNED_AT, SigV4.TIMESTAMP_FORMAT.format(time.atOffset(ZoneOffset.UTC)));
  }

  Instant signingTime(Instant now) {
    var fixed = headers.get(SIGNED_AT);
    return fixed == null
        ? now
        : LocalDateTime.parse(fixed, SigV4.TIMESTAMP_FORMAT).toInstant(ZoneOffset.UTC);
  }

  /// Attaches a body that is covered by the signature.
  public S3ClientRequest withBody(byte[] bytes) {
    return new S3ClientRequest(
        method, key, query, headers, Buffer.buffer(bytes), sha256Hex(bytes), once);
  }

  /// Declares an unsigned body that will be streamed.
  public S3ClientRequest withStreamedBody(long lengthBytes) {
    return new S3ClientRequest(method, key, query, headers, null, UNSIGNED, once)
        .withHeader("content-length", Long.toString(lengthBytes));
  }

  /// Leaves it to the caller to repeat the request after an error or a lost connection.
  public S3ClientRequest sentOnce() {
    return new S3ClientRequest(method, key, query, headers, body, payloadHash, true);
  }

  /// Returns whether the request may be sent again after an error response. A conditional write can
  /// then fail on the result of its first attempt; see [S3ClientResponse#repeated].
  boolean isRepeatable() {
    return !once
        && (!method.equals(HttpMethod.POST)
            || query.containsKey("uploads")
            || query.containsKey("uploadId"));
  }

  /// Returns whether the request can safely be sent again although no response has arrived.
  boolean isRetryable() {
    return method.equals(HttpMethod.GET)
        || method.equals(HttpMethod.HEAD)
        || method.equals(HttpMethod.DELETE);
  }

  public static byte[] digest(String algorithm, byte[] bytes) {
    return Digests.newDigest(algorithm).digest(bytes);
  }

  static String sha256Hex(byte[] bytes) {
    return HexFormat.of().formatHex(digest("SHA-256", bytes));
  }
}
