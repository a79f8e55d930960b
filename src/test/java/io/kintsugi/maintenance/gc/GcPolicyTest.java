package io.kintsugi.maintenance.gc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogGcContract.OriginGarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifySample;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifyStats;
import io.kintsugi.contract.maintenance.GcContract.RunGc;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the safe-mode, eligibility and throttling decisions of GC.
class GcPolicyTest {
  private static final RunGc SCHEDULED = new RunGc(null, false);

  @Test
  void entersSafeModeAboveCountAndRatio() {
    assertThat(SafeModePolicy.reasonToEnter(List.of(new VerifySample("o", 1000, 100)))).isNull();
    assertThat(SafeModePolicy.reasonToEnter(List.of(new VerifySample("o", 1000, 101))))
        .isEqualTo("101 of the last 1000 verified shards were corrupt or stale");
    assertThat(SafeModePolicy.reasonToEnter(List.of(new VerifySample("o", 101, 101)))).isNotNull();
    assertThat(SafeModePolicy.reasonToEnter(List.of(new VerifySample("o", 100, 100)))).isNull();
    assertThat(SafeModePolicy.reasonToEnter(List.of(new VerifySample("o", 3000, 150))))
        .as("not above 5%")
        .isNull();
    assertThat(SafeModePolicy.reasonToEnter(List.of())).isNull();
  }

  @Test
  void ignoresCorruptionOutsideWindow() {
    var samples = new ArrayList<VerifySample>();
    for (int i = 0; i < 10; i++) {
      samples.add(new VerifySample("o", 100, 0));
    }
    samples.add(new VerifySample("o", 500, 500));
    assertThat(SafeModePolicy.reasonToEnter(samples)).isNull();
    assertThat(SafeModePolicy.reasonToEnter(samples.reversed())).isNotNull();
  }

  @Test
  void leavingSafeModeRequiresNewVerification() {
    var before = new VerifySample("o", 1000, 500);
    assertThat(SafeModePolicy.reasonToStay(new VerifyStats(List.of(before), "corruption", 0, 1000)))
        .isEqualTo("a scan must verify 1000 shards first, but only 0 were verified");
    assertThat(reasonToStay(1000, new VerifySample("o", 999, 0), before)).contains("999 were");
    assertThat(reasonToStay(1000, new VerifySample("o", 1000, 50), before)).isNull();
    assertThat(reasonToStay(1000, new VerifySample("o", 1000, 51), before))
        .isEqualTo("51 of 1000 shards verified in safe mode are corrupt or stale");
    assertThat(reasonToStay(30, new VerifySample("o", 30, 0), before))
        .as("all shards verified")
        .isNull();
    assertThat(reasonToStay(0, new VerifySample("o", 0, 0), before)).as("empty origin").isNull();
  }

  private static @Nullable String reasonToStay(
      long files, VerifySample inSafeMode, VerifySample before) {
    return SafeModePolicy.reasonToStay(
        new VerifyStats(List.of(inSafeMode, before), "corruption", 1, files));
  }

  @Test
  void requiresValidMarkerAndHealthyOrigin() {
    assertThat(GcEligibility.evaluate(null, stats(0, 0, null), SCHEDULED))
        .isInstanceOf(GcEligibility.Ineligible.class);
    for (var marker :
        List.of(
            MarkerState.NEW,
            MarkerState.BLANK,
            MarkerState.FOREIGN,
            MarkerState.UNREADABLE,
            MarkerState.KEY_MISMATCH)) {
      assertThat(
              GcEligibility.evaluate(
                  origin(HealthStatus.HEALTHY, marker), stats(0, 0, null), SCHEDULED))
          .isEqualTo(new GcEligibility.Ineligible("origin marker is " + marker));
    }
    for (var health : List.of(HealthStatus.UNHEALTHY, HealthStatus.UNKNOWN)) {
      assertThat(
              GcEligibility.evaluate(
                  origin(health, MarkerState.OURS), stats(0, 0, null), SCHEDULED))
          .isEqualTo(new GcEligibility.Ineligible("origin health is " + health));
    }
    assertThat(
            GcEligibility.evaluate(
                origin(HealthStatus.HEALTHY, MarkerState.OURS),
                stats(0, 0, "corruption"),
                new RunGc("o", false)))
        .isEqualTo(new GcEligibility.Ineligible("origin is in safe mode: corruption"));
    for (var health : List.of(HealthStatus.HEALTHY, HealthStatus.DEGRADED)) {
      assertThat(
              GcEligibility.evaluate(
                  origin(health, MarkerState.OURS), stats(0, 0, null), SCHEDULED))
          .isEqualTo(new GcEligibility.Eligible("aa"));
    }
  }

