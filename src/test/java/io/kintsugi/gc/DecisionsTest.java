package io.kintsugi.gc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogGcContract.OriginLitter;
import io.kintsugi.contract.catalog.CatalogGcContract.Verdict;
import io.kintsugi.contract.catalog.CatalogGcContract.Verdicts;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the safe-mode, eligibility and throttling decisions of GC.
class DecisionsTest {
  @Test
  void anOriginIsBrakedWithMoreThanAHundredAndMoreThanOneInTwentyOfItsLastThousand() {
    assertThat(SafeModePolicy.reason(List.of(new Verdict("o", 1000, 100)))).isNull();
    assertThat(SafeModePolicy.reason(List.of(new Verdict("o", 1000, 101))))
        .isEqualTo("101 of the last 1000 verified shards were corrupt or stale");
    assertThat(SafeModePolicy.reason(List.of(new Verdict("o", 101, 101)))).isNotNull();
    assertThat(SafeModePolicy.reason(List.of(new Verdict("o", 100, 100)))).isNull();
    assertThat(SafeModePolicy.reason(List.of(new Verdict("o", 3000, 150)))).as("not above 5%").isNull();
    assertThat(SafeModePolicy.reason(List.of())).isNull();
  }

  @Test
  void whatWasFoundLongAgoIsNotWeighed() {
    var verdicts = new ArrayList<Verdict>();
    for (int i = 0; i < 10; i++) {
      verdicts.add(new Verdict("o", 100, 0));
    }
    verdicts.add(new Verdict("o", 500, 500));
    assertThat(SafeModePolicy.reason(verdicts)).isNull();
    assertThat(SafeModePolicy.reason(verdicts.reversed())).isNotNull();
  }

  @Test
  void aBrakeIsReleasedOnlyByWhatWasReadSince() {
    var before = new Verdict("o", 1000, 500);
    assertThat(SafeModePolicy.objection(new Verdicts(List.of(before), "rot", 0, 1000)))
        .isEqualTo("a scan must verify 1000 shards first, but only 0 were verified");
    assertThat(since(1000, new Verdict("o", 999, 0), before)).contains("999 were");
    assertThat(since(1000, new Verdict("o", 1000, 50), before)).isNull();
    assertThat(since(1000, new Verdict("o", 1000, 51), before))
        .isEqualTo("51 of 1000 shards verified in safe mode are corrupt or stale");
    assertThat(since(30, new Verdict("o", 30, 0), before)).as("all shards verified").isNull();
    assertThat(since(0, new Verdict("o", 0, 0), before)).as("empty origin").isNull();
  }

  private static @Nullable String since(long names, Verdict since, Verdict before) {
    return SafeModePolicy.objection(new Verdicts(List.of(since, before), "rot", 1, names));
  }

  @Test
  void nothingIsTakenAwayWhereTheOriginIsNotKnownToBeOursAndWell() {
    assertThat(GcEligibility.of(null, litter(0, 0, null), false))
        .isInstanceOf(GcEligibility.Refused.class);
    for (var marker : List.of("new", "blank", "foreign", "unreadable", "key-mismatch")) {
      assertThat(GcEligibility.of(origin("healthy", marker), litter(0, 0, null), false))
          .isEqualTo(new GcEligibility.Refused("origin marker is " + marker));
    }
    for (var health : List.of("unhealthy", "unknown")) {
      assertThat(GcEligibility.of(origin(health, "ours"), litter(0, 0, null), false))
          .isEqualTo(new GcEligibility.Refused("origin health is " + health));
    }
    assertThat(GcEligibility.of(origin("healthy", "ours"), litter(0, 0, "rot"), true))
        .isEqualTo(new GcEligibility.Refused("origin is in safe mode: rot"));
    for (var health : List.of("healthy", "degraded")) {
      assertThat(GcEligibility.of(origin(health, "ours"), litter(0, 0, null), false))
          .isEqualTo(new GcEligibility.Granted("aa"));
    }
  }

  @Test
  void moreThanAThousandAndOneInFiveOrphansAreNotBelievedUnasked() {
    var well = origin("healthy", "ours");
    assertThat(GcEligibility.of(well, litter(1000, 0, null), false))
        .isInstanceOf(GcEligibility.Granted.class);
    assertThat(GcEligibility.of(well, litter(1001, 4004, null), false))
        .isInstanceOf(GcEligibility.Granted.class);
    assertThat(GcEligibility.of(well, litter(1001, 4003, null), false))
        .isEqualTo(new GcEligibility.Doubted(1001, 4003));
    assertThat(GcEligibility.of(well, litter(1001, 4003, null), true))
        .isInstanceOf(GcEligibility.Granted.class);
  }

  @Test
  void orphansThatWentIntoQuarantineBeforeCountAsLongAsThereAreMore() {
    var well = origin("healthy", "ours");
    assertThat(GcEligibility.of(well, held(100, 901, 1000), false))
        .isEqualTo(new GcEligibility.Doubted(1001, 1000));
    assertThat(GcEligibility.of(well, held(100, 900, 1000), false))
        .isInstanceOf(GcEligibility.Granted.class);
    assertThat(GcEligibility.of(well, held(0, 5000, 1000), false))
        .as("no new orphans")
        .isInstanceOf(GcEligibility.Granted.class);
  }

  private static OriginLitter held(long orphans, long quarantined, long names) {
    return new OriginLitter("o", 0, 0, orphans, orphans, quarantined, 0, 0, 0, names, null);
  }

  @Test
  void theRestKeepsToTheRateAndLeavesFourFifthsOfTheTimeToOthers() {
    var pace = new GcThrottle(100);
    assertThat(pace.rest(50, 0)).isEqualTo(Duration.ofMillis(500));
    assertThat(pace.rest(50, 10_000_000)).isEqualTo(Duration.ofMillis(490));
    assertThat(pace.rest(50, 400_000_000)).isEqualTo(Duration.ofMillis(1600));
    assertThat(pace.rest(1, Duration.ofMinutes(5).toNanos())).isEqualTo(Duration.ofSeconds(10));
    assertThat(pace.rest(0, 0)).isPositive();
  }

  private static OriginLitter litter(long orphans, long names, @Nullable String braked) {
    return new OriginLitter("o", 0, 0, orphans, orphans, 0, 0, 0, 0, names, braked);
  }

  static OriginState origin(String health, String marker) {
    return new OriginState(
        "o",
        "local",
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
        List.of());
  }
}
