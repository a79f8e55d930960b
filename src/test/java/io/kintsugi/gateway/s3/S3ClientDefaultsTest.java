package io.kintsugi.gateway.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.gateway.s3.RawS3Client.Response;
import io.kintsugi.gateway.s3.auth.PayloadSigningMode;
import io.kintsugi.gateway.s3.protocol.ObjectLockFormat;
import io.kintsugi.gateway.s3.protocol.RequestOptionNormalizer;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.XmlRequestParser;
import io.kintsugi.tool.cli.connection.CliS3Client;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.core.sync.RequestBody;

/// Tests what clients send when they were set up for another server (F6).
class S3ClientDefaultsTest {
  private static final String DEFAULT = "us-east-1";
  private static final String REGION_HEADER = "x-amz-bucket-region";
  private static final String LOCATION =
      "\n\n<CreateBucketConfiguration><LocationConstraint>%s</LocationConstraint></CreateBucketConfiguration>";

  private static S3GatewayFixture gateway;
  private static S3GatewayFixture regional;

  @BeforeAll
  static void start() throws IOException {
    gateway = new S3GatewayFixture();
    regional = new S3GatewayFixture(JsonObject.of("region", "home"));
    assertThat(send("PUT /b-1").status()).isEqualTo(200);
    assertThat(send("PUT /b-1/k\n\ncontent").status()).isEqualTo(200);
    assertThat(send(regional, "home", "PUT /b-1" + LOCATION.formatted("home")).status())
        .isEqualTo(200);
  }

  @AfterAll
  static void stop() {
    gateway.close();
    regional.close();
  }

  private static Response send(String request) throws IOException {
    return send(gateway, DEFAULT, request);
  }

  private static Response send(S3GatewayFixture server, String region, String text)
      throws IOException {
    var request = RequestSample.parse(text);
    var headers = new HashMap<>(Map.of("Content-Length", "" + request.body().length()));
    for (var line : request.headers()) {
      var header = line.split(": ?", 2);
      headers.put(header[0], header[1]);
    }
    try (var client = new RawS3Client(server.port).inRegion(region)) {
      var payload = Digests.sha256Hex(request.body());
      client.send(
          client.signedHead(request.method(), request.target(), payload, headers) + request.body());
      return client.receive(request.method().equals("HEAD"));
    }
  }

  private static Response sendUnsigned(S3GatewayFixture server, String requestLine, String... rest)
      throws IOException {
    try (var client = new RawS3Client(server.port)) {
      client.send(requestLine + " HTTP/1.1\r\nHost: 127.0.0.1:" + server.port + "\r\n");
      client.send(rest.length == 0 ? "\r\n" : String.join("\r\n", rest));
      return client.receive(requestLine.startsWith("HEAD"));
    }
  }

  private static Response presignedPut(
      S3GatewayFixture server, String region, Map<String, String> query) throws IOException {
    try (var presigner = server.presigner(region)) {
      var url =
          presigner
              .presignPutObject(p ->
                  p.signatureDuration(Duration.ofMinutes(1))
                      .putObjectRequest(r ->
                          r.bucket("b-1")
                              .key("presigned")
                              .overrideConfiguration(c -> query.forEach(c::putRawQueryParameter))))
              .url();
      return sendUnsigned(server, "PUT " + url.getFile(), "Content-Length: 1", "", "x");
    }
  }

  private static Response postForm(S3GatewayFixture server, String region) throws IOException {
    var body = SignedForm.body(SignedForm.fields("b-1", "form", "", region), new byte[] {'x'});
    return sendUnsigned(
        server,
        "POST /b-1",
        "Content-Type: " + SignedForm.CONTENT_TYPE,
        "Content-Length: " + body.length,
        "",
        new String(body, UTF_8));
  }

