package io.kintsugi;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.json.JsonObject;
import org.junit.jupiter.api.Test;

class DeploymentReporterTest {
  @Test
  void causeIsOneLineWithoutSecrets() {
    var settings = JsonObject.of("adminToken", "kst_abc", "secretKey", "hunter22", "port", 9002);
    var cause =
        new IllegalStateException(
            "kst_abc hunter22 postgres://me:p@ss@db/x port 9002\nsecond line");
    assertThat(DeploymentReporter.describe(cause, settings))
        .isEqualTo("java.lang.IllegalStateException: *** *** postgres://***@db/x port 9002");
  }
}
