package io.kintsugi.storage.tree.lookup;

import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.core.Pure;
import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// One replica of a key: the file's current fingerprint on an origin and its catalog record.
///
/// @param sourceIndex the position of the source in the tree definition
/// @param record the result of the last hashing, which may describe an older file; null if none
/// @param linkedKey the key of the file that a lookup reached through a symbolic link, or null
/// @param inArchive whether the tree neither accepts writes nor repairs files
@Pure
public record FileReplica(
    Source source,
    int sourceIndex,
    String path,
    Fingerprint fingerprint,
    @Nullable FileRecord record,
    @Nullable String linkedKey,
    boolean inArchive) {
  public FileReplica(
      Source source,
      int sourceIndex,
      String path,
      Fingerprint fingerprint,
      @Nullable FileRecord record) {
    this(source, sourceIndex, path, fingerprint, record, null, false);
  }

  public String originId() {
    return source.originId();
  }

  private boolean matchesRecord() {
    return record != null && record.appliesTo(fingerprint);
  }

  /// Returns whether the content changed while size and modification time did not.
  public boolean isCorrupt() {
    return matchesRecord() && record != null && record.corruptSha256() != null;
  }

  /// Returns the recorded hash if size and modification time still match, otherwise null.
  public @Nullable String expectedSha256() {
    return record != null && matchesRecord() ? record.sha256() : null;
  }

  /// Returns whether only the tag has changed since the file was hashed, as it does after `chmod`
  /// or a write that preserves size and modification time.
  public boolean isTouched() {
    return record != null
        && matchesRecord()
        && !Objects.equals(record.fingerprint().tag(), fingerprint.tag());
  }

  /// Returns whether a mismatch of this file, known or yet to be found, must fail a read, because
  /// serving another replica could hide an edit.
  ///
  /// In an archive no client can write older content back. It therefore serves the recorded content
  /// if nothing suggests a write, or once a verification has reported the mismatch.
  public boolean mayHoldEdit() {
    if (record == null || !matchesRecord()) {
      return false;
    }
    boolean untagged = fingerprint.tag() == null;
    return isTouched()
        || switch (record.mismatch()) {
          case null -> untagged && !inArchive;
          case CORRUPTION -> false;
          case UNEXPLAINED -> !(untagged && inArchive);
          case REPORTED -> !inArchive;
        };
  }

  /// Returns the content hash, or null if the file is corrupt or may have changed since hashing.
  public @Nullable String sha256() {
    return record != null
            && matchesRecord()
            && !isCorrupt()
            && Objects.equals(record.fingerprint().tag(), fingerprint.tag())
        ? record.sha256()
        : null;
  }

  /// Returns the modification time to set when this replica is overwritten from `donor`.
  ///
  /// The donor's time is used so that a late copy does not appear newer than its source. Returns
  /// null (use the current time) if the donor has none, or if the new content would have the old
  /// size and time and therefore be mistaken for corruption.
  public @Nullable Instant replacementModifiedTime(FileReplica donor) {
    var time = donor.fingerprint().modified();
    boolean same =
        fingerprint.sizeBytes() == donor.fingerprint().sizeBytes()
            && fingerprint.modified().equals(time);
    return (same && !isCorrupt()) || !time.isAfter(Instant.EPOCH) ? null : time;
  }

  public boolean needsHashing() {
    return sha256() == null
        && !(isCorrupt()
            && record != null
            && Objects.equals(record.fingerprint().tag(), fingerprint.tag()));
  }
}
