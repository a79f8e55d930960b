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
  private static final Load NORMAL_LATENCY = new Load(2, 100, 4, 10);
  private static final Load HIGH_LATENCY = new Load(2, 100, 4, 40);

  private static AdaptiveHealRate after(
      AdaptiveHealRate initial, int seconds, Load load, boolean newScheduler) {
    var state = initial;
    for (int i = 0; i < seconds; i++) {
      state = state.next(load, newScheduler);
    }
    return state;
  }

  private static AdaptiveHealRate withBaseline() {
    return after(AdaptiveHealRate.INITIAL, 30, NORMAL_LATENCY, false);
  }

  /// Models clients whose latency rises linearly once the heal rate exceeds `knee`.
  private static Load loadAt(long rate, long knee) {
    double overload = Math.max(0, (rate - knee) / (double) knee);
    return new Load(2, 100, 4 + 8 * overload, 10 + 100 * overload);
  }

  /// Returns the rate for each simulated second.
  private static List<Long> rates(AdaptiveHealRate from, int seconds, long knee) {
    var rates = new ArrayList<Long>();
    var state = from;
    for (int second = 0; second < seconds; second++) {
      rates.add(state.bytesPerSecond());
      state = state.next(loadAt(state.bytesPerSecond(), knee), true);
    }
    return rates;
  }

  private static AdaptiveHealRate converged(long knee) {
    var state = withBaseline();
    for (int second = 0; second < 120; second++) {
      state = state.next(loadAt(state.bytesPerSecond(), knee), true);
    }
    return state;
  }

  @Test
  void unlimitedWithoutClients() {
    assertThat(after(AdaptiveHealRate.INITIAL, 60, Load.NONE, true).isBounded()).isFalse();
  }

  @Test
  @DisplayName("A9: under load heals start at the initial rate")
  void startsAtInitialRateUnderLoad() {
    assertThat(withBaseline().bytesPerSecond()).isEqualTo(AdaptiveHealRate.INITIAL_RATE);
    var learned = after(withBaseline(), 3, Load.NONE, false);
    assertThat(learned.isBounded()).isFalse();
    assertThat(learned.next(NORMAL_LATENCY, true).bytesPerSecond())
        .isEqualTo(AdaptiveHealRate.INITIAL_RATE);
  }

  @Test
  @DisplayName("A9: client activity limits the rate immediately")
  void clientActivityLimitsRateImmediately() {
    assertThat(AdaptiveHealRate.INITIAL.onClientActivity().bytesPerSecond())
        .isEqualTo(AdaptiveHealRate.MIN_RATE);
    var idle = after(withBaseline(), 3, Load.NONE, false);
    assertThat(idle.isBounded()).isFalse();
    assertThat(idle.onClientActivity().bytesPerSecond()).isEqualTo(AdaptiveHealRate.INITIAL_RATE);
    var bounded = after(withBaseline(), 20, NORMAL_LATENCY, true);
    assertThat(bounded.onClientActivity()).isEqualTo(bounded);
  }

  @Test
  void learnsBaselineAtMinimumRate() {
    var idle = after(AdaptiveHealRate.INITIAL, 10, Load.NONE, true);
    var first = idle.next(NORMAL_LATENCY, true);
    assertThat(first.bytesPerSecond()).isEqualTo(AdaptiveHealRate.MIN_RATE);
    var learned = after(first, 30, NORMAL_LATENCY, true);
    assertThat(learned.p99().baselineMillis()).isEqualTo(10);
    assertThat(learned.p50().baselineMillis()).isEqualTo(4);
    assertThat(learned.bytesPerSecond()).isGreaterThan(AdaptiveHealRate.INITIAL_RATE);
  }

  @Test
  @DisplayName("A9: high client latency reduces the rate within seconds")
  void highLatencyReducesRate() {
    var fast = after(withBaseline(), 60, NORMAL_LATENCY, true);
    assertThat(fast.bytesPerSecond()).isEqualTo(AdaptiveHealRate.MAX_RATE);
    var slow = after(fast, 11, HIGH_LATENCY, true);
    assertThat(slow.bytesPerSecond()).isEqualTo(AdaptiveHealRate.MIN_RATE);
  }

  @Test
  @DisplayName("A9: a higher median reduces the rate even if p99 is unchanged")
  void higherMedianReducesRate() {
    var fast = after(withBaseline(), 30, NORMAL_LATENCY, true);
    var second = fast.next(new Load(2, 100, 8, 10), true);
    var slow = second.next(new Load(2, 100, 8, 10), true);
    assertThat(slow.bytesPerSecond()).isEqualTo(second.bytesPerSecond() / 2);
    assertThat(slow.ceiling()).isEqualTo(second.bytesPerSecond());
  }

  @Test
  @DisplayName("A9: the rate never drops below the minimum")
  void neverDropsBelowMinimum() {
    var state = withBaseline();
    for (int second = 0; second < 600; second++) {
      state = state.next(new Load(500, 3, 900 + 50.0 * second, 5_000 + 100.0 * second), true);
      assertThat(state.bytesPerSecond()).isGreaterThanOrEqualTo(AdaptiveHealRate.MIN_RATE);
    }
  }

  @Test
  void slowdownAtMinimumRateBecomesBaseline() {
    var heavier = new Load(20, 900, 20, 60);
    var state = after(withBaseline(), 90, heavier, true);
    assertThat(state.p99().baselineMillis()).isBetween(45.0, 60.0);
    assertThat(state.ceiling()).as("the false ceiling is discarded").isZero();
    assertThat(state.bytesPerSecond()).isGreaterThan(AdaptiveHealRate.INITIAL_RATE);
  }

  @Test
  void inFlightRequestCountsAsActivity() {
    var bounded = withBaseline();
    assertThat(after(bounded, 20, new Load(1, 0, 0, 0), true).isBounded()).isTrue();
    assertThat(after(bounded, 2, Load.NONE, true).isBounded()).isTrue();
    assertThat(after(bounded, 3, Load.NONE, true).isBounded()).isFalse();
  }

  @Test
  @DisplayName("A9: a single latency spike is ignored")
  void ignoresSingleSpike() {
    var fast = after(withBaseline(), 20, NORMAL_LATENCY, true);
    var hiccup = fast.next(new Load(2, 100, 40, 400), true);
    assertThat(hiccup.ceiling()).isZero();
    assertThat(hiccup.next(NORMAL_LATENCY, true).bytesPerSecond())
        .isGreaterThan(fast.bytesPerSecond());
  }

  @Test
  @DisplayName("A9: the rate that slowed clients becomes the ceiling")
  void slowdownSetsCeiling() {
    var fast = after(withBaseline(), 20, NORMAL_LATENCY, true);
    var slowed = fast.next(HIGH_LATENCY, true).next(HIGH_LATENCY, true);
    assertThat(slowed.ceiling()).isGreaterThanOrEqualTo(fast.bytesPerSecond());
    assertThat(slowed.bytesPerSecond()).isEqualTo(slowed.ceiling() / 2);
    var stillSlowed = after(slowed, 3, HIGH_LATENCY, true);
    assertThat(stillSlowed.ceiling())
        .as("unchanged during one slowdown")
        .isEqualTo(slowed.ceiling());
    assertThat(stillSlowed.bytesPerSecond()).isLessThan(slowed.bytesPerSecond());
  }

  @Test
  @DisplayName("A9: the rate recovers to 75% of the ceiling in seconds and the rest in a minute")
  void growthSlowsNearCeiling() {
    var slowed = after(after(withBaseline(), 20, NORMAL_LATENCY, true), 2, HIGH_LATENCY, true);
    var recovered = after(slowed, 12, NORMAL_LATENCY, true);
    assertThat(recovered.bytesPerSecond())
        .isBetween(slowed.ceiling() * 3 / 4 - 1, slowed.ceiling() * 83 / 100);
    var minute = after(recovered, 40, NORMAL_LATENCY, true);
    assertThat(minute.bytesPerSecond()).isLessThanOrEqualTo(slowed.ceiling());
    assertThat(after(minute, 100, NORMAL_LATENCY, true).bytesPerSecond())
        .as("probes above the ceiling")
        .isGreaterThan(slowed.ceiling());
  }

  @Test
  @DisplayName("A9: a slowdown near the minimum rate does not pin the rate there")
  void ceilingHasLowerBound() {
    var low = after(after(withBaseline(), 11, HIGH_LATENCY, true), 6, NORMAL_LATENCY, true);
    assertThat(low.bytesPerSecond())
        .isGreaterThan(AdaptiveHealRate.MIN_RATE)
        .isLessThan(AdaptiveHealRate.MIN_CEILING / 2);
    var slowed = after(low, 2, HIGH_LATENCY, true);
    assertThat(slowed.ceiling()).isEqualTo(AdaptiveHealRate.MIN_CEILING);
    assertThat(after(slowed, 12, NORMAL_LATENCY, true).bytesPerSecond())
        .isGreaterThanOrEqualTo(AdaptiveHealRate.MIN_CEILING * 3 / 4);
  }

  @Test
  void elevatedLatencyEndsInitialProbe() {
    var fast = after(withBaseline(), 20, NORMAL_LATENCY, true);
    var elevated = after(fast, 5, new Load(2, 100, 4, 14.4), true);
    assertThat(elevated.ceiling()).isEqualTo(elevated.bytesPerSecond());
    var later = after(elevated, 20, new Load(2, 100, 4, 14.4), true);
    assertThat(later.bytesPerSecond()).isEqualTo(elevated.bytesPerSecond());
  }

  @Test
  void nextHealStartsBelowPreviousCeiling() {
    var converged = converged(6_000_000);
    assertThat(converged.ceiling()).isPositive();
    var between = after(converged, 60, NORMAL_LATENCY, false);
    assertThat(between.ceiling()).isEqualTo(converged.ceiling());
    assertThat(between.bytesPerSecond()).isEqualTo(converged.ceiling() / 2);
    var pause = after(between, 60, Load.NONE, true);
    assertThat(pause.isBounded()).isFalse();
    assertThat(pause.onClientActivity().bytesPerSecond()).isEqualTo(converged.ceiling() / 2);
  }

  @Test
  @DisplayName("A9: the ceiling expires after a long idle period")
  void ceilingExpiresWhenIdle() {
    var converged = converged(40_000_000);
    assertThat(
            after(converged, AdaptiveHealRate.CEILING_EXPIRY_SECONDS - 1, Load.NONE, true)
                .ceiling())
        .isEqualTo(converged.ceiling());
    assertThat(after(converged, AdaptiveHealRate.CEILING_EXPIRY_SECONDS, Load.NONE, true).ceiling())
        .isZero();
  }

  @ParameterizedTest
  @ValueSource(longs = {5_000_000, 20_000_000, 60_000_000, 200_000_000})
  @DisplayName("A9: with a known ceiling clients are slowed at most 1% of the time")
  void convergesBelowKnee(long knee) {
    var rates = rates(converged(knee), 1_000, knee);
    long slowed = rates.stream().filter(rate -> loadAt(rate, knee).p99Millis() > 15).count();
    double mean = rates.stream().mapToLong(rate -> rate).average().orElseThrow();
    assertThat(slowed).isLessThanOrEqualTo(10);
    assertThat(mean).isGreaterThan(0.6 * knee);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5})
  @DisplayName("A9: latency noise does not drive the rate to the minimum")
  void toleratesNoise(long seed) {
    var random = new Random(seed);
    long knee = 60_000_000;
    var state = withBaseline();
    long sum = 0;
    for (int second = 0; second < 1_200; second++) {
      var load = loadAt(state.bytesPerSecond(), knee);
      double noise = Math.exp(0.2 * random.nextGaussian());
      state =
          state.next(
              new Load(2, 100, load.p50Millis() * Math.sqrt(noise), load.p99Millis() * noise),
              true);
      sum += second < 200 ? 0 : state.bytesPerSecond();
    }
    assertThat(sum / 1_000).isGreaterThan(knee / 8);
  }

  @Test
  void adaptsToLowerKnee() {
    var rates = rates(converged(60_000_000), 300, 10_000_000);
    var late = rates.subList(150, 300);
    assertThat(late.stream().filter(rate -> rate > 12_000_000).count()).isLessThanOrEqualTo(4);
  }

  /// Models client latency that is proportional to the heal rate.
  @Test
  @DisplayName("A9: client p99 stays near its baseline while heals progress")
  void keepsLatencyNearBaseline() {
    LongToDoubleFunction p99 = rate -> 10 + rate / 4e6;
    var state = withBaseline();
    List<Double> latencies = new ArrayList<>();
    long moved = 0;
    for (int second = 0; second < 300; second++) {
      double millis = p99.applyAsDouble(state.bytesPerSecond());
      state = state.next(new Load(2, 100, 4, millis), true);
      latencies.add(millis);
      moved += state.bytesPerSecond();
    }
    var sorted = latencies.stream().sorted().toList();
    assertThat(sorted.get(sorted.size() / 2)).isLessThan(15);
    assertThat(sorted.get(sorted.size() * 99 / 100)).isLessThan(20);
    assertThat(moved / 300).isGreaterThan(2 * AdaptiveHealRate.MIN_RATE);
  }
}
