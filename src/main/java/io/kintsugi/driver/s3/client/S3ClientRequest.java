package io.kintsugi.driver.s3.client;

import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// One question to a server.
///
/// @param key of the object, not encoded; empty for the bucket
/// @param query not encoded
/// @param headers names in lower case
/// @param body what is sent at once; null if nothing is, or if it is sent piece by piece
/// @param payload what the signature says of the body
public record S3ClientRequest(
    HttpMethod method,
    String key,
    SortedMap<String, String> query,
    SortedMap<String, String> headers,
    @Nullable Buffer body,
    String payload) {
  static final String UNSIGNED = "UNSIGNED-PAYLOAD";
  private static final String NOTHING = sha256Hex(new byte[0]);

  public static S3ClientRequest of(HttpMethod method, String key) {
    return new S3ClientRequest(method, key, new TreeMap<>(), new TreeMap<>(), null, NOTHING);
  }

  public S3ClientRequest with(String param, String value) {
    var all = new TreeMap<>(query);
    all.put(param, value);
    return new S3ClientRequest(method, key, all, headers, body, payload);
  }

  public S3ClientRequest with(Map<String, String> params) {
    var all = new TreeMap<>(query);
    all.putAll(params);
    return new S3ClientRequest(method, key, all, headers, body, payload);
  }

  public S3ClientRequest header(String name, String value) {
    var all = new TreeMap<>(headers);
    all.put(name, value);
    return new S3ClientRequest(method, key, query, all, body, payload);
  }

  /// With a body that is part of the signature.
  public S3ClientRequest body(byte[] bytes) {
    return new S3ClientRequest(method, key, query, headers, Buffer.buffer(bytes), sha256Hex(bytes));
  }

  /// With a body of this length that follows piece by piece.
  public S3ClientRequest streamed(long lengthBytes) {
    return new S3ClientRequest(method, key, query, headers, null, UNSIGNED)
        .header("content-length", Long.toString(lengthBytes));
  }

  /// Whether it can be sent once more without doing anything twice.
  boolean isHarmless() {
    return method.equals(HttpMethod.GET)
        || method.equals(HttpMethod.HEAD)
        || method.equals(HttpMethod.DELETE);
  }

  public static byte[] digest(String algorithm, byte[] bytes) {
    return digest(algorithm).digest(bytes);
  }

  public static MessageDigest digest(String algorithm) {
    try {
      return MessageDigest.getInstance(algorithm);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has " + algorithm, e);
    }
  }

  static String sha256Hex(byte[] bytes) {
    return HexFormat.of().formatHex(digest("SHA-256", bytes));
  }
}
