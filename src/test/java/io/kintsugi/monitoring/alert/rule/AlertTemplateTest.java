package io.kintsugi.monitoring.alert.rule;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class AlertTemplateTest {
  /// The database would refuse a notification with half of a pair.
  @Test
  void longTextIsNotCutWithinASurrogatePair() {
    assertThat(AlertTemplate.render("x{a}", Map.of("a", "😀".repeat(3_000)), 0))
        .hasSize(4_095)
        .endsWith("😀");
  }
}
