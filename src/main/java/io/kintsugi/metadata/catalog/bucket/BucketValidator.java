package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.SoftDeleteChange;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.model.bucket.BucketNames;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Validates bucket names and settings.
@Pure
public final class BucketValidator {
  private static final Set<String> CLASSES = Set.of("critical", "important", "standard");
  private static final Set<String> SHORTAGE_POLICIES = Set.of("degrade", "refuse");

  private BucketValidator() {}

  static @Nullable String layoutWarning(ErasureLayout layout) {
    return layout.m() == 0 ? "Layout " + layout + " has no redundancy" : null;
  }

  public static void requireName(String name) {
    if (!BucketNames.isValid(name) && !BucketNames.isSystem(name)) {
      throw KintsugiException.invalid(
          "Invalid bucket name: use "
              + BucketNames.RULE
              + ". Each"
              + " dot-separated label must start and end with a letter or digit, and the name must"
              + " not be an IP address.");
    }
  }

  /// The paths of this bucket are those of MinIO's admin API. One that exists already stays usable.
  public static void requireNotReserved(String name) {
    if (name.equals("minio")) {
      throw KintsugiException.invalid(
          "Invalid bucket name: minio is reserved for MinIO's admin API. Choose another name.");
    }
  }

  static void requireClass(String bucketClass) {
    requireOneOf("class", bucketClass, CLASSES);
  }

  static void requireValidUpdate(UpdateBucket update) {
    VersioningMode.requireValidStatus(update.versioning());
    if (update.bucketClass() != null) {
      requireClass(update.bucketClass());
    }

    if (update.onShortage() != null) {
      requireOneOf("on_shortage", update.onShortage(), SHORTAGE_POLICIES);
    }
    if (update.remoteWrites() != null && isNegative(update.remoteWrites().maxBacklogBytes())) {
      throw KintsugiException.invalid("The limit on the backlog must not be negative");
    }
    if (update.softDelete() != null && update.name().startsWith(".")) {
      throw KintsugiException.invalid("An internal bucket cannot have soft delete");
    }
    var quota = update.quota();
    if (quota != null && (isNegative(quota.maxBytes()) || isNegative(quota.maxObjects()))) {
      throw KintsugiException.invalid("A quota must not be negative");
    }
  }

  /// A bucket without data has nothing to lose, so changing it is like creating it.
  static void requireProtectionKept(Bucket bucket, UpdateBucket update, PoolTopology topology) {
    if (Boolean.TRUE.equals(update.confirmLowerProtection())
        || (bucket.usage().storedVersions() == 0 && bucket.usage().partBytes() == 0)) {
      return;
    }
    var layout = Objects.requireNonNullElse(update.layout(), bucket.layout());
    String change = null;
    if (topology.lowersProtection(bucket.layout(), layout)) {
      change =
          "layout %s survives fewer losses of %s than %s"
              .formatted(
                  layout,
                  layout.m() >= bucket.layout().m() && topology.spansNodes()
                      ? "nodes or zones"
                      : "disks",
                  bucket.layout());
    } else if (bucket.strategy() == PlacementStrategy.REPLICATED
        && update.strategy() != null
        && update.strategy() != PlacementStrategy.REPLICATED) {
      change = "layout %s would replace the copies on every origin".formatted(layout);
    }
    if (change != null) {
      throw Risk.LOWER_PROTECTION
          .refusal(
              "Cannot lower the protection of bucket %s: %s, and its %d versions would be re-encoded."
                  .formatted(bucket.name(), change, bucket.usage().storedVersions()))
          .withDetails(
              Map.of(FailureReason.DETAIL_NAME, FailureReason.LOWERS_PROTECTION.toString()));
    }
  }

  static void requireRetainedKept(Bucket bucket, @Nullable SoftDeleteChange change) {
    if (change == null || change.seconds() >= bucket.softDeleteSeconds()) {
      return;
    }
    if (change.shorteningRefusal() != null) {
      throw KintsugiException.forbidden(
          "Cannot shorten the soft delete of bucket %s. %s"
              .formatted(bucket.name(), change.shorteningRefusal()));
    }
    long retained = bucket.usage().retainedVersions();
    if (!change.confirmed() && retained > 0) {
      throw Risk.PURGE.refusal(
          "Cannot shorten the soft delete of bucket %s: its %s retained versions would be purged sooner."
              .formatted(bucket.name(), retained));
    }
  }

  private static boolean isNegative(@Nullable Long limit) {
    return limit != null && limit < 0;
  }

  private static void requireOneOf(String field, String value, Set<String> allowed) {
    if (!allowed.contains(value)) {
      throw KintsugiException.invalid(
          field + " must be one of " + allowed.stream().sorted().toList());
    }
  }
}
