package io.kintsugi.heal.throttle;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.heal.throttle.AdaptiveHealRate.Load;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.LongToDoubleFunction;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the heal rate controller against simulated client latency (A9).
class AdaptiveHealRateTest {
  private static final Load QUIET = new Load(2, 100, 4, 10);
  private static final Load FELT = new Load(2, 100, 4, 40);

  private static AdaptiveHealRate after(
      AdaptiveHealRate pace, int seconds, Load load, boolean healing) {
    var now = pace;
    for (int i = 0; i < seconds; i++) {
      now = now.next(load, healing);
    }
    return now;
  }

  private static AdaptiveHealRate busy() {
    return after(AdaptiveHealRate.START, 30, QUIET, false);
  }

  /// Models clients whose latency rises linearly once the heal rate exceeds `knee`.
  private static Load kneed(long rate, long knee) {
    double beyond = Math.max(0, (rate - knee) / (double) knee);
    return new Load(2, 100, 4 + 8 * beyond, 10 + 100 * beyond);
  }

  /// Returns the rate for each simulated second.
  private static List<Long> rates(AdaptiveHealRate from, int seconds, long knee) {
    var rates = new ArrayList<Long>();
    var now = from;
    for (int second = 0; second < seconds; second++) {
      rates.add(now.bytesPerSecond());
      now = now.next(kneed(now.bytesPerSecond(), knee), true);
    }
    return rates;
  }

  private static AdaptiveHealRate settled(long knee) {
    var now = busy();
    for (int second = 0; second < 120; second++) {
      now = now.next(kneed(now.bytesPerSecond(), knee), true);
    }
    return now;
  }

  @Test
  void aloneHealsGoAsFastAsTheyCan() {
    assertThat(after(AdaptiveHealRate.START, 60, Load.NONE, true).isBounded()).isFalse();
  }

  @Test
  @DisplayName("A9: under load heals start at the initial rate")
  void underLoadHealsBeginWithCaution() {
    assertThat(busy().bytesPerSecond()).isEqualTo(AdaptiveHealRate.CAUTIOUS);
    var learnt = after(busy(), 3, Load.NONE, false);
    assertThat(learnt.isBounded()).isFalse();
    assertThat(learnt.next(QUIET, true).bytesPerSecond()).isEqualTo(AdaptiveHealRate.CAUTIOUS);
  }

  @Test
  @DisplayName("A9: client activity limits the rate immediately")
  void whoeverComesWhileHealsAreAloneDoesNotWait() {
    assertThat(AdaptiveHealRate.START.woken().bytesPerSecond()).isEqualTo(AdaptiveHealRate.FLOOR);
    var known = after(busy(), 3, Load.NONE, false);
    assertThat(known.isBounded()).isFalse();
    assertThat(known.woken().bytesPerSecond()).isEqualTo(AdaptiveHealRate.CAUTIOUS);
    var bounded = after(busy(), 20, QUIET, true);
    assertThat(bounded.woken()).isEqualTo(bounded);
  }

  @Test
  void loadThatWasNeverSeenWithoutHealsIsLearntAtTheFloor() {
    var alone = after(AdaptiveHealRate.START, 10, Load.NONE, true);
    var first = alone.next(QUIET, true);
    assertThat(first.bytesPerSecond()).isEqualTo(AdaptiveHealRate.FLOOR);
    var learnt = after(first, 30, QUIET, true);
    assertThat(learnt.slowest().usualMillis()).isEqualTo(10);
    assertThat(learnt.usual().usualMillis()).isEqualTo(4);
    assertThat(learnt.bytesPerSecond()).isGreaterThan(AdaptiveHealRate.CAUTIOUS);
  }

  @Test
  @DisplayName("A9: high client latency reduces the rate within seconds")
  void whomHealsSlowDownTheyGiveWayTo() {
    var fast = after(busy(), 60, QUIET, true);
    assertThat(fast.bytesPerSecond()).isEqualTo(AdaptiveHealRate.TOP);
    var slow = after(fast, 11, FELT, true);
    assertThat(slow.bytesPerSecond()).isEqualTo(AdaptiveHealRate.FLOOR);
  }

