package io.kintsugi.gateway.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.core.LogCapture;
import io.kintsugi.gateway.requests.RequestRecorder;
import io.kintsugi.gateway.web.HttpListeners;
import io.kintsugi.testing.ExpectedErrors;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Tests the logs and metrics of the S3 gateway (F10).
@ExpectedErrors("injected fault")
class S3LogTest {
  private static final String BUCKET = "logged";
  private static S3GatewayFixture gateway;
  private static S3Client s3;

  @BeforeAll
  static void start() {
    gateway = new S3GatewayFixture();
    s3 = gateway.client();
    s3.createBucket(b -> b.bucket(BUCKET));
  }

  @AfterAll
  static void stop() {
    s3.close();
    gateway.close();
  }

  private static void put(String key) {
    s3.putObject(b -> b.bucket(BUCKET).key(key), RequestBody.fromString("bytes"));
  }

  @Test
  void instancesShareOnePort() {
    try (var log = LogCapture.of(HttpListeners.class);
        var other = new S3GatewayFixture()) {
      assertThat(log.all())
          .extracting(line -> line.getString("message"))
          .filteredOn(message -> message.contains("listening"))
          .hasSize(1)
          .allMatch(message -> message.startsWith("S3 gateway listening port=" + other.port + " "));
    }
  }

  @ParameterizedTest
  @CsvSource({"UNAVAILABLE,503", "STORAGE_ERROR,507", "INTERNAL_ERROR,500"})
  @DisplayName("F10: a failed PUT logs bucket, object, code and trace")
  void logsContextOfFailedPut(String code, int status) {
    try (var log = LogCapture.of(RequestRecorder.class)) {
      assertThatThrownBy(() -> put("fault/" + code))
          .isInstanceOfSatisfying(
              S3Exception.class,
              e -> {
                assertThat(e.statusCode()).isEqualTo(status);
                var line = log.only("Request failed method=PUT path=/logged/fault/" + code);
                assertThat(line.getString("bucket")).isEqualTo(BUCKET);
                assertThat(line.getString("object")).isEqualTo("fault/" + code);
                assertThat(line.getString("code")).isEqualTo(code);
                assertThat(line.getString("trace")).isEqualTo(e.requestId()).isNotEmpty();
              });
    }
  }

  @Test
  @DisplayName("D3: an aborted response counts as a server error")
  void countsAbortedResponseAsError() throws Exception {
    var failed =
        "kintsugi_s3_request_duration_seconds_count{operation=\"GetObject\",status=\"5xx\"}";
    Supplier<List<String>> counted =
        () -> gateway.scrape().lines().filter(line -> line.startsWith(failed)).toList();
    var before = counted.get();
    s3.putObject(
        b -> b.bucket(BUCKET).key("fault/midway"), RequestBody.fromBytes(new byte[20_000_000]));
    assertThatThrownBy(() -> s3.getObjectAsBytes(b -> b.bucket(BUCKET).key("fault/midway")))
        .isInstanceOf(SdkClientException.class);
    await().until(() -> !counted.get().equals(before));
    assertThat(gateway.scrape())
        .contains("kintsugi_s3_requests_total{method=\"GET\",status=\"5xx\"}");
  }

  @Test
  void doesNotLogClientErrors() {
    try (var log = LogCapture.of(RequestRecorder.class)) {
      assertThatThrownBy(() -> s3.headObject(b -> b.bucket(BUCKET).key("nothing")))
          .isInstanceOf(S3Exception.class);
      assertThat(log.all()).isEmpty();
    }
  }
}
