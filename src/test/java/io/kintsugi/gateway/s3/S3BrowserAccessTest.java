package io.kintsugi.gateway.s3;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.checksum.Digests;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CORSRule;

/// The development credentials are public, so a web page in a local browser can sign requests.
/// Tests that such requests are rejected (F6).
class S3BrowserAccessTest {
  private static final String DELETION =
      "<Delete><Quiet>true</Quiet><Object><Key>kept</Key></Object></Delete>";

  private static S3GatewayFixture gateway;
  private static S3Client s3;

  @BeforeAll
  static void start() {
    gateway = new S3GatewayFixture();
    s3 = gateway.client();
    s3.createBucket(b -> b.bucket("b-1"));
    s3.putObject(b -> b.bucket("b-1").key("kept"), RequestBody.fromString("x"));
    s3.createBucket(b -> b.bucket("open"));
    s3.putObject(b -> b.bucket("open").key("k"), RequestBody.fromString("x"));
    var rule =
        CORSRule.builder()
            .allowedOrigins("*", "null", "https://app.example")
            .allowedMethods("GET", "PUT")
            .build();
    s3.putBucketCors(b -> b.bucket("open").corsConfiguration(c -> c.corsRules(rule)));
  }

  @AfterAll
  static void stop() {
    s3.close();
    gateway.close();
  }

  private static int send(String method, String target, Map<String, String> headers, String body)
      throws IOException {
    try (var client = new RawS3Client(gateway.port)) {
      var all = new HashMap<>(headers);
      all.put("Content-Length", "" + body.length());
      client.send(client.signedHead(method, target, Digests.sha256Hex(body), all) + body);
      return client.receive().status();
    }
  }

  /// Browsers send a cross-origin plain-text POST without a preflight, but with an Origin header.
  @ParameterizedTest
  @ValueSource(strings = {"https://evil.example", "http://localhost:3000", "null"})
  void rejectsCrossOriginDelete(String origin) throws IOException {
    assertThat(send("POST", "/b-1?delete", Map.of("Origin", origin), DELETION)).isEqualTo(403);
    assertThat(s3.getObjectAsBytes(b -> b.bucket("b-1").key("kept")).asUtf8String()).isEqualTo("x");
  }

  @ParameterizedTest
  @CsvSource({
    "http://localhost:3000, 200",
    "http://127.0.0.1:3000, 200",
    "https://app.example, 200",
    "https://evil.example, 403",
    "http://localhost.evil.example, 403",
    "null, 403"
  })
  void corsRuleAdmitsOnlyNamedAndLoopbackOrigins(String origin, int status) throws IOException {
    assertThat(send("PUT", "/open/k", Map.of("Origin", origin), "x")).isEqualTo(status);
    var preflight = Map.of("Origin", origin, "Access-Control-Request-Method", "PUT");
    assertThat(send("OPTIONS", "/open/k", preflight, "")).isEqualTo(status);
  }

  @ParameterizedTest
  @CsvSource({
    "PUT, /open/copy, x-amz-copy-source, /open/k, 200",
    "PUT, /open/copy, x-amz-copy-source, /b-1/kept, 403",
    "PUT, /open/copy?uploadId=00000000000000000000000000000000&partNumber=1, x-amz-copy-source, /b-1/kept, 403",
    "DELETE, /open/k, Access-Control-Request-Method, GET, 403",
    "GET, /open, accept, */*, 200",
    "PUT, /open?cors, accept, */*, 403",
    "PUT, /open?versioning, accept, */*, 403",
    "GET, /b-1/kept, accept, */*, 403",
    "GET, /, accept, */*, 403"
  })
  void admittedPageReachesOnlyTheObjectsOfThatBucket(
      String method, String target, String header, String value, int status) throws IOException {
    assertThat(send(method, target, Map.of("Origin", "https://app.example", header, value), ""))
        .isEqualTo(status);
  }

  @Test
  void storedDocumentsDoNotShareTheOriginOfTheGateway() {
    var response = s3.getObjectAsBytes(b -> b.bucket("open").key("k")).response().sdkHttpResponse();
    assertThat(response.firstMatchingHeader("Content-Security-Policy").orElseThrow())
        .startsWith("sandbox")
        .doesNotContain("allow-same-origin");
  }

  /// After DNS rebinding, the browser treats the gateway as the page's own origin.
  @Test
  void rejectsDnsRebinding() throws IOException {
    var host = "evil.example:" + gateway.port;
    assertThat(send("GET", "/", Map.of("Host", host), "")).isEqualTo(403);
    assertThat(send("POST", "/", Map.of("Host", host, "Origin", "http://" + host), ""))
        .isEqualTo(403);
  }

  @ParameterizedTest
  @ValueSource(strings = {"localhost", "127.0.0.1", "[::1]", "0.0.0.0", "attic"})
  void acceptsLocalHostNames(String name) throws IOException {
    assertThat(send("GET", "/", Map.of("Host", name + ":" + gateway.port), "")).isEqualTo(200);
  }
}
