package io.kintsugi.metadata.catalog.object;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.ObjectRetention.Mode;
import io.kintsugi.contract.model.object.VersionAttributes;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ObjectLockDecisionTest {
  private static final Instant NOW = Instant.parse("2030-01-01T00:00:00Z");

  private static Map<String, String> retention(@Nullable Mode mode, long seconds) {
    return mode == null
        ? Map.of()
        : new ObjectRetention(mode, NOW.plusSeconds(seconds)).toAttributes();
  }

  @ParameterizedTest
  @CsvSource({
    ", 0, OFF, false, false",
    ", 0, ON, true, true",
    "GOVERNANCE, 1, OFF, false, true",
    "GOVERNANCE, 1, OFF, true, false",
    "GOVERNANCE, 1, ON, true, true",
    "COMPLIANCE, 1, OFF, true, true",
    "COMPLIANCE, 0, OFF, false, false",
    "COMPLIANCE, -1, ON, false, true"
  })
  void deletionNeedsNoHoldAndNoBindingRetention(
      @Nullable Mode mode, long seconds, String hold, boolean bypass, boolean prevented) {
    var attributes = new HashMap<>(retention(mode, seconds));
    attributes.put(VersionAttributes.LEGAL_HOLD, hold);
    assertThat(ObjectLockDecision.preventsDeletion(attributes, NOW, bypass)).isEqualTo(prevented);
  }

  @ParameterizedTest
  @CsvSource({
    "COMPLIANCE, 10, COMPLIANCE, 10, false, true",
    "COMPLIANCE, 10, COMPLIANCE, 11, false, true",
    "COMPLIANCE, 10, COMPLIANCE, 9, true, false",
    "COMPLIANCE, 10, GOVERNANCE, 11, true, false",
    "COMPLIANCE, 10, , 0, true, false",
    "COMPLIANCE, 0, GOVERNANCE, 1, false, true",
    "GOVERNANCE, 10, GOVERNANCE, 11, false, true",
    "GOVERNANCE, 10, GOVERNANCE, 9, false, false",
    "GOVERNANCE, 10, COMPLIANCE, 10, false, false",
    "GOVERNANCE, 10, COMPLIANCE, 9, true, true",
    "GOVERNANCE, 10, , 0, true, true"
  })
  void bindingRetentionCanOnlyBeExtended(
      Mode from,
      long fromSeconds,
      @Nullable Mode to,
      long toSeconds,
      boolean bypass,
      boolean allowed) {
    var failure =
        catchThrowable(() ->
            ObjectLockDecision.requireRetentionKept(
                retention(from, fromSeconds), retention(to, toSeconds), NOW, bypass));
    assertThat(failure == null).isEqualTo(allowed);
  }
}
