package io.kintsugi.bench;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntFunction;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import javax.net.ssl.SSLContext;

/// Minimal path-style S3 client for benchmarks, using SigV4 with unsigned payloads.
final class BenchS3Client {
  private static final String REGION = "us-east-1";
  private static final DateTimeFormatter TIMESTAMP_FORMAT =
      DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss'Z'").withZone(ZoneOffset.UTC);

  private final HttpClient http = httpClientBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final URI base;
  private final String accessKey;
  private final String secretKey;

  BenchS3Client(URI base, String accessKey, String secretKey) {
    this.base = base;
    this.accessKey = accessKey;
    this.secretKey = secretKey;
  }

  /// Its clients accept any certificate, because they only talk to the benchmark's own servers.
  static HttpClient.Builder httpClientBuilder() {
    try {
      var context = SSLContext.getInstance("TLS");
      context.init(null, InsecureTrustManagerFactory.INSTANCE.getTrustManagers(), null);
      return HttpClient.newBuilder().sslContext(context);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("Cannot set up TLS", e);
    }
  }

  BenchS3Client withHost(String host) {
    var other = URI.create(base.getScheme() + "://" + host + ":" + base.getPort());
    return new BenchS3Client(other, accessKey, secretKey);
  }

  BenchS3Client withKey(String otherAccessKey, String otherSecretKey) {
    return new BenchS3Client(base, otherAccessKey, otherSecretKey);
  }

  void put(String path, byte[] body) throws Exception {
    put(path, HttpRequest.BodyPublishers.ofByteArray(body));
  }

  void put(String path, HttpRequest.BodyPublisher body) throws Exception {
    var request = signed("PUT", path).PUT(body).build();
    var response = http.send(request, HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() != 200) {
      throw new IllegalStateException(
          "PUT " + path + ": " + response.statusCode() + response.body());
    }
  }

  /// Sets a bucket configuration, such as `encryption`.
  void configure(String path, String subResource, String document) throws Exception {
    send(signed("PUT", path, subResource + "=").PUT(HttpRequest.BodyPublishers.ofString(document)));
  }

  byte[] get(String path) throws Exception {
    var request = signed("GET", path).GET().build();
    var response = http.send(request, HttpResponse.BodyHandlers.ofByteArray());
    if (response.statusCode() != 200) {
      throw new IllegalStateException("GET " + path + ": " + response.statusCode());
    }
    return response.body();
  }

  boolean exists(String path) throws Exception {
    var request = signed("HEAD", path).HEAD().build();
    return http.send(request, HttpResponse.BodyHandlers.discarding()).statusCode() == 200;
  }

  /// Sends a request and returns the body of its response, which must have status 200.
  String call(String method, String path, String query, String body) throws Exception {
    var publisher = HttpRequest.BodyPublishers.ofString(body);
    return send(signed(method, path, query).method(method, publisher)).body();
  }