  @ParameterizedTest
  @ValueSource(strings = {"auto", "eu-central-1"})
  void bucketsAreInTheRegionThatTheClientSignsFor(String region) throws IOException {
    assertThat(send(gateway, region, "PUT /in-" + region + LOCATION.formatted(region)).status())
        .isEqualTo(200);
    assertThat(send(gateway, region, "HEAD /b-1").headers()).containsEntry(REGION_HEADER, region);
    assertThat(send(gateway, region, "GET /b-1?location").body()).contains(">" + region + "<");
    assertThat(send(gateway, region, "GET /?bucket-region=" + region).body()).contains("b-1");
    assertThat(send("HEAD /in-" + region).headers()).containsEntry(REGION_HEADER, DEFAULT);
    assertThat(presignedPut(gateway, region, Map.of()).status()).isEqualTo(200);
    assertThat(postForm(gateway, region).status()).isEqualTo(204);
    // The SDK signs each chunk of this upload.
    try (var sdk = gateway.client(region)) {
      sdk.putObject(r -> r.bucket("b-1").key("chunks"), RequestBody.fromString(region));
    }
    assertThat(send("GET /b-1/chunks").body()).isEqualTo(region);
  }

  @Test
  void regionMayBeEmptyButNotHuge() throws IOException {
    assertThat(send(gateway, "", "HEAD /b-1").headers()).containsEntry(REGION_HEADER, DEFAULT);
    assertThat(send(gateway, "", "GET /b-1/k").body()).isEqualTo("content");
    assertThat(send(gateway, "r".repeat(65), "GET /b-1/k").status()).isEqualTo(400);
    assertThat(postForm(gateway, "r".repeat(65)).status()).isEqualTo(400);
  }

  @Test
  void configuredRegionIsRequiredAndCanBeDiscovered() throws IOException {
    assertThat(send(regional, DEFAULT, "GET /b-1").body()).contains("<Region>home<");
    assertThat(presignedPut(regional, DEFAULT, Map.of()).status()).isEqualTo(400);
    assertThat(postForm(regional, DEFAULT).status()).isEqualTo(400);
    assertThat(postForm(regional, "home").status()).isEqualTo(204);
    assertThat(send(regional, "home", "PUT /b-2" + LOCATION.formatted("away")).body())
        .contains("IllegalLocationConstraintException");

    assertThat(send(regional, DEFAULT, "GET /").status()).isEqualTo(200);
    assertThat(send(regional, DEFAULT, "GET /b-1?location").body()).contains(">home<");
    assertThat(sendUnsigned(regional, "HEAD /b-1").headers()).containsEntry(REGION_HEADER, "home");
    var cli =
        new CliS3Client(
            URI.create("http://127.0.0.1:" + regional.port),
            S3GatewayFixture.ACCESS_KEY,
            S3GatewayFixture.SECRET_KEY,
            null);
    assertThat(cli.requireReadable("b-1")).isEqualTo("home");
  }

  @ParameterizedTest
  @CsvSource({"AAAAAA==, 200", "jNwWgw==, 200", "AAAAAQ==, 400"})
  void presignedChecksumCountsUnlessItIsThatOfNoContent(String crc32, int status)
      throws IOException {
    var query = Map.of("x-amz-sdk-checksum-algorithm", "CRC32", "x-amz-checksum-crc32", crc32);
    assertThat(presignedPut(gateway, DEFAULT, query).status()).isEqualTo(status);
  }

  @Test
  void invalidEntryOfDeleteObjectsFailsAlone() throws IOException {
    send("PUT /b-1/kept\n\nx");
    send("PUT /b-1/gone\n\nx");
    var result =
        send(
            """
            POST /b-1?delete

            <Delete><Object><Key>kept</Key><VersionId>1.0</VersionId></Object>
            <Object><Key>kept</Key><Size>big</Size></Object><Object><Key>%s</Key></Object>
            <Object><Key>gone</Key></Object></Delete>
            """
                .formatted("k".repeat(1025)));
    assertThat(result.body())
        .contains("<Deleted><Key>gone<")
        .contains("<Error><Key>kept</Key><VersionId>1.0</VersionId><Code>NoSuchVersion<")
        .contains("InvalidArgument", "KeyTooLongError");
    assertThat(send("GET /b-1/kept").status()).isEqualTo(200);
    assertThat(send("GET /b-1/gone").status()).isEqualTo(404);
  }

