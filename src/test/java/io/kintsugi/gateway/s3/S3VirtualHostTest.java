package io.kintsugi.gateway.s3;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.gateway.s3.RawS3Client.Response;
import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests virtual-hosted-style addressing under the domain `s3.test` (F6).
class S3VirtualHostTest {
  private static final String HOST = "my.photos.s3.test:9001";

  private static S3GatewayFixture gateway;

  @BeforeAll
  static void start() throws IOException {
    gateway = new S3GatewayFixture();
    assertThat(send("PUT", HOST, "/", "").headers()).containsEntry("location", "/my.photos");
    assertThat(send("PUT", HOST, "/my.photos/cat", "meow").status()).isEqualTo(200);
  }

  @AfterAll
  static void stop() {
    gateway.close();
  }

  private static Response send(String method, String host, String target, String body)
      throws IOException {
    try (var client = new RawS3Client(gateway.port)) {
      var headers = Map.of("Host", host, "Content-Length", "" + body.length());
      client.send(client.signedHead(method, target, Digests.sha256Hex(body), headers) + body);
      return client.receive();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "my.photos.s3.test, /my.photos/cat, meow",
    "My.Photos.S3.TEST:443, /my.photos/cat, meow",
    "s3.test:9001, /my.photos/my.photos/cat, meow",
    "[::1]:9001, /my.photos/my.photos/cat, meow",
    "my.photos.s3.test, /?list-type=2, <Key>my.photos/cat</Key>",
    "s3.test, /, ListAllMyBucketsResult",
    "photos.s3.test, /cat, NoSuchBucket",
    "a_b.s3.test, /cat, InvalidBucketName"
  })
  void hostSelectsTheBucket(String host, String target, String expected) throws IOException {
    assertThat(send("GET", host, target, "").body()).contains(expected);
  }

  @ParameterizedTest
  @CsvSource({HOST + ", /a%20b", "s3.test, /my.photos/a%20b"})
  void locationOfCompletedUploadKeepsTheStyle(String host, String path) throws IOException {
    var id =
        send("POST", host, path + "?uploads", "").body().replaceAll("(?s).*<UploadId>|</Up.*", "");
    var etag = send("PUT", host, path + "?partNumber=1&uploadId=" + id, "x").headers().get("etag");
    var parts =
        "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>%s</ETag></Part></CompleteMultipartUpload>"
            .formatted(etag);
    assertThat(send("POST", host, path + "?uploadId=" + id, parts).body())
        .contains("<Location>http://" + host + path + "</Location>");
  }

  @Test
  void signatureDoesNotTransferToAnotherHost() throws IOException {
    try (var client = new RawS3Client(gateway.port)) {
      var head = client.signedHead("GET", "/", Digests.EMPTY_SHA256, Map.of("Host", "b-1.s3.test"));
      client.send(head.replace("b-1.s3.test", HOST));
      assertThat(client.receive().body()).contains("SignatureDoesNotMatch");
    }
  }

  /// The catalog of this fixture still accepts the name, as that of an older store did.
  @Test
  void existingBucketNamedMinioKeepsTheKeysThatLookLikeAdminCalls() throws IOException {
    var key = "/admin/v3/update-group-members";
    assertThat(send("PUT", "s3.test", "/minio", "").status()).isEqualTo(200);
    assertThat(send("PUT", "s3.test", "/minio" + key, "{}").status()).isEqualTo(200);
    assertThat(send("GET", "minio.s3.test", key, "").body()).isEqualTo("{}");
    try (var mc = new RawS3Client(gateway.port).inRegion("")) {
      mc.send(mc.signedHead("GET", "/minio/admin/v3/unknown", Digests.EMPTY_SHA256, Map.of()));
      assertThat(mc.receive().body()).contains("admin API");
    }
  }
}
