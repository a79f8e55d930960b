package io.kintsugi.metadata.settings;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ChangeHealPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ChangeScanPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.StartSystem;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.SystemState;
import io.kintsugi.contract.model.bucket.BucketNames;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSchedule;
import io.kintsugi.contract.model.scan.ScanWindows;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Defines the default policies, merges partial updates into them and validates the result.
@Pure
final class RuntimeSettingsValidator {

  static final Set<String> BUCKET_CLASSES =
      Set.of("critical_buckets", "important_buckets", "standard_buckets");
  private static final long MIN_INTERVAL_MILLIS = Duration.ofMinutes(1).toMillis();
  private static final long MAX_INTERVAL_MILLIS = Duration.ofDays(366).toMillis();
  private static final int MAX_WORKERS = 256;
  private static final int MAX_WINDOWS = 24;

  /// At lower rates, concurrent verifications of packs would time out.
  private static final int MIN_THROTTLE_MBPS = 10;

  private static final int MAX_THROTTLE_MBPS = 1_000_000;
  private static final int MAX_QUEUE_SIZE = 10_000_000;
  private static final int MAX_PRIORITY_BUCKETS = 1_000;

  private final Map<String, String> problemsByField = new TreeMap<>();
  private @Nullable String firstProblem;

  static Policies defaults(String systemId, Instant now) {
    return new Policies(
        new ScanPolicy(
            1,
            ScanMode.NORMAL,
            Duration.ofDays(1).toMillis(),
            /* deepScanProbability= */ 0.1,
            0,
            /* concurrentScanners= */ null,
            false,
            List.of(),
            List.of(),
            Map.of(),
            ScanSchedule.AUTO),
        new HealPolicy(
            1,
            8,
            Duration.ofMinutes(5).toMillis(),
            true,
            true,
            Map.of(
                "critical_buckets", Priority.EMERGENCY,
                "important_buckets", Priority.HIGH,
                "standard_buckets", Priority.NORMAL),
            16,
            50_000,
            null,
            null,
            null,
            false),
        new SystemState(1, systemId, RunState.RUNNING, now, 10_000, 1_000));
  }

  static ScanPolicy applyChange(ScanPolicy old, ChangeScanPolicy change) {
    var maxAges = new TreeMap<>(old.maxVerificationAgeMillis());
    maxAges.putAll(requireNonNullElse(change.maxVerificationAgeMillis(), Map.of()));
    maxAges.values().removeIf(millis -> millis == ScanPolicy.NO_MAX_AGE);
    return new ScanPolicy(
        old.version() + 1,
        requireNonNullElse(change.defaultScanMode(), old.defaultScanMode()),
        requireNonNullElse(change.defaultScanIntervalMillis(), old.defaultScanIntervalMillis()),
        requireNonNullElse(change.deepScanProbability(), old.deepScanProbability()),
        requireNonNullElse(change.bandwidthLimitMbps(), old.bandwidthLimitMbps()),
        applyLimit(change.concurrentScanners(), old.concurrentScanners()),
        requireNonNullElse(change.skipSystemObjects(), old.skipSystemObjects()),
        requireNonNullElse(change.priorityBuckets(), old.priorityBuckets()),
        requireNonNullElse(change.scanWindows(), old.scanWindows()),
        maxAges,
        requireNonNullElse(change.schedule(), old.schedule()));
  }

  static HealPolicy applyChange(HealPolicy old, ChangeHealPolicy change) {
    var mapping = new TreeMap<>(old.priorityMapping());
    if (change.priorityMapping() != null) {
      mapping.putAll(change.priorityMapping());
    }
    return new HealPolicy(
        old.version() + 1,
        requireNonNullElse(change.maxConcurrentHeals(), old.maxConcurrentHeals()),
        requireNonNullElse(change.emergencyHealTimeoutMillis(), old.emergencyHealTimeoutMillis()),
        requireNonNullElse(change.autoHealEnabled(), old.autoHealEnabled()),
        requireNonNullElse(change.healVerificationRequired(), old.healVerificationRequired()),
        mapping,
        old.maxWorkers(),
        old.queueCapacity(),
        requireNonNullElse(change.rebuildAfterMillis(), old.effectiveRebuildAfterMillis()),
        applyLimit(change.throttleMbps(), old.throttleMbps()),
        requireNonNullElse(change.restripePaused(), old.pausesRestripes()),
        requireNonNullElse(change.favorRepairs(), old.favorRepairs()));
  }

  /// Returns the limit after a change, or null if it is automatic.
  private static <N extends Number> @Nullable N applyLimit(@Nullable N change, @Nullable N old) {
    if (change == null) {
      return old;
    }
    return change.longValue() == RuntimeSettingsContract.AUTO ? null : change;
  }

  /// Returns `old` unchanged if the request has no scan settings.
  static ScanPolicy applyStart(ScanPolicy old, StartSystem start) {
    if (start.defaultScanMode() == null && start.scanIntervalMillis() == null) {
      return old;
    }
    return applyChange(
        old,
        new ChangeScanPolicy(
            null,
            start.defaultScanMode(),
            start.scanIntervalMillis(),
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null));
  }

  /// Returns `old` unchanged if the request has no heal settings.
  static HealPolicy applyStart(HealPolicy old, StartSystem start) {
    if (start.maxWorkers() == null && start.queueCapacity() == null) {
      return old;
    }
    return new HealPolicy(
        old.version() + 1,
        old.maxConcurrentHeals(),
        old.emergencyHealTimeoutMillis(),
        old.autoHealEnabled(),
        old.healVerificationRequired(),
        old.priorityMapping(),
        requireNonNullElse(start.maxWorkers(), old.maxWorkers()),
        requireNonNullElse(start.queueCapacity(), old.queueCapacity()),
        old.rebuildAfterMillis(),
        old.throttleMbps(),
        old.restripePaused(),
        old.favorRepairs());
  }