  @Test
  void policyWithoutStatementsRemovesThePolicy() throws IOException {
    send("PUT /b-2");
    var put = "PUT /b-2?policy\n\n{\"Version\": \"2012-10-17\", \"Statement\": [%s]}";
    var statement =
        """
        {"Effect": "Allow", "Principal": "*", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::b-2"}\
        """;
    send(put.formatted(statement));
    assertThat(sendUnsigned(gateway, "GET /b-2").status()).isEqualTo(200);
    assertThat(send(put.formatted("")).status()).isEqualTo(204);
    assertThat(sendUnsigned(gateway, "GET /b-2").status()).isEqualTo(403);
  }

  @Test
  void keywordsMayHaveAnotherCase() {
    var headers =
        Map.of(
            ObjectLockFormat.MODE_HEADER, "governance", ObjectLockFormat.LEGAL_HOLD_HEADER, "on");
    var head = S3RequestHead.parse("PUT", "/b-1/k", headers.entrySet());
    assertThat(RequestOptionNormalizer.normalize(head).headers().values())
        .containsOnly("GOVERNANCE", "ON");
    for (var mfaDelete : List.of("", "disabled")) {
      var versioning =
          "<VersioningConfiguration><Status>Enabled</Status><MfaDelete>%s</MfaDelete></VersioningConfiguration>"
              .formatted(mfaDelete);
      assertThat(XmlRequestParser.parseVersioning(versioning.getBytes(UTF_8))).isEqualTo("Enabled");
    }
  }

  @Test
  void onlyRequestWithBodyNeedsPayloadHeader() {
    var empty = S3RequestHead.parse("GET", "/", Map.<String, String>of().entrySet());
    assertThat(PayloadSigningMode.of(empty, false).headerValue()).isEqualTo(Digests.EMPTY_SHA256);
    var upload = S3RequestHead.parse("PUT", "/b-1/k", Map.of("Content-Length", "1").entrySet());
    assertThatThrownBy(() -> PayloadSigningMode.of(upload, false))
        .hasMessageContaining("x-amz-content-sha256");
  }

  /// Semicolons separate the lines of a request.
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          200 | PUT /b-1/a;x-amz-storage-class:;x-amz-object-lock-mode:;x-amz-checksum-crc32:
          200 | PUT /b-1/a;x-amz-copy-source: b-1/k;x-amz-metadata-directive:;x-amz-tagging-directive:
          200 | GET /b-1/k?versionId=&partNumber=;If-Match:
          200 | GET /b-1?list-type=&encoding-type=URL
          200 | GET /?max-buckets=
          200 | PUT /b-1/a;x-amz-sdk-checksum-algorithm: CRC32
          200 | PUT /b-1/k?tagging;;<Tagging><TagSet><Tag><Key>a</Key></Tag></TagSet></Tagging>
          200 | PUT /b-1/k?tagging;;<Tagging></Tagging>
          200 | PUT /b-1?acl;;<AccessControlPolicy><Owner><ID/></Owner></AccessControlPolicy>
          400 | DELETE /b-1/k?versionId=
          400 | PUT /b-1/k;x-amz-copy-source:
          400 | PUT /b-1/k;x-amz-server-side-encryption-customer-key:
          412 | PUT /b-1/k;If-Match:
          """)
  void ignoresOnlyWhatIsHarmless(int status, String request) throws IOException {
    var response = send(request.replace(';', '\n'));
    assertThat(response.status()).as(response.body()).isEqualTo(status);
  }

  @Test
  void listingThatIsWrittenOffTheEventLoopIsComplete() throws IOException {
    send("PUT /many");
    for (int i = 0; i < 101; i++) {
      send("PUT /many/k" + i + "\n\nx");
    }

    for (var query : List.of("", "?list-type=2", "?versions")) {
      assertThat(send("GET /many" + query).body().split("<Key>", -1)).as(query).hasSize(102);
    }
  }
}