  @Test
  @DisplayName("A9: a higher median reduces the rate even if p99 is unchanged")
  void slowerAnswersInTheMiddleCount() {
    var fast = after(busy(), 30, QUIET, true);
    var second = fast.next(new Load(2, 100, 8, 10), true);
    var slow = second.next(new Load(2, 100, 8, 10), true);
    assertThat(slow.bytesPerSecond()).isEqualTo(second.bytesPerSecond() / 2);
    assertThat(slow.ceiling()).isEqualTo(second.bytesPerSecond());
  }

  @Test
  @DisplayName("A9: the rate never drops below the minimum")
  void belowTheFloorItNeverGoes() {
    var now = busy();
    for (int second = 0; second < 600; second++) {
      now = now.next(new Load(500, 3, 900 + 50.0 * second, 5_000 + 100.0 * second), true);
      assertThat(now.bytesPerSecond()).isGreaterThanOrEqualTo(AdaptiveHealRate.FLOOR);
    }
  }

  @Test
  void aSlownessThatStaysAtTheFloorIsNotTheHealsAndBecomesTheUsual() {
    var heavier = new Load(20, 900, 20, 60);
    var now = after(busy(), 90, heavier, true);
    assertThat(now.slowest().usualMillis()).isBetween(45.0, 60.0);
    assertThat(now.ceiling()).as("the false ceiling is discarded").isZero();
    assertThat(now.bytesPerSecond()).isGreaterThan(AdaptiveHealRate.CAUTIOUS);
  }

  @Test
  void whoeverIsStillWaitingIsNotSilent() {
    var bounded = busy();
    assertThat(after(bounded, 20, new Load(1, 0, 0, 0), true).isBounded()).isTrue();
    assertThat(after(bounded, 2, Load.NONE, true).isBounded()).isTrue();
    assertThat(after(bounded, 3, Load.NONE, true).isBounded()).isFalse();
  }

  @Test
  @DisplayName("A9: a single latency spike is ignored")
  void oneSlowSecondIsBorne() {
    var fast = after(busy(), 20, QUIET, true);
    var hiccup = fast.next(new Load(2, 100, 40, 400), true);
    assertThat(hiccup.ceiling()).isZero();
    assertThat(hiccup.next(QUIET, true).bytesPerSecond()).isGreaterThan(fast.bytesPerSecond());
  }

  @Test
  @DisplayName("A9: the rate that slowed clients becomes the ceiling")
  void theRateAtWhichTheyWereFeltIsRemembered() {
    var fast = after(busy(), 20, QUIET, true);
    var felt = fast.next(FELT, true).next(FELT, true);
    assertThat(felt.ceiling()).isGreaterThanOrEqualTo(fast.bytesPerSecond());
    assertThat(felt.bytesPerSecond()).isEqualTo(felt.ceiling() / 2);
    var still = after(felt, 3, FELT, true);
    assertThat(still.ceiling()).as("unchanged during one slowdown").isEqualTo(felt.ceiling());
    assertThat(still.bytesPerSecond()).isLessThan(felt.bytesPerSecond());
  }

  @Test
  @DisplayName("A9: the rate recovers to 75% of the ceiling in seconds and the rest in a minute")
  void farBelowTheCeilingTheyAreFastAndNearItSlow() {
    var felt = after(after(busy(), 20, QUIET, true), 2, FELT, true);
    var calm = after(felt, 12, QUIET, true);
    assertThat(calm.bytesPerSecond())
        .isBetween(felt.ceiling() * 3 / 4 - 1, felt.ceiling() * 83 / 100);
    var minute = after(calm, 40, QUIET, true);
    assertThat(minute.bytesPerSecond()).isLessThanOrEqualTo(felt.ceiling());
    assertThat(after(minute, 100, QUIET, true).bytesPerSecond())
        .as("probes above the ceiling")
        .isGreaterThan(felt.ceiling());
  }

  @Test
  @DisplayName("A9: a slowdown near the minimum rate does not pin the rate there")
  void nearTheFloorNothingIsRemembered() {
    var low = after(after(busy(), 11, FELT, true), 6, QUIET, true);
    assertThat(low.bytesPerSecond())
        .isGreaterThan(AdaptiveHealRate.FLOOR)
        .isLessThan(AdaptiveHealRate.LEAST_CEILING / 2);
    var felt = after(low, 2, FELT, true);
    assertThat(felt.ceiling()).isEqualTo(AdaptiveHealRate.LEAST_CEILING);
    assertThat(after(felt, 12, QUIET, true).bytesPerSecond())
        .isGreaterThanOrEqualTo(AdaptiveHealRate.LEAST_CEILING * 3 / 4);
  }

