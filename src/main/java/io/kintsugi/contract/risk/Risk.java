package io.kintsugi.contract.risk;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import org.jspecify.annotations.Nullable;

/// A danger for which an action is refused until the caller accepts it by name. The labels are part
/// of the public API, and are listed in `docs/reference/risks.md`.
public enum Risk implements LabeledEnum {
  /// Stored data would be lost for good.
  DATA_LOSS,
  /// Stored data could not be read until the action is undone.
  UNREADABLE_DATA,
  /// Writes that succeed now would be refused.
  WRITES_STOP,
  /// Stored data would survive fewer losses.
  LOWER_PROTECTION,
  /// Data would go to, or stay in, a storage class that survives fewer losses.
  WEAKER_CLASS,
  /// Deleted data that can still be restored would be removed.
  PURGE,
  /// The provider of an origin would delete or archive its shards.
  EXPIRING_ORIGIN,
  /// An origin cannot flush, so a power cut loses what it has acknowledged.
  NO_FLUSH,
  /// A directory seems to lack the disk that belongs there.
  UNMOUNTED_DISK,
  /// A date that may be wrong would expire objects and end locks.
  DATE_JUMP,
  /// Expiry rules would delete existing objects.
  OBJECT_EXPIRY,
  /// Rights that were withdrawn would return, or restrictions that were added would end.
  WIDER_ACCESS,
  /// Spreading the stored data over the failure domains needs more space.
  EXTRA_SPACE,
  /// MinIO would take the store for a bucket, and may delete it.
  INSIDE_MINIO_DRIVE,
  /// An import would end without the objects that its source serves but does not list.
  HIDDEN_OBJECTS,
  /// A move could delete an upload that is still running at its source.
  RUNNING_UPLOADS,
  /// A copy would take the place of its source although it lacks some of the source's changes.
  INCOMPLETE_COPY;

  /// The detail of a refusal that holds the risk's label.
  public static final String DETAIL_NAME = "risk";

  /// Returns the CONFLICT that refuses an action. Clients repeat the call once the risk is
  /// accepted, so the action must not have changed anything yet.
  ///
  /// @param consequence what would happen, in numbers, and the safe alternative. It names no flag,
  ///   because each client adds its own way to accept.
  public KintsugiException refusal(String consequence) {
    return KintsugiException.of(FailureCode.CONFLICT, consequence, DETAIL_NAME, label());
  }

  /// Returns the risk for which an action was refused, or null for any other failure.
  public static @Nullable Risk refusedBy(Throwable failure) {
    var label = KintsugiException.from(failure).detail(DETAIL_NAME);
    return label == null ? null : LabeledEnum.find(Risk.class, label).orElse(null);
  }
}
