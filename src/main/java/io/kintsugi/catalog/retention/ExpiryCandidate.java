package io.kintsugi.catalog.retention;

import io.kintsugi.contract.retention.ExpiryKind;
import io.kintsugi.contract.retention.RetentionRule;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// A version or upload that a sweep examines.
///
/// @param position orders the rows of one key
/// @param since when it was created or, for a noncurrent version, replaced
/// @param noncurrentCount for a noncurrent version, how many newer ones exist; for a delete marker,
///   whether any exists
record ExpiryCandidate(
    ExpiryKind kind,
    String key,
    UUID id,
    String position,
    long sizeBytes,
    Instant since,
    long noncurrentCount) {

  /// Returns the first rule under which this has expired.
  Optional<RetentionRule> findExpiringRule(List<RetentionRule> rules, Instant now) {
    long ageMillis = Duration.between(since, now).toMillis();
    return rules.stream()
        .filter(rule -> key.startsWith(rule.prefix()) && isExpired(rule, ageMillis))
        .findFirst();
  }

  private boolean isExpired(RetentionRule rule, long ageMillis) {
    return switch (kind) {
      case OBJECTS -> reached(ageMillis, rule.expireAfterMillis());
      case NONCURRENT_VERSIONS ->
          noncurrentCount >= rule.keepNoncurrent()
              && reached(ageMillis, rule.noncurrentAfterMillis());
      // Removing a marker that still hides a version would make that version visible again.
      case DELETE_MARKERS ->
          noncurrentCount == 0
              && (rule.removeDeleteMarkers() || reached(ageMillis, rule.expireAfterMillis()));
      case UPLOADS -> reached(ageMillis, rule.abortUploadsAfterMillis());
      case TASKS, ALERTS, AUDIT -> false;
    };
  }

  private static boolean reached(long ageMillis, @Nullable Long limitMillis) {
    return limitMillis != null && ageMillis >= limitMillis;
  }
}
