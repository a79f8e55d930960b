package io.kintsugi.tool.cli.training;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.common.sigv4.SigV4Signer;
import io.kintsugi.core.Secret;
import java.io.ByteArrayOutputStream;
import java.net.URI;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.zip.CRC32;

/// The S3 requests of a training run, in the forms that the common clients send.
final class S3Training {
  private static final String REGION = "us-east-1";
  private static final String UNSIGNED = "UNSIGNED-PAYLOAD";
  private static final String SSE = "x-amz-server-side-encryption";
  private static final int SMALL_BYTES = 4 << 10;
  private static final int MEDIUM_BYTES = 300 << 10;
  private static final int LARGE_BYTES = 9 << 20;
  private static final int CHUNK_BYTES = 64 << 10;
  private static final int ROUNDS = 100;

  private final TrainingClient client;
  private final URI endpoint;
  private final SigV4Signer signer =
      new SigV4Signer(secret("KINTSUGI_S3_ACCESS_KEY"), secret("KINTSUGI_S3_SECRET_KEY"), null);

  S3Training(TrainingClient client, URI endpoint) {
    this.client = client;
    this.endpoint = endpoint;
  }

  private static Secret secret(String variable) {
    return new Secret(requireNonNull(System.getenv(variable)));
  }

  void run() {
    var bucket = "/" + endpoint.getScheme();
    client.send("GET", endpoint.resolve("/minio/health/cluster"), Map.of(), new byte[0]);
    call("PUT " + bucket);
    for (var request : List.of("GET /", "HEAD " + bucket, "GET " + bucket + "?location=")) {
      call(request);
    }
    for (int sizeBytes : List.of(0, SMALL_BYTES, MEDIUM_BYTES, LARGE_BYTES)) {
      var body = new byte[sizeBytes];
      putInEachForm(bucket + "/object", body);
      putEncrypted(bucket + "/encrypted", body);
      putInParts(bucket + "/parts", body);
    }
    call("PUT " + bucket + "/copy", Map.of("x-amz-copy-source", bucket + "/object"));
    call("PUT /declared/small", Map.of(), new byte[SMALL_BYTES]);
    useObject("/tree", "folder/small", SMALL_BYTES);
    useObject("/tree", "folder/medium", MEDIUM_BYTES);
    // Concurrent requests are batched, which is other code.
    IntStream.range(0, 4).parallel().forEach(thread -> useSmallObjects(bucket, thread));
    call("GET " + bucket + "?versions=");
    call("GET " + bucket + "?uploads=");
    var deletion = new StringBuilder("<Delete>");
    for (var key : List.of("object", "encrypted", "parts", "copy")) {
      deletion.append("<Object><Key>").append(key).append("</Key></Object>");
    }
    callWithXml("POST " + bucket + "?delete=", deletion + "</Delete>");
    call("PUT /empty");
    call("DELETE /empty");
  }

  private void useSmallObjects(String bucket, int thread) {
    for (int round = 0; round < ROUNDS / 4; round++) {
      var key = "folder/" + thread + "-" + round;
      useObject(bucket, key, SMALL_BYTES);
    }
    var path = bucket + "/tagged-" + thread;
    call("PUT " + path, Map.of("if-none-match", "*", "x-amz-meta-a", "b"));
    callWithXml(
        "PUT " + path + "?tagging=",
        "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>");
    call("GET " + path + "?tagging=");
  }

  private void useObject(String bucket, String key, int sizeBytes) {
    var path = bucket + "/" + key;
    var body = new byte[sizeBytes];
    call("HEAD " + path + "-missing");
    call("PUT " + path, Map.of("x-amz-checksum-crc32", crc32(body)), body);
    call("HEAD " + path);
    call("GET " + path, Map.of("x-amz-checksum-mode", "ENABLED"));
    call("GET " + path + "-missing");
    call("GET " + bucket + "?delimiter=%2F&encoding-type=url&list-type=2&prefix=folder%2F");
    call("GET " + bucket + "?max-keys=10");
    call("DELETE " + path);
  }

  private void putInEachForm(String path, byte[] body) {
    send("PUT " + path, Map.of("content-md5", md5(body)), UNSIGNED, body);
    putWithTrailer(path, body);
    putInSignedChunks(path, body);
    call("GET " + path);
    if (body.length > 0) {
      call("GET " + path, Map.of("range", "bytes=1000-" + body.length / 2));
    }
  }

  private void putEncrypted(String path, byte[] body) {
    call("PUT " + path, Map.of(SSE, "AES256"), body);
    call("GET " + path);
    if (endpoint.getScheme().equals("https")) {
      var key = new byte[32];
      var headers =
          Map.of(
              SSE + "-customer-algorithm", "AES256",
              SSE + "-customer-key", Base64.getEncoder().encodeToString(key),
              SSE + "-customer-key-md5", md5(key));
      call("PUT " + path, headers, body);
      call("GET " + path, headers);
    }
  }

