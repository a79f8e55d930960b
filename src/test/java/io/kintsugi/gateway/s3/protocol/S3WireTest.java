package io.kintsugi.gateway.s3.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.gateway.s3.RawS3Client;
import io.kintsugi.gateway.s3.S3FakeStorage;
import io.kintsugi.gateway.s3.S3GatewayFixture;
import io.kintsugi.gateway.s3.auth.ChunkSigner;
import java.io.IOException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;

/// Tests the S3 gateway over raw sockets with unusual, broken and hostile clients (F2, F6).
class S3WireTest {
  private static final String UNSIGNED = "UNSIGNED-PAYLOAD";
  private static final String TRAILER = "STREAMING-UNSIGNED-PAYLOAD-TRAILER";
  private static S3GatewayFixture gateway;
  private static S3Client s3;

  @BeforeAll
  static void start() {
    gateway = new S3GatewayFixture();
    s3 = gateway.client();
    s3.createBucket(b -> b.bucket("b-1"));
  }

  @AfterAll
  static void stop() {
    s3.close();
    gateway.close();
  }

  private static RawS3Client connect() throws IOException {
    return new RawS3Client(gateway.port);
  }

  private static boolean exists(String key) {
    return !s3.listObjectsV2(b -> b.bucket("b-1").prefix(key)).contents().isEmpty();
  }

  private static String get(String key) {
    return s3.getObjectAsBytes(b -> b.bucket("b-1").key(key)).asUtf8String();
  }

  private static String put(
      String key, String payload, Map<String, String> extraHeaders, String body)
      throws IOException {
    try (var client = connect()) {
      client.send(client.signedHead("PUT", "/b-1/" + key, payload, extraHeaders) + body);
      var response = client.receive();
      return response.status()
          + " "
          + response.body().replaceAll("(?s).*<Code>(.*)</Code>.*", "$1");
    }
  }

  @Test
  void acceptsChunkedTransferWithDecodedLength() throws IOException {
    var headers =
        Map.of(
            "Transfer-Encoding", "chunked",
            "x-amz-decoded-content-length", "9",
            "x-amz-trailer", "x-amz-checksum-crc32",
            "Content-Encoding", "aws-chunked");
    var inner = "9\r\n123456789\r\n0\r\nx-amz-checksum-crc32:y/Q5Jg==\r\n\r\n";
    var outer = Integer.toHexString(inner.length()) + "\r\n" + inner + "\r\n0\r\n\r\n";
    assertThat(put("js", TRAILER, headers, outer)).startsWith("200");
    assertThat(get("js")).isEqualTo("123456789");
  }

  @Test
  void rejectsBodyOfUnknownLength() throws IOException {
    assertThat(
            put("unknown", UNSIGNED, Map.of("Transfer-Encoding", "chunked"), "1\r\na\r\n0\r\n\r\n"))
        .isEqualTo("411 MissingContentLength");
    assertThat(put("unknown", UNSIGNED, Map.of(), "")).isEqualTo("411 MissingContentLength");
  }

  @Test
  void doesNotStoreMismatchedBody() throws IOException {
    var length = Map.of("Content-Length", "9");
    assertThat(put("bad", "0".repeat(64), length, "123456789"))
        .isEqualTo("400 XAmzContentSHA256Mismatch");
    assertThat(
            put(
                "bad",
                UNSIGNED,
                Map.of("Content-Length", "9", "Content-MD5", "AAAAAAAAAAAAAAAAAAAAAA=="),
                "123456789"))
        .isEqualTo("400 BadDigest");
    assertThat(
            put(
                "bad",
                UNSIGNED,
                Map.of("Content-Length", "9", "x-amz-checksum-crc32", "AAAAAA=="),
                "123456789"))
        .isEqualTo("400 BadDigest");
    assertThat(
            put(
                "bad",
                TRAILER,
                Map.of("Content-Length", "18", "x-amz-decoded-content-length", "9"),
                "9\r\n12345678\r\n0\r\n\r\n"))
        .isEqualTo("400 IncompleteBody");
    assertThat(put("bad", UNSIGNED, Map.of("Content-Length", "6000000000"), ""))
        .isEqualTo("400 EntityTooLarge");
    assertThat(exists("bad")).isFalse();
  }

  @Test
  void rejectsCompletionWithWrongObjectSize() throws IOException {
    var id = s3.createMultipartUpload(b -> b.bucket("b-1").key("sum")).uploadId();
    var body = RequestBody.fromString("x");
    var etag =
        s3.uploadPart(b -> b.bucket("b-1").key("sum").uploadId(id).partNumber(1), body).eTag();
    var part = "<Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part>";
    var parts = "<CompleteMultipartUpload>" + part + "</CompleteMultipartUpload>";
    for (int size = 2; size > 0; size--) {
      try (var client = connect()) {
        var headers =
            Map.of("Content-Length", "" + parts.length(), "x-amz-mp-object-size", "" + size);
        client.send(
            client.signedHead("POST", "/b-1/sum?uploadId=" + id, UNSIGNED, headers) + parts);
        assertThat(client.receive().status()).isEqualTo(size == 1 ? 200 : 400);
      }
    }
  }

