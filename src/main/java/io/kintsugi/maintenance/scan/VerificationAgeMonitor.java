package io.kintsugi.maintenance.scan;

import io.kintsugi.contract.maintenance.ScanContract.VerificationStatus;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.model.scan.ScanWindows;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.Schedules;
import io.kintsugi.maintenance.scan.plan.VerificationAgePlanner;
import io.kintsugi.maintenance.scan.plan.VerificationAgePlanner.BucketAge;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Measures the buckets that have a maximum verification age, and asks for a scan when data is due.
///
/// A measurement reads all catalog rows of a bucket, so it runs only twenty times per maximum age,
/// and at least hourly. That interval also spaces the scans for data that stays unreadable.
final class VerificationAgeMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(VerificationAgeMonitor.class);
  private static final int CHECKS_PER_MAX_AGE = 20;
  private static final long MAX_CHECK_INTERVAL_MILLIS = 3_600_000;
  private static final Duration RETRY_DELAY = Duration.ofSeconds(10);
  private static final double BYTES_PER_MEGABYTE = 1e6;

  private final RuntimeEnvironment env;
  private final Runnable onDataDue;
  private Map<String, Long> maxAges = Map.of();
  private @Nullable List<BucketAge> ages;
  private Instant nextCheck = Instant.EPOCH;
  private Instant measuredAt = Instant.EPOCH;
  private boolean outdated;

  /// Unreachable during a measurement.
  private Instant restsUntil = Instant.MIN;

  VerificationAgeMonitor(RuntimeEnvironment env, Runnable onDataDue) {
    this.env = env;
    this.onDataDue = onDataDue;
  }

  /// Refreshes the status on the next tick, without asking for a scan.
  void invalidate() {
    outdated = true;
  }

  void tick(ScanPolicy policy) {
    var start = env.monotonicNow();
    var now = env.clock().instant();
    boolean checkDue =
        !start.isBefore(nextCheck) || !policy.maxVerificationAgeMillis().equals(maxAges);
    if (start.isBefore(restsUntil)
        || !(checkDue || outdated)
        || !env.awaitNodeStart().isComplete()) {
      return;
    }
    maxAges = policy.maxVerificationAgeMillis();
    outdated = false;
    if (maxAges.isEmpty()) {
      ages = List.of();
      return;
    }
    restsUntil = Instant.MAX;
    new VerificationAgePlanner(env)
        .measure(policy)
        .onSuccess(measured -> {
          ages = measured;
          measuredAt = now;
          if (checkDue) {
            long intervalMillis = Collections.min(maxAges.values()) / CHECKS_PER_MAX_AGE;
            nextCheck =
                env.monotonicNow().plusMillis(Math.min(MAX_CHECK_INTERVAL_MILLIS, intervalMillis));
            if (measured.stream().anyMatch(bucket -> !bucket.age().due().isEmpty())) {
              onDataDue.run();
            }
          }
        })
        .onFailure(cause -> {
          ages = null;
          nextCheck = env.monotonicNow().plus(RETRY_DELAY);
          LOG.warn(
              "Failed to measure verification ages error={}", KintsugiException.from(cause).text());
        })
        .onComplete(_ -> restsUntil = Schedules.afterCostlyRun(start, env.monotonicNow()));
  }

  /// Returns null while the ages are unknown.
  @Nullable VerificationStatus status(ScanPolicy policy, @Nullable Instant remoteOldest) {
    if (ages == null) {
      return null;
    }
    double requiredRate =
        ages.stream()
            .mapToDouble(bucket -> bucket.age().storedBytes() * 1000.0 / bucket.maxAgeMillis())
            .sum();
    double allowedRate =
        policy.bandwidthLimitMbps()
            * BYTES_PER_MEGABYTE
            * ScanWindows.openFraction(policy.scanWindows());
    return new VerificationStatus(
        ages.stream().mapToDouble(this::ageRatio).max().orElse(0),
        allowedRate == 0 ? 0 : requiredRate / allowedRate,
        remoteOldest);
  }

  /// Names the buckets that exceed their maximum age, or returns null.
  @Nullable String overdueReason() {
    var names =
        Objects.requireNonNullElse(ages, List.<BucketAge>of()).stream()
            .filter(bucket -> ageRatio(bucket) > 1)
            .map(BucketAge::bucket)
            .sorted()
            .toList();
    return names.isEmpty()
        ? null
        : "Maximum verification age exceeded in " + String.join(", ", names);
  }

  private double ageRatio(BucketAge bucket) {
    var oldest = bucket.age().oldest();
    return oldest == null
        ? 0
        : Math.max(
            0, (double) Duration.between(oldest, measuredAt).toMillis() / bucket.maxAgeMillis());
  }
}
