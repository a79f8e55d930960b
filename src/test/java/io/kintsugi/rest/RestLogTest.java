package io.kintsugi.rest;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.ScanContract;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.LogCapture;
import io.vertx.ext.web.RoutingContext;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the logging of failed REST requests (F10).
class RestLogTest extends RestFixture {
  @ParameterizedTest
  @CsvSource({"UNAVAILABLE,503", "STORAGE_ERROR,507", "INTERNAL_ERROR,500"})
  @DisplayName("F10: a failed PUT logs bucket, code and trace")
  void failedPutLogsBucketCodeAndTrace(FailureCode code, int status) {
    stubs.fail(CatalogContract.UPDATE_BUCKET, KintsugiException.of(code, "injected failure"));
    try (var log = LogCapture.of(RestRequestPipeline.class)) {
      var response = client.call("PUT", "/api/v1/buckets/photos", "{}");
      assertThat(response.status()).isEqualTo(status);
      var line = log.only("request failed method=PUT path=/api/v1/buckets/photos");
      assertThat(line.getString("bucket")).isEqualTo("photos");
      assertThat(line.getString("code")).isEqualTo(code.name());
      assertThat(line.getString("trace")).isEqualTo(response.header("X-Request-Id"));
    }
  }

  @Test
  void failedHealRequestLogsObject() {
    stubs.fail(HealContract.REQUEST_HEAL, KintsugiException.of(FailureCode.UNAVAILABLE, "gone"));
    try (var log = LogCapture.of(RestRequestPipeline.class)) {
      client.call("POST", "/admin/heal/request", "{\"bucket\":\"photos\",\"object\":\"a/b\"}");
      var line = log.only("request failed method=POST");
      assertThat(line.getString("bucket")).isEqualTo("photos");
      assertThat(line.getString("object")).isEqualTo("a/b");
      assertThat(line.getString("code")).isEqualTo("UNAVAILABLE");
    }
  }

  @Test
  void failedStatusRequestLogsTask() {
    stubs.fail(ScanContract.GET_SCAN, KintsugiException.of(FailureCode.TIMEOUT, "late"));
    try (var log = LogCapture.of(RestRequestPipeline.class)) {
      client.get("/admin/scan/scan-7/status");
      assertThat(log.only("request failed").getString("task")).isEqualTo("scan-7");
    }
  }

  @Test
  void clientErrorsAreNotLogged() {
    try (var log = LogCapture.of(RestRequestPipeline.class)) {
      client.call("PUT", "/api/v1/buckets/photos", "{\"colour\":1}");
      assertThat(log.all()).isEmpty();
    }
    try (var log = LogCapture.of(RoutingContext.class)) {
      assertThat(raw("GET /api/v1/trees/photos/files?prefix=%", "localhost", "")).contains(" 400 ");
      assertThat(log.all()).isEmpty();
    }
  }
}