  @Test
  void expectHeaderIsCaseInsensitive() throws IOException {
    try (var client = connect()) {
      client.send(
          client.signedHead(
              "PUT",
              "/b-1/expect",
              UNSIGNED,
              Map.of("Content-Length", "5", "Expect", "100-Continue")));
      assertThat(client.receive().status()).isEqualTo(100);
      client.send("hello");
      assertThat(client.receive().status()).isEqualTo(200);
    }
    assertThat(get("expect")).isEqualTo("hello");
  }

  @Test
  void sendsNoContinueToUnauthenticatedClient() throws IOException {
    try (var client = connect()) {
      client.send(
          client.signedHead(
              "PUT",
              "/b-1/expect",
              UNSIGNED,
              Map.of("Content-Length", "5", "Expect", "100-continue"),
              "wrong secret"));
      var response = client.receive();
      assertThat(response.status()).isEqualTo(403);
      assertThat(response.body()).contains("<Code>SignatureDoesNotMatch</Code>", "<RequestId>");
      assertThat(client.isClosed()).isTrue();
    }
  }

  /// Some clients drop an error that immediately follows 100 Continue, and then hang.
  @Test
  void sendsNoContinueForRejectedWrite() throws IOException {
    for (var target : new String[] {"/b-1/fault/STORAGE_ERROR", "/no-such-bucket/k"}) {
      try (var client = connect()) {
        client.send(
            client.signedHead(
                "PUT", target, UNSIGNED, Map.of("Content-Length", "5", "Expect", "100-continue")));
        assertThat(client.receive().status()).as(target).isIn(404, 507);
        assertThat(client.isClosed()).isTrue();
      }
    }
  }

  @Test
  void drainsBodyOfRejectedRequest() throws IOException {
    try (var client = connect()) {
      int length = 30_000_000;
      client.send(
          client.signedHead(
              "PUT", "/no-such-bucket/k", UNSIGNED, Map.of("Content-Length", "" + length)));
      client.send(new byte[length]);
      assertThat(client.receive().body()).contains("<Code>NoSuchBucket</Code>");
      client.send(client.signedHead("GET", "/b-1?location", Digests.EMPTY_SHA256, Map.of()));
      assertThat(client.receive().status()).as("the connection is reusable").isEqualTo(200);
    }
  }

  @Test
  void disconnectDuringUploadStoresNothing() throws Exception {
    try (var client = connect()) {
      client.send(
          client.signedHead("PUT", "/b-1/vanished", UNSIGNED, Map.of("Content-Length", "1000000")));
      client.send(new byte[900_000]);
    }
    gateway.storage.awaitEvent("put vanished");
    assertThat(exists("vanished")).isFalse();
  }

  @Test
  @DisplayName("F6: a PUT is abandoned when its client disconnects")
  void disconnectAbandonsPut() throws Exception {
    try (var client = connect()) {
      client.send(
          client.signedHead(
              "PUT", "/b-1/fault/endless", UNSIGNED, Map.of("Content-Length", "1000")));
      client.send(new byte[1000]);
      gateway.storage.awaitEvent("taken fault/endless");
    }
    gateway.storage.awaitEvent("abandoned fault/endless");
  }

  @Test
  @DisplayName("F6: a copy is abandoned when its client disconnects")
  void disconnectAbandonsCopy() throws Exception {
    try (var client = connect()) {
      var headers = Map.of("Content-Length", "0", "x-amz-copy-source", "/b-1/any");
      client.send(client.signedHead("PUT", "/b-1/fault/slow-ever", UNSIGNED, headers));
      gateway.storage.awaitEvent("taken fault/slow-ever");
    }
    gateway.storage.awaitEvent("abandoned fault/slow-ever");
  }

  @Test
  void reusesConnectionAfterErrors() throws IOException {
    try (var client = connect()) {
      for (int i = 0; i < 50; i++) {
        var body = "body " + i;
        var length = Map.of("Content-Length", "" + body.length());
        var sha256 = Digests.sha256Hex(i % 3 == 0 ? "other" : body);
        client.send(client.signedHead("PUT", "/b-1/loop", sha256, length) + body);
        assertThat(client.receive().status()).isEqualTo(i % 3 == 0 ? 400 : 200);
      }
      client.send(client.signedHead("HEAD", "/b-1/loop", Digests.EMPTY_SHA256, Map.of()));
      assertThat(client.receive(true).headers()).containsEntry("content-length", "7");
      client.send(client.signedHead("HEAD", "/b-1/none", Digests.EMPTY_SHA256, Map.of()));
      assertThat(client.receive(true).status()).isEqualTo(404);
    }
  }

