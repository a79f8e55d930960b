package io.kintsugi.common.health;

import io.kintsugi.contract.model.LabeledEnum;
import java.util.List;
import java.util.stream.Stream;

/// The kinds of [SafetyFinding]. Users see the label, which is also the key of the severity and the
/// texts in `safety-findings.properties`.
public enum SafetyCode implements LabeledEnum {
  OBJECTS_UNREADABLE,
  SEGMENTS_UNRECOVERABLE,
  OBJECTS_WITHOUT_SPARE,
  OBJECTS_WITHOUT_PARITY,
  OBJECTS_CONCENTRATED,
  OBJECTS_DEGRADED,
  UPLOADS_WITHOUT_SPARE,
  OBJECTS_UPLOADING,
  OBJECTS_NEED_EVERY_NODE,
  BUCKETS_UNDERPROTECTED,

  TREE_FILES_LOST,
  TREE_UNREACHABLE,
  TREE_INCOMPLETE,
  TREE_DISK_MISSING,
  TREE_SOURCE_DOWN,
  TREE_CORRUPT,
  TREE_PATHS_SKIPPED,
  TREE_COPIES_MISSING,
  TREE_CONFLICTS,
  TREE_NOT_VERIFIED,
  TREE_SINGLE_COPIES,

  HEALING_STOPPED,
  HEALING_OFF,

  ORIGIN_DOWN,
  ORIGIN_OUT,
  ORIGIN_DISABLED,
  ORIGIN_SAFE_MODE,
  ORIGIN_DEVICE_FAILING,
  ORIGIN_READ_ONLY,
  ORIGIN_FULL,
  ORIGIN_UNHEALTHY,
  ORIGIN_STALLED,
  ORIGIN_BUDGET_EXHAUSTED,
  ORIGIN_CANNOT_FLUSH,
  SHARED_DEVICE,
  DISKS_UNKNOWN,
  POOL_FULL,
  POOL_UNWRITABLE,
  POOL_FILLING,
  CLASS_FULL,
  CLASS_FILLING,
  CLASS_OVERFLOWING,
  CLASS_MOVES_BLOCKED,
  ORIGIN_WITHOUT_CLASS,

  REPLICA_BEHIND,
  REPLICA_INCOMPLETE,
  REPLICATION_IMPEDED,
  SITE_SWITCHING,
  VERSIONS_KEPT,

  COMPONENT_FAILED,
  COMPONENT_DEGRADED,
  DATABASE_UNCHECKED,
  DATE_UNCONFIRMED,
  CLUSTER_AT_RISK,
  ALERTS_CRITICAL,
  ALERTS_WARNING,
  CHANNELS_FAILING,
  NOTIFICATIONS_DROPPED,
  TASKS_FAILING,
  TASKS_PAUSED,
  INPUT_MISSING;

  /// Returns whether this finding describes the stored data, rather than the system around it.
  boolean isAboutData() {
    return Stream.of("OBJECTS_", "SEGMENTS_", "UPLOADS_", "TREE_").anyMatch(name()::startsWith);
  }

  /// Returns whether shards that cannot be reached cause this finding.
  boolean followsFromMissingShards() {
    return switch (this) {
      case OBJECTS_UNREADABLE, SEGMENTS_UNRECOVERABLE, OBJECTS_WITHOUT_SPARE, OBJECTS_DEGRADED ->
          true;
      default -> false;
    };
  }

  /// Returns whether the remedy of this finding is to wait for healing.
  boolean awaitsHealing() {
    return this == OBJECTS_WITHOUT_SPARE || this == OBJECTS_DEGRADED || this == ORIGIN_OUT;
  }

  /// Returns the components and alert rules whose problem this finding describes better.
  List<String> explains() {
    return switch (this) {
      case SEGMENTS_UNRECOVERABLE -> List.of("heal");
      case POOL_FILLING, CLASS_FILLING -> List.of("StorageCapacityWarning");
      case POOL_FULL, CLASS_FULL -> List.of("StorageCapacityWarning", "StorageCapacityCritical");
      case REPLICA_BEHIND, REPLICA_INCOMPLETE -> List.of("ReplicaBehind");
      case CHANNELS_FAILING -> List.of("ChannelFailing");
      case DATE_UNCONFIRMED -> List.of("DateUnconfirmed");
      default -> name().startsWith("ORIGIN_") ? List.of("origins") : List.of();
    };
  }
}
