package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.model.bucket.ObjectLockConfiguration;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Enforces the administrator's limit on new Object Lock retentions. A longer one is refused, not
/// shortened, because its writer would rely on a protection that the version does not have.
///
/// Failures are INVALID_REQUEST with the reason [FailureReason#RETENTION_TOO_LONG].
public final class RetentionCap {
  /// Ignores leap days, so that a default retention is accepted in every year or in none.
  private static final int DAYS_PER_YEAR = 365;

  /// Zero if there is no limit.
  private final LongSupplier maxMillis;

  public RetentionCap(LongSupplier maxMillis) {
    this.maxMillis = maxMillis;
  }

  /// Returns why a new version with these attributes is refused, or null if it is not. A version
  /// without a retention gets the bucket's default, which may be older than the limit.
  @Nullable KintsugiException checkNewVersion(LockedBucket bucket, Map<String, String> attributes) {
    var configuration = bucket.objectLock();
    if (configuration == null) {
      return null;
    }
    var retention = ObjectRetention.fromAttributes(attributes);
    return retention == null
        ? checkDefault(configuration)
        : checkDate(retention.until(), bucket.databaseTime());
  }

  void requireNewVersion(LockedBucket bucket, Map<String, String> attributes) {
    throwIfPresent(checkNewVersion(bucket, attributes));
  }

  /// A retention that exceeds the limit already may be kept or shortened in the same mode.
  void requireUpdate(Map<String, String> before, Map<String, String> after, Instant now) {
    var current = ObjectRetention.fromAttributes(before);
    var next = ObjectRetention.fromAttributes(after);
    if (next != null
        && (current == null
            || next.mode() != current.mode()
            || next.until().isAfter(current.until()))) {
      throwIfPresent(checkDate(next.until(), now));
    }
  }

  public void requireDefault(ObjectLockConfiguration configuration) {
    throwIfPresent(checkDefault(configuration));
  }

  private @Nullable KintsugiException checkDate(Instant until, Instant now) {
    return check(Duration.between(now, until), "A retention until " + until);
  }

  private @Nullable KintsugiException checkDefault(ObjectLockConfiguration configuration) {
    var period = configuration.defaultRetention();
    if (period == null) {
      return null;
    }
    long days = period.days() + (long) period.years() * DAYS_PER_YEAR;
    return check(Duration.ofDays(days), "The bucket's default retention of " + days + " days");
  }

  private @Nullable KintsugiException check(Duration period, String subject) {
    var max = Duration.ofMillis(maxMillis.getAsLong());
    if (max.isZero() || period.compareTo(max) <= 0) {
      return null;
    }
    return KintsugiException.invalid(
        "%s exceeds the maximum of %s days that the administrator has set (s3.max_lock_retention). Choose a shorter one."
            .formatted(subject, max.toDays()),
        FailureReason.RETENTION_TOO_LONG);
  }

  private static void throwIfPresent(@Nullable KintsugiException failure) {
    if (failure != null) {
      throw failure;
    }
  }
}