  @Test
  void copyAcceptsUnquotedEtagAndVirtualHost() throws IOException {
    s3.putObject(b -> b.bucket("b-1").key("from"), RequestBody.fromString("x"));
    var etag = S3FakeStorage.md5(new byte[] {'x'});
    try (var client = connect()) {
      var headers =
          Map.of(
              "Host",
              "b-1.s3.test:" + gateway.port,
              "Content-Length",
              "0",
              "X-Amz-Copy-Source",
              "b-1/from",
              "X-Amz-Copy-Source-If-Match",
              etag);
      client.send(client.signedHead("PUT", "/to", Digests.EMPTY_SHA256, headers));
      assertThat(client.receive().body()).contains("<CopyObjectResult");
    }
    assertThat(get("to")).isEqualTo("x");
  }

  @Test
  void preservesNonAsciiMetadata() throws IOException {
    try (var client = connect()) {
      var headers = Map.of("Content-Length", "0", "x-amz-meta-name", "Grüße 😀");
      client.send(client.signedHead("PUT", "/b-1/meta", Digests.EMPTY_SHA256, headers));
      assertThat(client.receive().status()).isEqualTo(200);
      client.send(client.signedHead("HEAD", "/b-1/meta", Digests.EMPTY_SHA256, Map.of()));
      assertThat(client.receive(true).headers()).containsEntry("x-amz-meta-name", "Grüße 😀");
    }
  }

  @Test
  void rejectsUnsupportedFeatureHeaders() throws IOException {
    assertThat(
            put(
                "refused",
                UNSIGNED,
                Map.of("Content-Length", "1", "x-amz-write-offset-bytes", "0"),
                "x"))
        .isEqualTo("501 NotImplemented");
    assertThat(exists("refused")).isFalse();
  }

  @Test
  @DisplayName("F6: a delete with an unsupported condition deletes nothing")
  void rejectsUnsupportedDeleteCondition() throws IOException {
    s3.putObject(b -> b.bucket("b-1").key("kept"), RequestBody.fromString("x"));
    for (var header : new String[] {"if-modified-since", "if-unmodified-since", "if-none-match"}) {
      try (var client = connect()) {
        client.send(
            client.signedHead("DELETE", "/b-1/kept", Digests.EMPTY_SHA256, Map.of(header, "7")));
        assertThat(client.receive().status()).isEqualTo(501);
      }
    }
    assertThat(exists("kept")).isTrue();
  }

  @Test
  void verifiesLargeSignedChunk() throws IOException {
    var payload = new byte[200_000];
    Arrays.fill(payload, (byte) 'x');
    assertThat(putSigned("signed", payload, false).status()).isEqualTo(200);
    assertThat(get("signed")).hasSize(200_000);
    var refused = putSigned("forged", payload, true);
    assertThat(refused.body()).contains("<Code>SignatureDoesNotMatch</Code>");
    assertThat(exists("forged")).isFalse();
  }

  /// Sends the payload as one signed chunk, as clients without a Content-Encoding header do.
  private static RawS3Client.Response putSigned(String key, byte[] payload, boolean forged)
      throws IOException {
    try (var client = connect()) {
      int signatureBytes = ";chunk-signature=".length() + 64;
      var size = Integer.toHexString(payload.length);
      int length = size.length() + payload.length + 1 + 2 * signatureBytes + 8;
      var head =
          client.signedHead(
              "PUT",
              "/b-1/" + key,
              "STREAMING-AWS4-HMAC-SHA256-PAYLOAD",
              Map.of(
                  "Content-Length", "" + length,
                  "x-amz-decoded-content-length", "" + payload.length));
      var seed = head.replaceAll("(?s).*Signature=([0-9a-f]{64}).*", "$1");
      var timestamp = head.replaceAll("(?s).*x-amz-date: (\\S+).*", "$1");
      var date = timestamp.substring(0, 8);
      var signer =
          new ChunkSigner(
              SigV4.signingKey(S3GatewayFixture.SECRET_KEY, date, "us-east-1"),
              timestamp,
              date + "/us-east-1/s3/aws4_request",
              seed);
      var sha256 = HexFormat.of().formatHex(Digests.newDigest("SHA-256").digest(payload));
      var first = signer.signChunk(seed, sha256);
      var last = signer.signChunk(first, Digests.EMPTY_SHA256);
      client.send(head + size + ";chunk-signature=" + first + "\r\n");
      payload[100_000] ^= (byte) (forged ? 1 : 0);
      client.send(payload);
      client.send("\r\n0;chunk-signature=" + last + "\r\n\r\n");
      return client.receive();
    }
  }
}