  void putPolicy(String bucket, String policy) throws Exception {
    var request =
        signed("PUT", "/" + bucket, "policy=").PUT(HttpRequest.BodyPublishers.ofString(policy));
    var response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() != 204) {
      throw new IllegalStateException(
          "Cannot set the policy of " + bucket + ": " + response.body());
    }
  }

  /// Uploads the parts of a multipart upload sequentially.
  void putParts(String path, int parts, IntFunction<HttpRequest.BodyPublisher> body)
      throws Exception {
    var upload = createUpload(path);
    var etags = new String[parts];
    for (int part = 1; part <= parts; part++) {
      var query = "partNumber=" + part + "&uploadId=" + upload;
      var response = send(signed("PUT", path, query).PUT(body.apply(part)));
      etags[part - 1] = response.headers().firstValue("etag").orElseThrow();
    }
    completeUpload(path, upload, etags);
  }

  /// Starts a multipart upload and returns its id.
  String createUpload(String path) throws Exception {
    return between(call("POST", path, "uploads=", ""), "<UploadId>", "</UploadId>");
  }

  void completeUpload(String path, String upload, String[] etags) throws Exception {
    var list = new StringBuilder("<CompleteMultipartUpload>");
    for (int part = 1; part <= etags.length; part++) {
      list.append("<Part><PartNumber>").append(part).append("</PartNumber><ETag>");
      list.append(etags[part - 1]).append("</ETag></Part>");
    }
    list.append("</CompleteMultipartUpload>");
    send(
        signed("POST", path, "uploadId=" + upload)
            .POST(HttpRequest.BodyPublishers.ofString(list.toString())));
  }

  private static String between(String text, String from, String to) {
    int begin = text.indexOf(from) + from.length();
    return text.substring(begin, text.indexOf(to, begin));
  }

  private HttpResponse<String> send(HttpRequest.Builder request) throws Exception {
    var response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() != 200) {
      throw new IllegalStateException(response.request() + ": " + response.body());
    }
    return response;
  }

  /// Returns the object's content as a stream.
  InputStream open(String path) throws Exception {
    var request = signed("GET", path).GET().build();
    var response = http.send(request, HttpResponse.BodyHandlers.ofInputStream());
    if (response.statusCode() != 200) {
      throw new IllegalStateException("GET " + path + ": " + response.statusCode());
    }
    return response.body();
  }

  /// @param path must not need escaping
  private HttpRequest.Builder signed(String method, String path) throws GeneralSecurityException {
    return signed(method, path, "");
  }

  /// @param query must be sorted by name and not need escaping
  private HttpRequest.Builder signed(String method, String path, String query)
      throws GeneralSecurityException {
    var request = HttpRequest.newBuilder(base.resolve(query.isEmpty() ? path : path + "?" + query));
    headers(method, path, query).forEach(request::header);
    return request;
  }

  URI base() {
    return base;
  }

  String accessKey() {
    return accessKey;
  }

  String secretKey() {
    return secretKey;
  }

  /// Opens a connection for use by one thread.
  S3Connection connect() throws IOException {
    return new S3Connection(this, base);
  }

  /// Returns the signed request line and headers of an HTTP/1.1 request.
  ///
  /// @param unsignedHeaders whole lines, such as `range: bytes=0-9`
  ByteBuffer head(
      String method, String path, String query, long bodyBytes, String... unsignedHeaders)
      throws GeneralSecurityException {
    var head = new StringBuilder(method + " " + path + (query.isEmpty() ? "" : "?" + query));
    head.append(" HTTP/1.1\r\nhost: ").append(base.getAuthority());
    headers(method, path, query)
        .forEach((name, value) -> head.append("\r\n" + name + ": " + value));
    for (var header : unsignedHeaders) {
      head.append("\r\n").append(header);
    }
    head.append("\r\ncontent-length: " + bodyBytes + "\r\n\r\n");
    return ByteBuffer.wrap(head.toString().getBytes(UTF_8));
  }

  /// Returns the signature headers for a request.
  Map<String, String> headers(String method, String path, String query)
      throws GeneralSecurityException {
    return headers(method, path, query, Map.of("x-amz-content-sha256", "UNSIGNED-PAYLOAD"));
  }

  /// Signs the given headers, and returns them with those of the signature.
  ///
  /// @param given has names in lower case, and includes `x-amz-content-sha256`
  Map<String, String> headers(String method, String path, String query, Map<String, String> given)
      throws GeneralSecurityException {
    var timestamp = TIMESTAMP_FORMAT.format(Instant.now());
    var day = timestamp.substring(0, 8);
    var headers = new TreeMap<>(given);
    headers.put("host", base.getAuthority());
    headers.put("x-amz-date", timestamp);
    var signedHeaders = String.join(";", headers.keySet());
    var lines = new StringBuilder();
    headers.forEach((name, value) -> lines.append(name + ":" + value + "\n"));
    var canonical =
        String.join(
            "\n", method, path, query, lines, signedHeaders, given.get("x-amz-content-sha256"));
    var scope = day + "/" + REGION + "/s3/aws4_request";
    var digest = MessageDigest.getInstance("SHA-256").digest(canonical.getBytes(UTF_8));
    var text =
        "AWS4-HMAC-SHA256\n%s\n%s\n%s"
            .formatted(timestamp, scope, HexFormat.of().formatHex(digest));
    var key = mac(("AWS4" + secretKey).getBytes(UTF_8), day);
    for (var step : new String[] {REGION, "s3", "aws4_request"}) {
      key = mac(key, step);
    }
    var signature = HexFormat.of().formatHex(mac(key, text));
    headers.remove("host");
    headers.put(
        "authorization",
        "AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s"
            .formatted(accessKey, scope, signedHeaders, signature));
    return headers;
  }

  private static byte[] mac(byte[] key, String text) throws GeneralSecurityException {
    var mac = Mac.getInstance("HmacSHA256");
    mac.init(new SecretKeySpec(key, "HmacSHA256"));
    return mac.doFinal(text.getBytes(UTF_8));
  }
}
