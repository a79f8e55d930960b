package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.Secret;
import java.util.List;
import org.junit.jupiter.api.Test;

class DeploymentReporterTest {
  @Test
  void causeIsOneLineWithoutSecrets() {
    var secrets = List.of(new Secret("kst_abc"), new Secret("hunter22"));
    var cause =
        new IllegalStateException(
            "kst_abc hunter22 postgres://me:p@ss@db/x port 9002\nsecond line");
    assertThat(DeploymentReporter.describe(cause, secrets))
        .isEqualTo("java.lang.IllegalStateException: *** *** postgres://***@db/x port 9002");
  }
}
