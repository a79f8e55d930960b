package io.kintsugi.common.journal;

import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSchedule;
import io.kintsugi.core.Pure;
import io.kintsugi.core.changelog.PolicyDocuments.StoredHealPolicy;
import io.kintsugi.core.changelog.PolicyDocuments.StoredScanPolicy;
import java.util.Objects;

/// Translates the scan and heal policies of store format 4 and earlier, in which a default value
/// stood for "automatic".
///
/// Such a document is recognized by the member that it lacks, and every document written since has
/// that member. A number is therefore reinterpreted at most once, whether the document comes from
/// the catalog, the journal or a backup.
@Pure
final class StoredPolicyUpgrade {
  /// The value of `concurrentScanners` that means automatic.
  static final int AUTO_SCANNERS = 0;

  private static final int FORMER_SCANNERS = 4;
  private static final long FORMER_INTERVAL_MILLIS = 86_400_000;
  private static final double FORMER_DEEP_PROBABILITY = 0.1;
  private static final long FORMER_THROTTLE_MBPS = 50;

  private StoredPolicyUpgrade() {}

  static StoredScanPolicy upgrade(StoredScanPolicy policy) {
    if (policy.schedule() != null) {
      return policy;
    }
    boolean allowedRollingScans =
        policy.defaultScanMode().equals(ScanMode.NORMAL.label())
            && policy.defaultScanIntervalMillis() == FORMER_INTERVAL_MILLIS
            && policy.deepScanProbability() == FORMER_DEEP_PROBABILITY
            && !policy.skipSystemObjects();
    return new StoredScanPolicy(
        policy.version(),
        policy.defaultScanMode(),
        policy.defaultScanIntervalMillis(),
        policy.deepScanProbability(),
        policy.bandwidthLimitMbps(),
        policy.concurrentScanners() == FORMER_SCANNERS
            ? AUTO_SCANNERS
            : policy.concurrentScanners(),
        policy.skipSystemObjects(),
        policy.priorityBuckets(),
        policy.scanWindows(),
        policy.maxVerificationAgeMillis(),
        (allowedRollingScans ? ScanSchedule.AUTO : ScanSchedule.FULL).label());
  }

  static StoredHealPolicy upgrade(StoredHealPolicy policy) {
    if (policy.favorRepairs() != null) {
      return policy;
    }
    long throttleMbps = Objects.requireNonNullElse(policy.throttleMbps(), FORMER_THROTTLE_MBPS);
    return new StoredHealPolicy(
        policy.version(),
        policy.maxConcurrentHeals(),
        policy.emergencyHealTimeoutMillis(),
        policy.autoHealEnabled(),
        policy.healVerificationRequired(),
        policy.priorityMapping(),
        policy.maxWorkers(),
        policy.queueCapacity(),
        policy.rebuildAfterMillis(),
        throttleMbps == FORMER_THROTTLE_MBPS ? null : policy.throttleMbps(),
        policy.restripePaused(),
        /* favorRepairs= */ throttleMbps > FORMER_THROTTLE_MBPS);
  }
}