  private void putInParts(String path, byte[] body) {
    var created = new String(call("POST " + path + "?uploads=").body(), UTF_8);
    var upload = "uploadId=" + created.replaceAll("(?s).*<UploadId>|</UploadId>.*", "");
    var parts = new StringBuilder("<CompleteMultipartUpload>");
    for (int part = 1; part <= (body.length == LARGE_BYTES ? 2 : 1); part++) {
      var response = call("PUT " + path + "?partNumber=" + part + "&" + upload, Map.of(), body);
      var etag = response.headers().firstValue("etag").orElseThrow();
      parts.append("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>".formatted(part, etag));
    }
    call("GET " + path + "?" + upload);
    callWithXml("POST " + path + "?" + upload, parts + "</CompleteMultipartUpload>");
    call("GET " + path);
  }

  /// As the AWS SDKs upload over TLS.
  private void putWithTrailer(String path, byte[] body) {
    var framed = new ByteArrayOutputStream();
    if (body.length > 0) {
      writeChunk(framed, "", body);
    }
    framed.writeBytes(("0\r\nx-amz-checksum-crc32:" + crc32(body) + "\r\n\r\n").getBytes(UTF_8));
    var headers = chunkedHeaders(body);
    headers.put("x-amz-trailer", "x-amz-checksum-crc32");
    send("PUT " + path, headers, "STREAMING-UNSIGNED-PAYLOAD-TRAILER", framed.toByteArray());
  }

  /// As MinIO's clients upload over plain HTTP.
  private void putInSignedChunks(String path, byte[] body) {
    var uri = endpoint.resolve(path);
    var headers = sign("PUT", uri, chunkedHeaders(body), "STREAMING-AWS4-HMAC-SHA256-PAYLOAD");
    var time = requireNonNull(headers.get("x-amz-date"));
    var date = time.substring(0, 8);
    var key = SigV4.signingKey(signer.secretKey().reveal(), date, REGION);
    var prefix =
        "AWS4-HMAC-SHA256-PAYLOAD\n%s\n%s/%s/s3/aws4_request".formatted(time, date, REGION);
    var signature = requireNonNull(headers.get("authorization")).replaceAll(".*Signature=", "");
    var framed = new ByteArrayOutputStream();
    int offset = 0;
    byte[] chunk;
    do {
      chunk = Arrays.copyOfRange(body, offset, Math.min(offset + CHUNK_BYTES, body.length));
      offset += chunk.length;
      signature =
          SigV4.sign(
              key, String.join("\n", prefix, signature, Digests.EMPTY_SHA256, sha256(chunk)));
      writeChunk(framed, ";chunk-signature=" + signature, chunk);
    } while (chunk.length > 0);
    client.send("PUT", uri, headers, framed.toByteArray());
  }

  private static Map<String, String> chunkedHeaders(byte[] body) {
    var length = Integer.toString(body.length);
    return new HashMap<>(
        Map.of("content-encoding", "aws-chunked", "x-amz-decoded-content-length", length));
  }

  private static void writeChunk(ByteArrayOutputStream out, String extension, byte[] chunk) {
    out.writeBytes((Integer.toHexString(chunk.length) + extension + "\r\n").getBytes(UTF_8));
    out.writeBytes(chunk);
    out.writeBytes("\r\n".getBytes(UTF_8));
  }

  private void callWithXml(String request, String xml) {
    var body = xml.getBytes(UTF_8);
    call(request, Map.of("content-md5", md5(body)), body);
  }

  private HttpResponse<byte[]> call(String request) {
    return call(request, Map.of());
  }

  private HttpResponse<byte[]> call(String request, Map<String, String> headers) {
    return call(request, headers, new byte[0]);
  }

  private HttpResponse<byte[]> call(String request, Map<String, String> headers, byte[] body) {
    return send(request, headers, sha256(body), body);
  }

  /// @param request a method and a path, whose query must be in canonical form
  private HttpResponse<byte[]> send(
      String request, Map<String, String> headers, String payloadHash, byte[] body) {
    var words = request.split(" ", 2);
    var uri = endpoint.resolve(words[1]);
    return client.send(words[0], uri, sign(words[0], uri, headers, payloadHash), body);
  }

  private Map<String, String> sign(
      String method, URI uri, Map<String, String> headers, String payloadHash) {
    var all = new HashMap<>(headers);
    all.put("host", uri.getRawAuthority());
    var query = uri.getRawQuery() == null ? "" : uri.getRawQuery();
    var signed =
        signer.sign(method, uri.getRawPath(), query, all, payloadHash, REGION, Instant.now());
    signed.remove("host"); // HttpClient sets this header itself.
    return signed;
  }

  private static String sha256(byte[] bytes) {
    return HexFormat.of().formatHex(Digests.newDigest("SHA-256").digest(bytes));
  }

  private static String md5(byte[] bytes) {
    return Base64.getEncoder().encodeToString(Digests.newDigest("MD5").digest(bytes));
  }

  private static String crc32(byte[] bytes) {
    var crc = new CRC32();
    crc.update(bytes);
    return Base64.getEncoder()
        .encodeToString(ByteBuffer.allocate(Integer.BYTES).putInt((int) crc.getValue()).array());
  }
}