  @Test
  void whatBeginsToBeFeltEndsTheFirstSearch() {
    var fast = after(busy(), 20, QUIET, true);
    var nearly = after(fast, 5, new Load(2, 100, 4, 14.4), true);
    assertThat(nearly.ceiling()).isEqualTo(nearly.bytesPerSecond());
    var later = after(nearly, 20, new Load(2, 100, 4, 14.4), true);
    assertThat(later.bytesPerSecond()).isEqualTo(nearly.bytesPerSecond());
  }

  @Test
  void theNextHealBeginsBelowTheCeilingOfTheLastOne() {
    var settled = settled(6_000_000);
    assertThat(settled.ceiling()).isPositive();
    var between = after(settled, 60, QUIET, false);
    assertThat(between.ceiling()).isEqualTo(settled.ceiling());
    assertThat(between.bytesPerSecond()).isEqualTo(settled.ceiling() / 2);
    var pause = after(between, 60, Load.NONE, true);
    assertThat(pause.isBounded()).isFalse();
    assertThat(pause.woken().bytesPerSecond()).isEqualTo(settled.ceiling() / 2);
  }

  @Test
  @DisplayName("A9: the ceiling expires after a long idle period")
  void aLongSilenceMakesThemForget() {
    var settled = settled(40_000_000);
    assertThat(after(settled, AdaptiveHealRate.FORGETTING_SECONDS - 1, Load.NONE, true).ceiling())
        .isEqualTo(settled.ceiling());
    assertThat(after(settled, AdaptiveHealRate.FORGETTING_SECONDS, Load.NONE, true).ceiling())
        .isZero();
  }

  @ParameterizedTest
  @ValueSource(longs = {5_000_000, 20_000_000, 60_000_000, 200_000_000})
  @DisplayName("A9: with a known ceiling clients are slowed at most 1% of the time")
  void theySettleBelowTheKnee(long knee) {
    var rates = rates(settled(knee), 1_000, knee);
    long felt = rates.stream().filter(rate -> kneed(rate, knee).p99Millis() > 15).count();
    double mean = rates.stream().mapToLong(rate -> rate).average().orElseThrow();
    assertThat(felt).isLessThanOrEqualTo(10);
    assertThat(mean).isGreaterThan(0.6 * knee);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5})
  @DisplayName("A9: latency noise does not drive the rate to the minimum")
  void theyBearNoise(long seed) {
    var random = new Random(seed);
    long knee = 60_000_000;
    var now = busy();
    long sum = 0;
    for (int second = 0; second < 1_200; second++) {
      var load = kneed(now.bytesPerSecond(), knee);
      double chance = Math.exp(0.2 * random.nextGaussian());
      now =
          now.next(
              new Load(2, 100, load.p50Millis() * Math.sqrt(chance), load.p99Millis() * chance),
              true);
      sum += second < 200 ? 0 : now.bytesPerSecond();
    }
    assertThat(sum / 1_000).isGreaterThan(knee / 8);
  }

  @Test
  void aFallOfWhatTheForegroundBearsIsFollowed() {
    var rates = rates(settled(60_000_000), 300, 10_000_000);
    var late = rates.subList(150, 300);
    assertThat(late.stream().filter(rate -> rate > 12_000_000).count()).isLessThanOrEqualTo(4);
  }

  /// Models client latency that is proportional to the heal rate.
  @Test
  @DisplayName("A9: client p99 stays near its baseline while heals progress")
  void itSettlesWhereHealsAreHardlyFelt() {
    LongToDoubleFunction p99 = rate -> 10 + rate / 4e6;
    var now = busy();
    List<Double> seen = new ArrayList<>();
    long moved = 0;
    for (int second = 0; second < 300; second++) {
      double millis = p99.applyAsDouble(now.bytesPerSecond());
      now = now.next(new Load(2, 100, 4, millis), true);
      seen.add(millis);
      moved += now.bytesPerSecond();
    }
    var sorted = seen.stream().sorted().toList();
    assertThat(sorted.get(sorted.size() / 2)).isLessThan(15);
    assertThat(sorted.get(sorted.size() * 99 / 100)).isLessThan(20);
    assertThat(moved / 300).isGreaterThan(2 * AdaptiveHealRate.FLOOR);
  }
}
