package io.kintsugi.gateway.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.authorization.RefusedCredential;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.node.RequestTraceContract;
import io.kintsugi.contract.node.RequestTraceContract.RequestRecord;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.LogCapture;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.diagnostics.LoggingConfigurator;
import io.kintsugi.gateway.requests.RequestFilter;
import io.kintsugi.gateway.requests.RequestRecorder;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests the records that the S3 gateway publishes for its requests.
class S3TraceTest {
  private static final String UNSIGNED = "UNSIGNED-PAYLOAD";

  private final S3GatewayFixture gateway = new S3GatewayFixture();
  private final List<RequestRecord> records = new CopyOnWriteArrayList<>();

  @BeforeEach
  void subscribe() {
    var bus = VertxEnvironment.of(gateway.vertx, TestVerticles.PROCESS).bus();
    bus.subscribe(RequestTraceContract.REQUEST_ENDED, records::add);
    var unknown = KintsugiException.of(FailureCode.AUTH_ERROR, "Unknown key");
    var disabled = new RefusedCredential("annika", "OFF", "The key is disabled.").attachTo(unknown);
    bus.handle(
        AccessContract.FIND_S3_KEY,
        key -> Future.failedFuture(key.accessKey().equals("OFF") ? disabled : unknown));
  }

  @AfterEach
  void stop() {
    gateway.close();
  }

  private RequestRecord refusalOf(RawS3Client client, String request) throws IOException {
    client.send(request);
    var id = client.receive().headers().get("x-amz-request-id");
    return await()
        .until(
            () -> records.stream().filter(each -> each.id().equals(id)).toList(),
            found -> !found.isEmpty())
        .getFirst();
  }

  @Test
  void refusedCredentialSaysWhatIsWrongWithoutSecrets() throws IOException {
    try (var client = new RawS3Client(gateway.port)) {
      var head = client.signedHead("GET", "/b-1/k", UNSIGNED, Map.of(), "wrong");
      var refusal = refusalOf(client, head);
      assertThat(List.of(refusal.key(), refusal.operation(), refusal.bucket(), refusal.object()))
          .containsExactly("kintsugi", "GetObject", "b-1", "k");
      assertThat(refusal.reason()).contains("The secret is wrong");
      assertThat(refusalOf(client, head.replaceAll("\\b20\\d{6}(?=[T/])", "20200101")).reason())
          .matches(".*: The client's clock is \\d+d\\w* behind this node's.");
      assertThat(refusalOf(client, head.replace("=kintsugi/", "=swapped-secret/")).reason())
          .contains("swap...");
      assertThat(records.toString())
          .doesNotContain("swapped")
          .doesNotContainPattern("[0-9a-f]{64}");
    }
  }

  @Test
  void fastSuccessHasNoRecordWithoutAViewer() throws IOException {
    try (var client = new RawS3Client(gateway.port)) {
      for (int i = 0; i < 20; i++) {
        client.send(client.signedHead("GET", "/", UNSIGNED, Map.of()));
        assertThat(client.receive().status()).isEqualTo(200);
      }
      refusalOf(client, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n");
      assertThat(records).allMatch(each -> each.slow() || each.status() == 403);
    }
  }

  @Test
  void accessLogHasTheRecordWithoutControlCharacters() throws IOException {
    LoggingConfigurator.setLevel("requests", "debug");
    try (var log = LogCapture.of(RequestRecorder.class);
        var client = new RawS3Client(gateway.port)) {
      var refusal =
          refusalOf(
              client,
              "GET /b-1/a%0Ab%1B%C2%9B%E2%80%AEc%E2%80%8E%E2%80%8F%D8%9Cd HTTP/1.1\r\nHost: localhost\r\n\r\n");
      assertThat(refusal.object()).isEqualTo("a b   c   d");
      await().until(() -> !log.all().isEmpty());
      var logged = log.only("Request completed").getJsonObject("access");
      assertThat(logged.mapTo(RequestRecord.class)).isEqualTo(refusal);
    } finally {
      LoggingConfigurator.resetLevel("requests");
    }
  }

  @Test
  void disabledKeyIsTracedWithItsOwner() throws IOException {
    try (var client = new RawS3Client(gateway.port)) {
      var head = client.signedHead("GET", "/b-1/k", UNSIGNED, Map.of());
      var refusal = refusalOf(client, head.replace("=kintsugi/", "=OFF/"));
      assertThat(List.of(refusal.user(), refusal.key(), refusal.reason()))
          .containsExactly("annika", "OFF", "InvalidAccessKeyId: The key is disabled.");
    }
  }

  @Test
  void queryThatBecamePartOfThePathLosesItsSecrets() throws IOException {
    try (var client = new RawS3Client(gateway.port)) {
      for (var name : List.of("X-Amz-Signature=", "x-amz-security-token%3d", "link%253D")) {
        var request = "GET /b-1/k%3F" + name + "a/hush HTTP/1.1\r\nHost: localhost\r\n\r\n";
        assertThat(refusalOf(client, request).toString()).contains("***").doesNotContain("hush");
      }
    }
  }

  @Test
  void everyOperationIsAValidFilter() {
    var renamed = "ListObjectsV1|(Create|Complete|Abort|List)Uploads?";
    assertThat(S3Operation.class.getDeclaredClasses())
        .filteredOn(type -> type.isRecord() && S3Operation.class.isAssignableFrom(type))
        .extracting(Class::getSimpleName)
        .filteredOn(name -> !name.matches(renamed))
        .isNotEmpty()
        .allSatisfy(name -> RequestFilter.checkOperation(Map.of("operation", name), Set.of()));
  }
}
