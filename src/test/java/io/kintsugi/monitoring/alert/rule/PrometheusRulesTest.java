package io.kintsugi.monitoring.alert.rule;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/// Compares the rules for Prometheus with the built-in ones. `MonitoringFilesIT` evaluates them.
class PrometheusRulesTest {
  private static final Path FILE = Path.of("deploy/monitoring/rules.yml");
  private static final String REGENERATE =
      "mvn test -Dtest=PrometheusRulesTest -Dkintsugi.regenerate=true";

  @Test
  void fileIsCurrent() throws IOException {
    var text = Files.readString(FILE);
    var handwritten = text.substring(0, text.indexOf(PrometheusRules.HEADER));
    var generator = new PrometheusRules();
    var current = handwritten + generator.render();
    if (Boolean.getBoolean("kintsugi.regenerate")) {
      Files.writeString(FILE, current);
    }

    assertThat(FILE)
        .as("The rules for Prometheus are outdated. Regenerate them with:%n%s%n", REGENERATE)
        .hasContent(current);
    assertThat(generator.rules())
        .as("Built-in rules whose name a handwritten rule has")
        .noneMatch(rule -> handwritten.contains(PrometheusRules.alertName(rule) + "\n"));
  }
}
