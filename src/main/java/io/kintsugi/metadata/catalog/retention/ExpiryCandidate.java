package io.kintsugi.metadata.catalog.retention;

import io.kintsugi.contract.retention.ExpiryKind;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.metadata.catalog.cluster.TrustedTime;
import io.kintsugi.metadata.catalog.object.ObjectLockDecision;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// A version or upload that a sweep examines.
///
/// @param position orders the rows of one key
/// @param since when it was created or, for a noncurrent version, replaced
/// @param noncurrentCount for a noncurrent version, how many newer ones exist; for a delete marker,
///   whether any exists
/// @param attributes empty if neither a rule nor Object Lock depends on them
record ExpiryCandidate(
    ExpiryKind kind,
    String key,
    UUID id,
    String position,
    long sizeBytes,
    Instant since,
    long noncurrentCount,
    Map<String, String> attributes) {

  /// Returns the first rule under which this has expired.
  Optional<RetentionRule> findExpiringRule(List<RetentionRule> rules, TrustedTime time) {
    return rules.stream()
        .filter(rule -> rule.selects(key, sizeBytes, attributes) && isExpired(rule, time))
        .findFirst();
  }

  /// A current version may be locked: it only gets a delete marker.
  boolean isLocked(TrustedTime time) {
    return kind == ExpiryKind.NONCURRENT_VERSIONS
        && ObjectLockDecision.preventsDeletion(attributes, time.now(), false);
  }

  boolean isDueForDeletion(List<RetentionRule> rules, TrustedTime time) {
    return findExpiringRule(rules, time).isPresent() && !isLocked(time);
  }

  private boolean isExpired(RetentionRule rule, TrustedTime time) {
    long ageMillis = time.ageOf(since).toMillis();
    boolean pastExpiry =
        rule.expireAfterMillis() == null
            ? rule.expireAt() != null && !time.now().isBefore(rule.expireAt())
            : reached(ageMillis, rule.expireAfterMillis());
    return switch (kind) {
      case OBJECTS -> pastExpiry;
      case NONCURRENT_VERSIONS ->
          noncurrentCount >= rule.keepNoncurrent()
              && reached(ageMillis, rule.noncurrentAfterMillis());
      // Removing a marker that still hides a version would make that version visible again.
      case DELETE_MARKERS ->
          noncurrentCount == 0
              && rule.filter() == null
              && (rule.removeDeleteMarkers() || pastExpiry);
      case UPLOADS -> reached(ageMillis, rule.abortUploadsAfterMillis());
      case TASKS, ALERTS, AUDIT -> false;
    };
  }

  private static boolean reached(long ageMillis, @Nullable Long limitMillis) {
    return limitMillis != null && ageMillis >= limitMillis;
  }
}
