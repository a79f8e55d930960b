package io.kintsugi.core.changelog;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The bodies of changes to versions, multipart uploads and write sessions.

public final class ObjectChanges {
  /// A change that gives a key a new current version or delete marker.
  public interface VersionAdded {
    String bucket();

    String key();

    String versionId();

    boolean nullVersion();

    List<String> deletedVersionIds();
  }

  /// A committed object.
  ///
  /// @param nullVersion whether it was written while versioning was off
  /// @param deletedVersionIds the versions it overwrote
  /// @param event the label of its bucket event; null for a plain PUT
  public record ObjectCommitted(
      String bucket,
      String key,
      String versionId,
      StoredObjectInfo info,
      List<StoredSegment> segments,
      boolean nullVersion,
      List<String> deletedVersionIds,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String event)
      implements VersionAdded {
    public ObjectCommitted(
        String bucket,
        String key,
        String versionId,
        StoredObjectInfo info,
        List<StoredSegment> segments,
        boolean nullVersion,
        List<String> deletedVersionIds) {
      this(bucket, key, versionId, info, segments, nullVersion, deletedVersionIds, null);
    }
  }

  /// A new delete marker.
  ///
  /// @param nullVersion whether it was added while versioning was suspended
  /// @param deletedVersionIds the versions it overwrote
  /// @param event the label of its bucket event; null unless the object has expired
  /// @param attributes null unless it was imported
  public record DeleteMarkerAdded(
      String bucket,
      String key,
      String versionId,
      Instant created,
      boolean nullVersion,
      List<String> deletedVersionIds,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String event,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable Map<String, String> attributes)
      implements VersionAdded {}

  /// A deleted version or delete marker.
  ///
  /// @param nullVersion whether it was written while versioning was off
  /// @param event the label of its bucket event; null unless the version has expired
  /// @param importedId the id that it had at its source; null unless it was imported
  public record VersionDeleted(
      String bucket,
      String key,
      String versionId,
      boolean nullVersion,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String event,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String importedId) {}

  /// A version that uses the segments and part sizes of version `dataId` of the same bucket.
  /// `nullVersion` and `deletedVersionIds` are as in [ObjectCommitted].
  ///
  /// @param layoutId the completed upload's version whose part sizes it has instead, or null
  public record VersionShared(
      String bucket,
      String key,
      String versionId,
      String dataId,
      StoredObjectInfo info,
      boolean nullVersion,
      List<String> deletedVersionIds,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String layoutId)
      implements VersionAdded {}

  /// A live version whose removal will retain it for at least seven days, even without soft delete.
  public record VersionUndoable(String bucket, String key, String versionId) {}

  /// Versions of one bucket that are no longer retained, or else an empty deleted bucket.
  public record VersionsPurged(List<String> versionIds, @Nullable Long droppedBucketSeq) {}

  /// All attributes that a version has after a change.
  public record AttributesSet(
      String bucket,
      String key,
      String versionId,
      Map<String, String> attributes,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable AttributeEvent event) {}

  /// What the bucket event of an [AttributesSet] tells, since the version may be gone by then.
  ///
  /// @param type the label of the event
  /// @param info without attributes
  public record AttributeEvent(String type, boolean nullVersion, StoredObjectInfo info) {}

  public record UploadCreated(
      String uploadId, String bucket, String key, StoredObjectInfo info, Instant created) {}

  /// A part, which replaces any with the same number. Its id is the write id of its first segment.
  ///
  /// @param source null unless it refers to another version's data, and has no session or segments
  public record PartCommitted(
      String sessionId,
      String bucket,
      String key,
      String uploadId,
      int number,
      long sizeBytes,
      String etag,
      List<StoredSegment> segments,
      @Nullable PartChecksum checksum,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable PartSource source) {}

  /// The range of the plaintext of version `dataId` that is the content of a part.
  public record PartSource(String partId, String dataId, long offset) {}

  public record PartChecksum(StoredChecksum checksum, long lengthBytes) {}

  public record StoredChecksum(String algorithm, String value) {}

  /// A completed upload. `nullVersion` and `deletedVersionIds` are as in [ObjectCommitted].
  ///
  /// @param dataId the version whose whole data the parts refer to; null if they have their own
  public record UploadCompleted(
      String bucket,
      String key,
      String uploadId,
      String versionId,
      StoredObjectInfo info,
      List<CompletedPart> parts,
      boolean nullVersion,
      List<String> deletedVersionIds,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String dataId)
      implements VersionAdded {
    public record CompletedPart(int number, String partId) {}
  }

  public record UploadAborted(String bucket, String key, String uploadId) {}

  /// Rejected or abandoned writes, whose shards a rebuild must not import.
  public record WritesRejected(List<String> versionIds) {}

  /// Tells a rebuild which writes can no longer be committed: those below the low watermark, or all
  /// if the session is closed.
  public record SessionAdvanced(String sessionId, long lowWatermark, boolean closed) {}

  /// SSE-S3 keys that a newer key generation has wrapped.
  public record DataKeysRewrapped(List<RewrappedKey> keys) {
    public DataKeysRewrapped {
      keys = List.copyOf(keys);
    }
  }

  /// The new value of the stored header with the data key.
  ///
  /// @param id of a version or an upload
  public record RewrappedKey(String id, String bucket, String key, String dataKey) {}

  /// The data of these versions belongs in this storage class from now on.
  public record StorageClassAssigned(String storageClass, List<String> ownerIds) {
    public StorageClassAssigned {
      ownerIds = List.copyOf(ownerIds);
    }
  }

  private ObjectChanges() {}
}
