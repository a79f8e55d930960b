package io.kintsugi.metadata.backup;

import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.Pure;
import java.util.function.ToLongFunction;

/// Adjusts the expiry policies of a backup, so that nothing is deleted only because the backup
/// lacks something: a bucket, the rules of a bucket, or a longer history period.
@Pure
final class ExpiryRestorePolicy {
  private ExpiryRestorePolicy() {}

  /// Returns the global policy to restore.
  ///
  /// @param reachesUnknownBucket whether the global rules apply to a bucket that the backup lacks
  static RetentionPolicy forGlobal(
      RetentionPolicy saved, RetentionPolicy current, boolean reachesUnknownBucket) {
    var rules =
        saved.rules().stream()
            .map(rule ->
                reachesUnknownBucket && !current.rules().contains(rule) ? disable(rule) : rule)
            .toList();
    return new RetentionPolicy(
        saved.version(),
        rules,
        choosePeriod(RetentionPolicy::tasksMillis, saved, current),
        choosePeriod(RetentionPolicy::alertsMillis, saved, current),
        choosePeriod(RetentionPolicy::auditMillis, saved, current),
        choosePeriod(RetentionPolicy::metricsMillis, saved, current),
        saved.document());
  }

  /// Returns the policy for a bucket that has no rules in the backup. Its later rules are disabled
  /// instead of removed if they are all that exempts it from the global ones.
  static RetentionPolicy forBucketWithoutRules(
      RetentionPolicy saved, RetentionPolicy current, RetentionPolicy global) {
    if (global.rules().stream().noneMatch(RetentionRule::enabled)) {
      return saved;
    }
    var rules = current.rules().stream().map(ExpiryRestorePolicy::disable).toList();
    return new RetentionPolicy(
        saved.version(),
        rules,
        saved.tasksMillis(),
        saved.alertsMillis(),
        saved.auditMillis(),
        saved.metricsMillis(),
        rules.equals(current.rules()) ? current.document() : null);
  }

  /// A period that the backup leaves at its default does not shorten the current one.
  private static long choosePeriod(
      ToLongFunction<RetentionPolicy> period, RetentionPolicy saved, RetentionPolicy current) {
    long savedMillis = period.applyAsLong(saved);
    return savedMillis == period.applyAsLong(RetentionPolicy.DEFAULT)
        ? Math.max(savedMillis, period.applyAsLong(current))
        : savedMillis;
  }

  static RetentionRule disable(RetentionRule rule) {
    return new RetentionRule(
        rule.id(),
        /* enabled= */ false,
        rule.prefix(),
        rule.expireAfterMillis(),
        rule.noncurrentAfterMillis(),
        rule.keepNoncurrent(),
        rule.removeDeleteMarkers(),
        rule.abortUploadsAfterMillis(),
        rule.filter(),
        rule.expireAt(),
        rule.plainPrefix(),
        rule.transitions());
  }
}
