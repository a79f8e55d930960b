package io.kintsugi.tool.provision;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/// Runs the unit tests of the machines' monitor, which is written in Python like Patroni.
class MonitorDecisionsIT {
  @Test
  void decisionsPassTheirTests() throws Exception {
    var process =
        new ProcessBuilder("python3", "-B", "src/test/machines/test_decisions.py")
            .redirectErrorStream(true)
            .start();
    var output = new String(process.getInputStream().readAllBytes(), UTF_8);

    assertThat(process.waitFor()).as(output).isZero();
  }
}