  @Test
  void orphansAboveLimitRequireConfirmation() {
    var healthy = origin(HealthStatus.HEALTHY, MarkerState.OURS);
    assertThat(GcEligibility.evaluate(healthy, stats(1000, 0, null), SCHEDULED))
        .isInstanceOf(GcEligibility.Eligible.class);
    assertThat(GcEligibility.evaluate(healthy, stats(1001, 4004, null), SCHEDULED))
        .isInstanceOf(GcEligibility.Eligible.class);
    assertThat(GcEligibility.evaluate(healthy, stats(1001, 4003, null), SCHEDULED))
        .isEqualTo(new GcEligibility.TooManyOrphans(1001, 4003));
    assertThat(GcEligibility.evaluate(healthy, stats(1001, 4003, null), new RunGc("o", false)))
        .isInstanceOf(GcEligibility.Eligible.class);
  }

  @Test
  void releaseCountsFilesThatAreStillInTheirGracePeriod() {
    var healthy = origin(HealthStatus.HEALTHY, MarkerState.OURS);
    var fresh = new OriginGarbageStats("o", 0, 0, 1001, 0, 0, 0, 0, 0, 10, null);
    assertThat(GcEligibility.evaluate(healthy, fresh, SCHEDULED))
        .isInstanceOf(GcEligibility.Eligible.class);
    assertThat(GcEligibility.evaluate(healthy, fresh, new RunGc(null, true)))
        .isEqualTo(new GcEligibility.TooManyOrphans(1001, 10));
    assertThat(GcEligibility.evaluate(healthy, fresh, new RunGc("o", true)))
        .isInstanceOf(GcEligibility.Eligible.class);
  }

  @Test
  void quarantinedFilesCountWhileNewOrphansExist() {
    var healthy = origin(HealthStatus.HEALTHY, MarkerState.OURS);
    assertThat(GcEligibility.evaluate(healthy, statsWithQuarantine(100, 901, 1000), SCHEDULED))
        .isEqualTo(new GcEligibility.TooManyOrphans(1001, 1000));
    assertThat(GcEligibility.evaluate(healthy, statsWithQuarantine(100, 900, 1000), SCHEDULED))
        .isInstanceOf(GcEligibility.Eligible.class);
    assertThat(GcEligibility.evaluate(healthy, statsWithQuarantine(0, 5000, 1000), SCHEDULED))
        .as("no new orphans")
        .isInstanceOf(GcEligibility.Eligible.class);
  }

  private static OriginGarbageStats statsWithQuarantine(
      long orphans, long quarantined, long files) {
    return new OriginGarbageStats("o", 0, 0, orphans, orphans, quarantined, 0, 0, 0, files, null);
  }

  private static OriginGarbageStats stats(
      long orphans, long files, @Nullable String safeModeReason) {
    return new OriginGarbageStats("o", 0, 0, orphans, orphans, 0, 0, 0, 0, files, safeModeReason);
  }

  static OriginState origin(HealthStatus health, MarkerState marker) {
    return new OriginState(
        "o",
        OriginKind.LOCAL,
        "/o",
        "o",
        100,
        health,
        marker,
        "aa",
        true,
        1,
        1,
        1,
        1,
        1,
        0,
        Instant.EPOCH,
        null,
        null,
        List.of(),
        null,
        null,
        null,
        null,
        false);
  }
}
