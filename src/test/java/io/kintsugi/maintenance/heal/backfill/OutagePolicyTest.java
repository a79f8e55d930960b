package io.kintsugi.maintenance.heal.backfill;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.model.heal.OutageState;
import io.kintsugi.contract.origin.CatalogOutageContract.Outage;
import io.kintsugi.maintenance.heal.backfill.OutagePolicy.Availability;
import io.kintsugi.maintenance.heal.backfill.OutagePolicy.Decision;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests when an origin counts as down, out or recovered (T9, T10).
class OutagePolicyTest {
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(2);

  private final Map<String, Outage> storedOutages = new HashMap<>();
  private Map<String, Availability> observed = Map.of();
  private Instant now = START;
  private HealPolicy policy = policy(null);

  private static HealPolicy policy(@Nullable Long rebuildAfterMillis) {
    return new HealPolicy(
        1, 8, 300_000, true, true, Map.of(), 8, 100, rebuildAfterMillis, null, null, false);
  }

  /// Runs one check and stores its decision as the catalog would.
  private Decision check(boolean up) {
    observed = OutagePolicy.updateAvailability(observed, Map.of("disk", up), now);
    var decision = OutagePolicy.decide(policy, observed, storedOutages, now);
    decision.ongoing().forEach(outage -> storedOutages.put(outage.originId(), outage));
    decision.recovered().forEach(storedOutages::remove);
    return decision;
  }

  /// Returns null if the origin has no outage.
  private @Nullable OutageState stateAfter(Duration time, boolean up) {
    var deadline = now.plus(time);
    var state = check(up).states().get("disk");
    while (now.isBefore(deadline)) {
      now = now.plus(CHECK_INTERVAL);
      state = check(up).states().get("disk");
    }
    return state;
  }

  @Test
  void announcedRebuildTimeIsWhenTheOriginBecomesOut() {
    stateAfter(Duration.ofMinutes(29), false);
    assertThat(rebuildTime()).isEqualTo(START.plus(Duration.ofMinutes(30)));

    // A short return postpones it, because the last minute of downtime must be continuous.
    stateAfter(Duration.ofSeconds(30), true);
    assertThat(stateAfter(Duration.ofSeconds(58), false)).isEqualTo(OutageState.DOWN);
    assertThat(rebuildTime()).isEqualTo(now.plus(CHECK_INTERVAL));
    assertThat(stateAfter(CHECK_INTERVAL, false)).isEqualTo(OutageState.OUT);

    policy = policy(HealPolicy.NEVER);
    assertThat(rebuildTime()).isNull();
  }

  private @Nullable Instant rebuildTime() {
    return OutagePolicy.rebuildTime(
        policy, Objects.requireNonNull(storedOutages.get("disk")), observed.get("disk"));
  }

  @Test
  void originIsOutAfterThirtyMinutesByDefault() {
    assertThat(stateAfter(Duration.ofMinutes(5), true)).isNull();
    assertThat(stateAfter(Duration.ofMinutes(29), false)).isEqualTo(OutageState.DOWN);
    assertThat(stateAfter(Duration.ofMinutes(2), false)).isEqualTo(OutageState.OUT);
    assertThat(storedOutages.get("disk")).extracting(Outage::out).isEqualTo(true);
  }

  @Test
  void originIsNeverOutWhenRebuildIsDisabled() {
    policy = policy(HealPolicy.NEVER);
    assertThat(stateAfter(Duration.ofDays(1), false)).isEqualTo(OutageState.DOWN);
  }

  @Test
  void lostMarkTakesEffectImmediately() {
    policy = policy(HealPolicy.NEVER);
    assertThat(stateAfter(CHECK_INTERVAL, false)).isEqualTo(OutageState.DOWN);
    storedOutages.put("disk", new Outage("disk", START, true, false));
    assertThat(stateAfter(CHECK_INTERVAL, false)).isEqualTo(OutageState.LOST);
    assertThat(stateAfter(CHECK_INTERVAL, true)).isEqualTo(OutageState.RETURNING);
    assertThat(stateAfter(Duration.ofMinutes(5), true)).isNull();
    assertThat(storedOutages).isEmpty();
  }

  @Test
  void outageEndsOnlyAfterStableUptime() {
    stateAfter(Duration.ofMinutes(40), false);
    assertThat(stateAfter(Duration.ofMinutes(4), true)).isEqualTo(OutageState.RETURNING);
    assertThat(stateAfter(CHECK_INTERVAL, false))
        .as("the outage had not ended")
        .isEqualTo(OutageState.DOWN);
    assertThat(stateAfter(Duration.ofMinutes(1), false)).isEqualTo(OutageState.OUT);
    stateAfter(Duration.ofMinutes(4), true);
    assertThat(stateAfter(Duration.ofMinutes(2), true)).isNull();
    assertThat(stateAfter(Duration.ofMinutes(20), false))
        .as("a new outage started")
        .isEqualTo(OutageState.DOWN);
  }

  @Test
  void restartedProcessObservesDowntimeFirst() {
    storedOutages.put("disk", new Outage("disk", START.minus(Duration.ofDays(1)), false, true));
    assertThat(stateAfter(CHECK_INTERVAL, false)).isEqualTo(OutageState.DOWN);
    assertThat(stateAfter(Duration.ofMinutes(1), false)).isEqualTo(OutageState.OUT);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  @DisplayName("T10: an origin that flaps every 5 to 30 s is never out")
  void flappingOriginIsNeverOut(long seed) {
    var random = new Random(seed);
    boolean up = false;
    for (int i = 0; i < 1_000; i++) {
      var state = stateAfter(Duration.ofSeconds(5 + random.nextInt(26)), up);
      assertThat(Objects.requireNonNull(state).isOut()).as("flap %s", i).isFalse();
      up = !up;
    }
    assertThat(stateAfter(Duration.ofMinutes(2), false))
        .as("continuously down")
        .isEqualTo(OutageState.OUT);
  }

  @Test
  void unconfiguredOriginCountsAsDown() {
    storedOutages.put("gone", new Outage("gone", START, true, false));
    var decision = OutagePolicy.decide(policy, Map.of(), storedOutages, now);
    assertThat(decision.states()).containsEntry("gone", OutageState.LOST);
    assertThat(decision.differsFrom(storedOutages)).isTrue();
  }

  @Test
  void clockThatWentBackPostponesNeitherRebuildNorRecovery() {
    stateAfter(CHECK_INTERVAL, false);
    now = now.minus(Duration.ofDays(3650));
    assertThat(stateAfter(CHECK_INTERVAL, false)).isEqualTo(OutageState.DOWN);
    assertThat(stateAfter(Duration.ofMinutes(1), false)).isEqualTo(OutageState.OUT);
    stateAfter(CHECK_INTERVAL, true);
    now = now.minus(Duration.ofDays(3650));
    assertThat(stateAfter(Duration.ofMinutes(6), true)).isNull();
  }
}
