package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Decides what Object Lock permits.
///
/// Only a bucket with Object Lock accepts lock attributes, and its versioning stays enabled. No
/// write or delete marker replaces a version there, so a deletion by version id is the only
/// operation that needs [#preventsDeletion].
@Pure
public final class ObjectLockDecision {
  private static final List<String> LOCK_PREFIXES = List.of(VersionAttributes.LOCK_PREFIX);

  private ObjectLockDecision() {}

  public static boolean preventsDeletion(
      Map<String, String> attributes, Instant now, boolean bypassGovernance) {
    return "ON".equals(attributes.get(VersionAttributes.LEGAL_HOLD))
        || bindingRetention(attributes, now, bypassGovernance) != null;
  }

  /// Throws FORBIDDEN if an update shortens or removes a binding retention, or changes its mode.
  static void requireRetentionKept(
      Map<String, String> before,
      Map<String, String> after,
      Instant now,
      boolean bypassGovernance) {
    var current = bindingRetention(before, now, bypassGovernance);
    var next = ObjectRetention.fromAttributes(after);
    if (current != null
        && (next == null
            || next.mode() != current.mode()
            || next.until().isBefore(current.until()))) {
      throw KintsugiException.forbidden(
          "Cannot shorten the retention or change its mode: the version is locked in %s mode until %s"
              .formatted(current.mode(), current.until()));
    }
  }

  static @Nullable ObjectRetention bindingRetention(
      Map<String, String> attributes, Instant now, boolean bypassGovernance) {
    var retention = ObjectRetention.fromAttributes(attributes);
    if (retention == null || !now.isBefore(retention.until())) {
      return null;
    }
    return bypassGovernance && retention.mode() == ObjectRetention.Mode.GOVERNANCE
        ? null
        : retention;
  }

  /// Returns why the bucket cannot store these attributes, or null if it can.
  static @Nullable KintsugiException checkSupported(
      LockedBucket bucket, Map<String, String> attributes) {
    return bucket.objectLock() != null
            || attributes.isEmpty()
            || VersionAttributes.select(attributes, LOCK_PREFIXES).isEmpty()
        ? null
        : KintsugiException.invalid("Cannot lock the version: its bucket has no Object Lock");
  }

  static void requireSupported(LockedBucket bucket, Map<String, String> attributes) {
    var failure = checkSupported(bucket, attributes);
    if (failure != null) {
      throw failure;
    }
  }

  /// Adds the bucket's default retention to a new version that has none. The period starts at the
  /// later of two clocks, so that one slow clock cannot shorten it.
  public static ObjectInfo withDefaultRetention(LockedBucket bucket, ObjectInfo info) {
    var period = bucket.objectLock() == null ? null : bucket.objectLock().defaultRetention();
    if (period == null || ObjectRetention.fromAttributes(info.attributes()) != null) {
      return info;
    }
    var start =
        info.created().isAfter(bucket.databaseTime()) ? info.created() : bucket.databaseTime();
    var attributes = new HashMap<>(info.attributes());
    attributes.putAll(period.startingAt(start).toAttributes());
    return info.withAttributes(attributes);
  }
}
