package io.kintsugi.contract.model.bucket;

import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;

/// What a bucket holds, or a change to it. Sizes are those that clients see, without parity and
/// encryption overhead.
///
/// @param objects current and noncurrent versions, without delete markers
/// @param bytes the size of those versions, plus `partBytes`
/// @param partBytes the size of the `parts`
/// @param markers delete markers
/// @param uploads incomplete multipart uploads
/// @param parts the parts of those uploads
/// @param extraEntries the further entries that all of these count as, if their metadata is large
/// @param retainedVersions the deleted versions and delete markers that soft delete retains
/// @param retainedBytes the size of the data that only those versions use
/// @param sharedRetained the retained versions whose data another version counts, as after a
///   restore
/// @param coveredVersions those of the `objects` that a restore has copied, and of the `markers`
///   that it has undone
/// @param coveredBytes the size of those versions
/// @param duplicateBytes the part of `bytes` that copies share with other versions. It lags by a
///   moment, and is 0 except in the lists of buckets that take space.
public record BucketUsage(
    long objects,
    long bytes,
    long partBytes,
    long markers,
    long uploads,
    long parts,
    @JsonSetter(nulls = Nulls.AS_EMPTY) long extraEntries,
    @JsonSetter(nulls = Nulls.AS_EMPTY) long retainedVersions,
    @JsonSetter(nulls = Nulls.AS_EMPTY) long retainedBytes,
    @JsonSetter(nulls = Nulls.AS_EMPTY) long sharedRetained,
    @JsonSetter(nulls = Nulls.AS_EMPTY) long coveredVersions,
    @JsonSetter(nulls = Nulls.AS_EMPTY) long coveredBytes,
    @JsonSetter(nulls = Nulls.AS_EMPTY) long duplicateBytes) {
  public static final BucketUsage ZERO = new BucketUsage(0, 0, 0, 0, 0, 0);
  public static final BucketUsage MARKER = new BucketUsage(0, 0, 0, 1, 0, 0);
  public static final BucketUsage UPLOAD = new BucketUsage(0, 0, 0, 0, 1, 0);

  public BucketUsage(
      long objects, long bytes, long partBytes, long markers, long uploads, long parts) {
    this(objects, bytes, partBytes, markers, uploads, parts, 0, 0, 0, 0, 0, 0);
  }

  public BucketUsage(
      long objects,
      long bytes,
      long partBytes,
      long markers,
      long uploads,
      long parts,
      long extraEntries,
      long retainedVersions,
      long retainedBytes,
      long sharedRetained,
      long coveredVersions,
      long coveredBytes) {
    this(
        objects,
        bytes,
        partBytes,
        markers,
        uploads,
        parts,
        extraEntries,
        retainedVersions,
        retainedBytes,
        sharedRetained,
        coveredVersions,
        coveredBytes,
        0);
  }

  public static BucketUsage ofDuplicates(long sizeBytes) {
    return new BucketUsage(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, sizeBytes);
  }

  public static BucketUsage ofVersion(long sizeBytes) {
    return new BucketUsage(1, sizeBytes, 0, 0, 0, 0);
  }

  public static BucketUsage ofPart(long sizeBytes) {
    return new BucketUsage(0, sizeBytes, sizeBytes, 0, 0, 1);
  }

  public static BucketUsage ofRetained(long versions, long sizeBytes) {
    return ofRetained(versions, sizeBytes, 0);
  }

  public static BucketUsage ofRetained(long versions, long sizeBytes, long shared) {
    return new BucketUsage(0, 0, 0, 0, 0, 0, 0, versions, sizeBytes, shared, 0, 0);
  }

  public static BucketUsage ofCovered(long sizeBytes) {
    return new BucketUsage(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, sizeBytes);
  }

  /// Returns only the covered versions and their bytes.
  public BucketUsage onlyCovered() {
    return new BucketUsage(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, coveredVersions, coveredBytes);
  }

  /// Returns what counts towards a limit on bytes.
  public long countedBytes() {
    return bytes + retainedBytes - coveredBytes;
  }

  /// Returns the data that takes space in the pool. The duplicates include the covered bytes.
  public long storedBytes() {
    return Math.max(0, bytes + retainedBytes - duplicateBytes);
  }

  /// Returns what counts towards a limit on objects. An upload counts as the object it will become.
  public long countedObjects() {
    return objects + markers + uploads + retainedVersions - sharedRetained - coveredVersions;
  }

  /// Measures the metadata, which takes space even if the objects are empty.
  public long entries() {
    return objects + markers + uploads + retainedVersions + parts + extraEntries;
  }

  /// Counts the versions that take space in the pool.
  public long storedVersions() {
    return objects + retainedVersions;
  }

  public BucketUsage withExtraEntries(long entries) {
    return new BucketUsage(
        objects,
        bytes,
        partBytes,
        markers,
        uploads,
        parts,
        entries,
        retainedVersions,
        retainedBytes,
        sharedRetained,
        coveredVersions,
        coveredBytes,
        duplicateBytes);
  }

  public BucketUsage plus(BucketUsage other) {
    return plus(other, 1);
  }

  public BucketUsage minus(BucketUsage other) {
    return plus(other, -1);
  }

  private BucketUsage plus(BucketUsage other, int sign) {
    return new BucketUsage(
        objects + sign * other.objects,
        bytes + sign * other.bytes,
        partBytes + sign * other.partBytes,
        markers + sign * other.markers,
        uploads + sign * other.uploads,
        parts + sign * other.parts,
        extraEntries + sign * other.extraEntries,
        retainedVersions + sign * other.retainedVersions,
        retainedBytes + sign * other.retainedBytes,
        sharedRetained + sign * other.sharedRetained,
        coveredVersions + sign * other.coveredVersions,
        coveredBytes + sign * other.coveredBytes,
        duplicateBytes + sign * other.duplicateBytes);
  }
}