  static SystemState applyStart(SystemState old, StartSystem start, Instant now) {
    boolean running = old.status() == RunState.RUNNING;
    return new SystemState(
        old.version() + 1,
        old.systemId(),
        RunState.RUNNING,
        running ? old.startedAt() : now,
        requireNonNullElse(start.eventBufferSize(), old.eventBufferSize()),
        requireNonNullElse(start.maxConcurrentOperations(), old.maxConcurrentOperations()));
  }

  static SystemState applyStop(SystemState old) {
    return new SystemState(
        old.version() + 1,
        old.systemId(),
        RunState.STOPPED,
        old.startedAt(),
        old.eventBufferSize(),
        old.maxConcurrentOperations());
  }

  /// A bucket name that the previous policy has is accepted, so that it blocks no other change.
  RuntimeSettingsValidator validate(ScanPolicy policy, ScanPolicy previous) {
    long intervalMillis = policy.defaultScanIntervalMillis();
    check(
        intervalMillis >= MIN_INTERVAL_MILLIS && intervalMillis <= MAX_INTERVAL_MILLIS,
        "default_scan_interval",
        "must be from 1m to 366d");
    double probability = policy.deepScanProbability();
    check(probability >= 0 && probability <= 1, "deep_scan_probability", "must be from 0 to 1");
    long megabytes = policy.bandwidthLimitMbps();
    check(
        megabytes >= 0 && megabytes <= 1_000_000,
        "bandwidth_limit_mbps",
        "must be 0 (no limit) to 1000000");
    checkLimit("concurrent_scanners", policy.concurrentScanners(), 1, 64);
    var buckets = policy.priorityBuckets();
    check(
        buckets.size() <= MAX_PRIORITY_BUCKETS,
        "priority_buckets",
        "must have at most " + MAX_PRIORITY_BUCKETS + " names");
    for (var bucket : buckets) {
      check(
          BucketNames.isWellFormed(bucket)
              || BucketNames.isSystem(bucket)
              || previous.priorityBuckets().contains(bucket),
          "priority_buckets",
          "'" + bucket + "' is not a bucket name");
    }
    check(
        policy.scanWindows().size() <= MAX_WINDOWS,
        "scan_windows",
        "must have at most " + MAX_WINDOWS + " entries");
    for (var window : policy.scanWindows()) {
      check(
          ScanWindows.isValid(window),
          "scan_windows",
          "'" + window + "' is not a UTC time range such as 22:00-06:00");
    }
    policy
        .maxVerificationAgeMillis()
        .forEach((bucket, millis) ->
            check(
                millis >= 1_000 && millis <= MAX_INTERVAL_MILLIS,
                "max_verification_age." + bucket,
                "must be from 1s to 366d, or never"));
    return this;
  }

  RuntimeSettingsValidator validate(HealPolicy policy) {
    checkRange("max_concurrent_heals", policy.maxConcurrentHeals(), 1, MAX_WORKERS);
    checkRange("heal.max_workers", policy.maxWorkers(), 1, MAX_WORKERS);
    checkRange("heal.queue_capacity", policy.queueCapacity(), 1, MAX_QUEUE_SIZE);
    checkLimit("throttle_mbps", policy.throttleMbps(), MIN_THROTTLE_MBPS, MAX_THROTTLE_MBPS);
    long timeoutMillis = policy.emergencyHealTimeoutMillis();
    check(
        timeoutMillis >= 1_000 && timeoutMillis <= Duration.ofDays(1).toMillis(),
        "emergency_heal_timeout",
        "must be from 1s to 24h");
    long rebuildMillis = policy.effectiveRebuildAfterMillis();
    check(
        rebuildMillis == HealPolicy.NEVER
            || (rebuildMillis >= 1_000 && rebuildMillis <= MAX_INTERVAL_MILLIS),
        "rebuild_after",
        "must be from 1s to 366d, or never");
    for (var name : policy.priorityMapping().keySet()) {
      check(
          BUCKET_CLASSES.contains(name),
          "priority_mapping",
          "'" + name + "' is not one of critical_buckets, important_buckets, standard_buckets");
    }
    return this;
  }

  RuntimeSettingsValidator validate(SystemState system) {
    checkRange("coordinator.event_buffer_size", system.eventBufferSize(), 1, MAX_QUEUE_SIZE);
    checkRange(
        "coordinator.max_concurrent_operations", system.maxConcurrentOperations(), 1, 1_000_000);
    return this;
  }

  private void checkLimit(String field, @Nullable Number limit, long min, long max) {
    if (limit != null) {
      checkRange(field, limit.longValue(), min, max);
    }
  }

  private void checkRange(String field, long value, long min, long max) {
    check(
        value >= min && value <= max, field, "must be %d to %d, not %d".formatted(min, max, value));
  }

  private void check(boolean valid, String field, String problem) {
    if (!valid) {
      problemsByField.merge(field, problem, (a, b) -> a + "; " + b);
      firstProblem = requireNonNullElse(firstProblem, field + " " + problem);
    }
  }

  /// Throws INVALID_REQUEST for one invalid field and VALIDATION_ERROR for several.
  void throwIfInvalid() {
    if (firstProblem != null) {
      throw new KintsugiException(
          problemsByField.size() == 1 ? FailureCode.INVALID_REQUEST : FailureCode.VALIDATION_ERROR,
          firstProblem,
          problemsByField);
    }
  }
}
