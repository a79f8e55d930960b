package io.kintsugi.metadata.catalog.object;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.object.CommitDecision.VersionRef;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Decides how a version with [ImportAttributes] is committed.
///
/// The commit is a compare-and-set on the key's current version. It therefore never hides or
/// replaces a write that the importer has not seen, and a repeated or late one fails.
@Pure
public final class ImportedVersionRules {
  private ImportedVersionRules() {}

  /// Returns why the version cannot be committed, or null if it can or is not imported.
  public static @Nullable KintsugiException check(
      LockedBucket bucket,
      ObjectInfo info,
      @Nullable VersionRef head,
      @Nullable VersionRef noncurrentNull) {
    var attributes = info.attributes();
    if (!ImportAttributes.isImported(attributes)) {
      return null;
    }
    var expectedEtag = attributes.get(ImportAttributes.EXPECTED_ETAG);
    if (expectedEtag != null && !expectedEtag.equals(info.etag())) {
      return KintsugiException.invalid(
          "The received data does not match its ETag", FailureReason.CHECKSUM_MISMATCH);
    }
    var headId = head == null ? null : SqlIds.hex(head.versionId());
    if (!Objects.equals(headId, attributes.get(ImportAttributes.PREDECESSOR))) {
      return KintsugiException.of(
          FailureCode.PRECONDITION_FAILED, "The key was changed here during its import");
    }
    if (!isNullVersion(attributes) && bucket.versioning() == VersioningMode.NEVER) {
      return KintsugiException.invalid("The version has an id, but its bucket has no versioning");
    }
    boolean replaces = !transition(bucket, attributes, head, noncurrentNull).deleted().isEmpty();
    return replaces && bucket.objectLock() != null
        ? KintsugiException.invalid("No version can be replaced in a bucket with Object Lock")
        : null;
  }

  static boolean isNullVersion(Map<String, String> attributes) {
    return VersioningMode.NULL_ID.equals(attributes.get(ImportAttributes.ID));
  }

  /// An imported version is the null version if it was at its source, whatever the bucket's mode.
  public static VersioningMode.VersionTransition transition(
      LockedBucket bucket,
      Map<String, String> attributes,
      @Nullable VersionRef head,
      @Nullable VersionRef noncurrentNull) {
    if (!ImportAttributes.isImported(attributes)) {
      return bucket.versioning().transition(head, noncurrentNull);
    }
    var mode = isNullVersion(attributes) ? VersioningMode.SUSPENDED : VersioningMode.ENABLED;
    return mode.transition(head, noncurrentNull);
  }

  /// Returns the metadata to store for a new version. An imported one keeps its time and its lock,
  /// and any other gets the bucket's default retention.
  public static ObjectInfo toStored(LockedBucket bucket, ObjectInfo info) {
    if (!ImportAttributes.isImported(info.attributes())) {
      return ObjectLockDecision.withDefaultRetention(bucket, info);
    }
    var attributes = new HashMap<>(info.attributes());
    var modified = Instant.parse(requireNonNull(attributes.remove(ImportAttributes.MODIFIED)));
    attributes.remove(ImportAttributes.EXPECTED_ETAG);
    attributes.remove(ImportAttributes.PREDECESSOR);
    return new ObjectInfo(
        info.sizeBytes(),
        info.etag(),
        info.contentType(),
        info.headers(),
        info.metadata(),
        modified.truncatedTo(ChronoUnit.MILLIS),
        attributes);
  }

  /// Throws PRECONDITION_FAILED if an import's update would undo a client's change of the tags or
  /// the lock.
  static void requireUnchangedByClients(Map<String, String> current, Map<String, String> update) {
    var next = update.get(ImportAttributes.STATE);
    if (next == null) {
      return;
    }
    var state = ImportAttributes.stateOf(current);
    if (!state.equals(next) && !state.equals(current.getOrDefault(ImportAttributes.STATE, ""))) {
      throw KintsugiException.of(
          FailureCode.PRECONDITION_FAILED, "The version's tags or lock were changed here");
    }
  }
}
