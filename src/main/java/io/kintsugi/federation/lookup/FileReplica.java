package io.kintsugi.federation.lookup;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.core.Pure;
import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// A copy of a key as it lies on an origin now, with what was read of it before.
///
/// @param order of its source among those of the tree
@Pure
public record FileReplica(
    Source source, int order, String path, FileStamp stamp, @Nullable FileRecord record) {
  /// Whether the record is of this very state of the file, as far as size and time tell.
  private boolean isRecorded() {
    return record != null
        && record.stamp().sizeBytes() == stamp.sizeBytes()
        && record.stamp().modified().equals(stamp.modified());
  }

  /// Other bytes were found under the same size and time.
  public boolean isRotten() {
    return isRecorded() && record != null && record.rotSha256() != null;
  }

  /// The hash that its bytes should have, as far as size and time tell; null: nobody knows.
  public @Nullable String expected() {
    return record != null && isRecorded() ? record.sha256() : null;
  }

  /// The hash that its bytes should have, where somebody may have written to them and hidden it:
  /// size and time are as they were, but not its tag. Null otherwise.
  @Nullable String doubtful() {
    return record != null
            && isRecorded()
            && !isRotten()
            && !Objects.equals(record.stamp().tag(), stamp.tag())
        ? record.sha256()
        : null;
  }

  /// Of its bytes; null if nobody has read them since anybody can have written to them.
  public @Nullable String sha256() {
    return record != null
            && isRecorded()
            && !isRotten()
            && Objects.equals(record.stamp().tag(), stamp.tag())
        ? record.sha256()
        : null;
  }

  /// The time that what replaces this is to bear, brought from another copy: that copy's own, so
  /// that what is brought late is no newer than what it is a copy of. Null where that would tell
  /// nothing, or lie: other bytes under the same size and time would be taken for rot.
  public @Nullable Instant timeBy(FileReplica donor) {
    var time = donor.stamp().modified();
    boolean same = stamp.sizeBytes() == donor.stamp().sizeBytes() && stamp.modified().equals(time);
    return (same && !isRotten()) || !time.isAfter(Instant.EPOCH) ? null : time;
  }

  /// Whether reading it would tell anything new.
  public boolean wantsReading() {
    return sha256() == null
        && !(isRotten() && record != null && Objects.equals(record.stamp().tag(), stamp.tag()));
  }
}
