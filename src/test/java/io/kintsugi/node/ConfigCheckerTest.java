package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.config.VerticleDeploymentConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ConfigCheckerTest {
  @Test
  void namesOnlyTheMisspelledKeysOfAVerticle(@TempDir Path directory) throws IOException {
    var file =
        Files.writeString(
            directory.resolve("verticles.json"),
            """
            {"verticles": {"alert": {"class": "io.kintsugi.monitoring.alert.AlertVerticle",
              "config": {"evaluationMillis": 1000, "repaetMillis": 1000}}}}
            """);
    var entry = VerticleDeploymentConfig.read(file).entries().getFirst();
    assertThatThrownBy(() -> ConfigChecker.requireKnownKeys(entry))
        .hasMessage("Verticle alert has no settings [repaetMillis]");
  }
}
