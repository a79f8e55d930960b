package io.kintsugi.gateway.s3;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.gateway.s3.auth.SigV4Signature;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;

/// Tests part reads, conditional ranges and header parameters (F6).
class S3ReadsTest {
  private static final int PART_BYTES = 5 * 1024 * 1024;
  private static S3GatewayFixture gateway;
  private static S3Client s3;

  @BeforeAll
  static void start() {
    gateway = new S3GatewayFixture();
    s3 = gateway.client();
    s3.createBucket(b -> b.bucket("b-1"));
    s3.putObject(b -> b.bucket("b-1").key("ten"), RequestBody.fromString("0123456789"));
  }

  @AfterAll
  static void stop() {
    s3.close();
    gateway.close();
  }

  private static RawS3Client.Response send(
      String method, String target, Map<String, String> headers) throws IOException {
    try (var client = new RawS3Client(gateway.port)) {
      client.send(client.signedHead(method, target, Digests.EMPTY_SHA256, headers));
      return client.receive(method.equals("HEAD"));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"GET", "HEAD"})
  @DisplayName("F6: reading an empty part returns an empty body")
  void emptyPartReturnsEmptyBody(String method) throws IOException {
    var upload = s3.createMultipartUpload(b -> b.bucket("b-1").key("parts")).uploadId();
    var parts = new CompletedPart[2];
    for (int i = 0; i < 2; i++) {
      int number = i + 1;
      var body = RequestBody.fromBytes(new byte[i == 0 ? PART_BYTES : 0]);
      var etag =
          s3.uploadPart(b -> b.bucket("b-1").key("parts").uploadId(upload).partNumber(number), body)
              .eTag();
      parts[i] = CompletedPart.builder().partNumber(number).eTag(etag).build();
    }
    s3.completeMultipartUpload(
        b -> b.bucket("b-1").key("parts").uploadId(upload).multipartUpload(m -> m.parts(parts)));

    var response = send(method, "/b-1/parts?partNumber=2", Map.of());

    assertThat(response.status()).isEqualTo(200);
    assertThat(response.headers())
        .containsEntry("content-length", "0")
        .containsEntry("x-amz-mp-parts-count", "2");
  }

  @ParameterizedTest
  @CsvSource({"GET, *, 304", "HEAD, *, 304", "GET, other, 416", "HEAD, other, 416"})
  @DisplayName("F6: preconditions are evaluated before the range")
  void evaluatesPreconditionsBeforeRange(String method, String ifNoneMatch, int status)
      throws IOException {
    var headers = Map.of("Range", "bytes=10-", "If-None-Match", ifNoneMatch);
    assertThat(send(method, "/b-1/ten", headers).status()).isEqualTo(status);
  }

  @ParameterizedTest
  @ValueSource(strings = {"GET", "HEAD"})
  @DisplayName("F6: an invalid response header override is rejected")
  void rejectsInvalidHeaderOverride(String method) throws IOException {
    var target = "/b-1/ten?response-content-disposition=a%0Ab";
    assertThat(send(method, target, Map.of()).status()).isEqualTo(400);
  }

  @ParameterizedTest
  @ValueSource(strings = {"x-amz-meta-n=a%0Ab", "x-amz-meta-n=a%7Fb", "x-amz-meta-a%20b=c"})
  @DisplayName("F6: presigned metadata that is not a valid header is rejected")
  void rejectsInvalidPresignedMetadata(String metadata) throws Exception {
    assertThat(putPresigned("odd", metadata)).isEqualTo(400);
    assertThat(s3.listObjectsV2(b -> b.bucket("b-1").prefix("odd")).contents()).isEmpty();
  }

  @Test
  @DisplayName("F6: metadata in a presigned URL is stored")
  void storesPresignedMetadata() throws Exception {
    assertThat(putPresigned("even", "x-amz-meta-n=v%20w")).isEqualTo(200);
    assertThat(s3.headObject(b -> b.bucket("b-1").key("even")).metadata())
        .containsEntry("n", "v w");
  }

  private static int putPresigned(String key, String extraQuery) throws Exception {
    var timestamp = Instant.now().toString().replaceAll("[-:]|\\.\\d+", "");
    var date = timestamp.substring(0, 8);
    var scope = date + "/us-east-1/s3/aws4_request";
    var target =
        "/b-1/%s?X-Amz-Algorithm=%s&X-Amz-Credential=%s&X-Amz-Date=%s&X-Amz-Expires=60&X-Amz-SignedHeaders=host&%s"
            .formatted(
                key,
                SigV4.ALGORITHM,
                SigV4.uriEncode(S3GatewayFixture.ACCESS_KEY + "/" + scope, false),
                timestamp,
                extraQuery);
    var headers = Map.of("host", "127.0.0.1:" + gateway.port);
    var unsigned = S3RequestHead.parse("PUT", target + "&X-Amz-Signature=x", headers.entrySet());
    var signature = SigV4Signature.parse(unsigned);
    var signed =
        SigV4.sign(
            SigV4.signingKey(S3GatewayFixture.SECRET_KEY, date, "us-east-1"),
            signature.stringToSign(signature.canonicalRequest(unsigned, "UNSIGNED-PAYLOAD")));
    try (var client = HttpClient.newHttpClient()) {
      var uri = URI.create(gateway.endpoint() + target + "&X-Amz-Signature=" + signed);
      return client
          .send(
              HttpRequest.newBuilder(uri).PUT(BodyPublishers.ofString("x")).build(),
              BodyHandlers.discarding())
          .statusCode();
    }
  }

  @Test
  void publicAclDoesNotOpenTheObjectThatReplacesIt() throws IOException {
    s3.createBucket(b -> b.bucket("drop").acl("public-read-write"));
    for (var key : List.of("kept", "fault/replaced")) {
      for (var request :
          List.of(
              "GET /drop/%s HTTP/1.1", "PUT /drop/copy HTTP/1.1\r\nx-amz-copy-source: drop/%s")) {
        s3.putObject(
            b -> b.bucket("drop").key(key).acl("public-read"), RequestBody.fromString("x"));
        try (var client = new RawS3Client(gateway.port)) {
          client.send(
              request.replace("%s", key) + "\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n");
          assertThat(client.receive().status())
              .as(request)
              .isIn(key.equals("kept") ? List.of(200) : List.of(403, 404));
        }
      }
    }
    assertThat(s3.getObjectAsBytes(b -> b.bucket("drop").key("copy")).asUtf8String())
        .isEqualTo("x");
  }

  @Test
  void selfCopyThatAnAclAllowsDoesNotUndoAnOverwrite() throws IOException {
    s3.createBucket(b -> b.bucket("shared").acl("public-read-write"));
    s3.putBucketVersioning(
        b -> b.bucket("shared").versioningConfiguration(v -> v.status("Enabled")));
    for (var key : List.of("kept", "fault/replaced")) {
      s3.putObject(
          b -> b.bucket("shared").key(key).acl("public-read"), RequestBody.fromString("x"));
      try (var client = new RawS3Client(gateway.port)) {
        client.send(
            "PUT /shared/%s HTTP/1.1\r\nx-amz-copy-source: shared/%s\r\n".formatted(key, key)
                + "x-amz-metadata-directive: REPLACE\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n");
        assertThat(client.receive().status()).as(key).isEqualTo(key.equals("kept") ? 200 : 412);
      }
    }
  }
}
