package io.kintsugi.core.changelog;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The JSON in the column `policy.json`, and the Object Lock document of a bucket.

public final class PolicyDocuments {
  /// The scan policy.
  ///
  /// @param concurrentScanners 0 for automatic
  /// @param schedule null in a document of store format 4 or earlier
  public record StoredScanPolicy(
      long version,
      String defaultScanMode,
      long defaultScanIntervalMillis,
      double deepScanProbability,
      long bandwidthLimitMbps,
      int concurrentScanners,
      boolean skipSystemObjects,
      List<String> priorityBuckets,
      List<String> scanWindows,
      Map<String, Long> maxVerificationAgeMillis,
      @Nullable String schedule) {}

  /// The heal policy.
  ///
  /// @param throttleMbps null for automatic
  /// @param favorRepairs null in a document of store format 4 or earlier
  public record StoredHealPolicy(
      long version,
      int maxConcurrentHeals,
      long emergencyHealTimeoutMillis,
      boolean autoHealEnabled,
      boolean healVerificationRequired,
      Map<String, String> priorityMapping,
      int maxWorkers,
      int queueCapacity,
      @Nullable Long rebuildAfterMillis,
      @Nullable Long throttleMbps,
      @Nullable Boolean restripePaused,
      @Nullable Boolean favorRepairs) {}

  public record StoredSystemState(
      long version,
      String systemId,
      String status,
      Instant startedAt,
      int eventBufferSize,
      int maxConcurrentOperations) {}

  public record StoredPoolConfig(
      String strategy,
      int replicationFactor,
      long healthCheckIntervalMillis,
      boolean autoFailover,
      int minHealthyBackends) {}

  public record StoredRetentionPolicy(
      long version,
      List<StoredRetentionRule> rules,
      long tasksMillis,
      long alertsMillis,
      long auditMillis,
      long metricsMillis,
      @Nullable StoredLifecycleDocument document) {}

  public record StoredLifecycleDocument(String xml, @Nullable String transitionMinimumSize) {}

  public record StoredRetentionRule(
      String id,
      boolean enabled,
      String prefix,
      @Nullable Long expireAfterMillis,
      @Nullable Long noncurrentAfterMillis,
      int keepNoncurrent,
      boolean removeDeleteMarkers,
      @Nullable Long abortUploadsAfterMillis,
      @Nullable StoredRetentionFilter filter,
      @Nullable Instant expireAt,
      boolean plainPrefix,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) @Nullable List<StoredTransition> transitions) {}

  public record StoredTransition(
      String storageClass,
      boolean noncurrent,
      long afterMillis,
      @Nullable Instant at,
      int keepNoncurrent) {}

  public record StoredRetentionFilter(
      Map<String, String> tags, @Nullable Long largerThanBytes, @Nullable Long smallerThanBytes) {}

  public record StoredObjectLock(@Nullable StoredLockPeriod defaultRetention) {}

  public record StoredLockPeriod(String mode, int days, int years) {}

  private PolicyDocuments() {}
}
