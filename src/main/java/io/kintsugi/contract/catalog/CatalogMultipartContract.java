package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ChecksumType;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.tree.TreeWriteContract.CopiedEntry;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for multipart uploads. Completion copies no data: the segments of the parts become
/// the segments of the object. Requests for an unknown or ended upload fail with NOT_FOUND
/// (`what=upload`).
public final class CatalogMultipartContract {
  public static final RpcMethod<CreateUpload, Upload> CREATE_UPLOAD =
      new RpcMethod<>("catalog.call.create-upload.v1", CreateUpload.class, Upload.class);
  public static final RpcMethod<FindUpload, Upload> FIND_UPLOAD =
      new RpcMethod<>("catalog.call.find-upload.v1", FindUpload.class, Upload.class);

  /// Finds an upload to a tree, in any state and in any of the staging buckets.
  public static final RpcMethod<FindUpload, UploadLocation> LOCATE_STAGED_UPLOAD =
      new RpcMethod<>(
          "catalog.call.locate-staged-upload.v1", FindUpload.class, UploadLocation.class);

  /// Notes that a part of an upload to a tree is copied from a file of a tree.
  public static final RpcMethod<RecordOriginal, EmptyResponse> RECORD_ORIGINAL =
      new RpcMethod<>("catalog.call.record-original.v1", RecordOriginal.class, EmptyResponse.class);

  public static final RpcMethod<CommitPart, Part> COMMIT_PART =
      new RpcMethod<>("catalog.call.commit-part.v1", CommitPart.class, Part.class);

  /// Commits a part that refers to a range of a live version in its bucket, and keeps that data.
  public static final RpcMethod<ReferencePart, Part> REFERENCE_PART =
      new RpcMethod<>("catalog.call.reference-part.v1", ReferencePart.class, Part.class);

  /// Finds the digests of a range of a version, which are known if it is one of its parts.
  public static final RpcMethod<FindPartDigests, PartDigests> FIND_PART_DIGESTS =
      new RpcMethod<>(
          "catalog.call.find-part-digests.v1", FindPartDigests.class, PartDigests.class);

  /// Lists those parts of an upload that refer to the data of a version.
  public static final RpcMethod<ListParts, PartReferences> LIST_PART_REFERENCES =
      new RpcMethod<>(
          "catalog.call.list-part-references.v1", ListParts.class, PartReferences.class);

  public static final RpcMethod<ListParts, PartPage> LIST_PARTS =
      new RpcMethod<>("catalog.call.list-parts.v1", ListParts.class, PartPage.class);
  public static final RpcMethod<ListUploads, UploadPage> LIST_UPLOADS =
      new RpcMethod<>("catalog.call.list-uploads.v1", ListUploads.class, UploadPage.class);
  public static final RpcMethod<CompleteUpload, CatalogContract.CommitResult> COMPLETE_UPLOAD =
      new RpcMethod<>(
          "catalog.call.complete-upload.v1",
          CompleteUpload.class,
          CatalogContract.CommitResult.class);
  public static final RpcMethod<AbortUpload, EmptyResponse> ABORT_UPLOAD =
      new RpcMethod<>("catalog.call.abort-upload.v1", AbortUpload.class, EmptyResponse.class);

  public static final RpcMethod<ListPartChecksums, PartChecksums> LIST_PART_CHECKSUMS =
      new RpcMethod<>(
          "catalog.call.list-part-checksums.v1", ListPartChecksums.class, PartChecksums.class);

  /// Starts a multipart upload.
  ///
  /// @param info the content type, headers and metadata of the future object, with size 0 and an
  ///   empty ETag. The headers may include a `ChecksumScheme`.
  public record CreateUpload(String bucket, String key, ObjectInfo info) {}

  /// An open multipart upload.
  ///
  /// @param uploadId 32 hex digits
  public record Upload(
      String uploadId, String bucket, String key, ObjectInfo info, Instant created) {}

  public record FindUpload(String bucket, String key, String uploadId) {}

  /// Where the catalog keeps an upload.
  ///
  /// @param assembledEtag that of the object, if the upload is completed and waits for its tree
  /// @param original the file that its parts were copied from, if any
  public record UploadLocation(
      String bucket, String key, @Nullable String assembledEtag, @Nullable CopiedEntry original) {}

  public record RecordOriginal(String uploadId, CopiedEntry original) {}

  /// Commits a part, replacing any part with the same number. Idempotent by the write id of the
  /// first segment. Fails with CONFLICT (`what=session`) if the session cannot commit it.
  ///
  /// @param number 1 to 10,000
  /// @param etag the MD5 of the part in hex
  /// @param replacedId the part that it must replace, or else it fails with CONFLICT (`what=part`);
  ///   null for any or none
  public record CommitPart(
      String sessionId,
      String bucket,
      String key,
      String uploadId,
      int number,
      long sizeBytes,
      String etag,
      List<Segment> segments,
      @Nullable BodyChecksum checksum,
      @Nullable String replacedId) {
    public CommitPart {
      segments = List.copyOf(segments);
    }

    public CommitPart(
        String sessionId,
        String bucket,
        String key,
        String uploadId,
        int number,
        long sizeBytes,
        String etag,
        List<Segment> segments,
        @Nullable BodyChecksum checksum) {
      this(sessionId, bucket, key, uploadId, number, sizeBytes, etag, segments, checksum, null);
    }
  }

  /// Replaces any part with the same number. Idempotent by `partId`. Fails with PRECONDITION_FAILED
  /// (`what=source`) if the source has been deleted. The source and the upload must both be
  /// unencrypted, or both use SSE-S3.
  ///
  /// @param sourceId the internal id of the version
  public record ReferencePart(
      FindUpload upload,
      int number,
      String partId,
      String sourceKey,
      String sourceId,
      long offset,
      long sizeBytes,
      String etag,
      @Nullable BodyChecksum checksum) {}

  public record FindPartDigests(String versionId, long offset, long sizeBytes) {}

  /// The digests of a range. Each is null if it is not known.
  public record PartDigests(@Nullable String etag, @Nullable BodyChecksum checksum) {}

  /// A part whose content is a range of the data that version `dataId` owns.
  ///
  /// @param dataKey the key of that data, wrapped for the upload's key; null unless it is encrypted
  public record PartReference(
      int number,
      String partId,
      String dataId,
      long offset,
      long sizeBytes,
      @Nullable String dataKey) {}

  public record PartReferences(List<PartReference> parts) {
    public PartReferences {
      parts = List.copyOf(parts);
    }
  }

  public record Part(
      int number,
      long sizeBytes,
      String etag,
      Instant created,
      @Nullable ObjectChecksum checksum) {}

  /// Lists the checksums of the parts of a completed object, in the order of the parts.
  ///
  /// @param skip the number of leading parts to omit
  public record ListPartChecksums(String versionId, int skip, int max) {}

  /// Empty unless the version is a multipart object with a checksum.
  public record PartChecksums(List<BodyChecksum> checksums) {
    public PartChecksums {
      checksums = List.copyOf(checksums);
    }
  }

  public record ListParts(String bucket, String key, String uploadId, int afterNumber, int max) {}

  public record PartPage(Upload upload, List<Part> parts, boolean truncated) {
    public PartPage {
      parts = List.copyOf(parts);
    }
  }

  public record ListUploads(
      String bucket, String prefix, @Nullable String afterKey, @Nullable String afterId, int max) {}

  public record UploadPage(List<Upload> uploads, boolean truncated) {
    public UploadPage {
      uploads = List.copyOf(uploads);
    }
  }

  /// Completes an upload. Idempotent for the same upload id and parts. Fails with
  /// PRECONDITION_FAILED, or with INVALID_REQUEST where `what` is `invalid-part`,
  /// `invalid-part-order`, `size`, `checksum-mismatch` or `entity-too-small` (a part other than the
  /// last is under 5 MiB). The upload stays open after a failure. A valid request fails with
  /// CONFLICT (`what=unwritten-part`) if it lists references that are not one whole source in
  /// order. Once the first part is written, its detail `version` is the S3 version id to come, if
  /// any.
  ///
  /// @param sizeBytes the expected total size, or null if the client sent none
  /// @param checksum the expected checksum of the object, or null
  /// @param checksumType the expected type of that checksum, or null
  /// @param byImport true if an import asks. No other caller can complete its uploads.
  public record CompleteUpload(
      String bucket,
      String key,
      String uploadId,
      List<PartRef> parts,
      WritePrecondition condition,
      @Nullable Long sizeBytes,
      @Nullable ObjectChecksum checksum,
      @Nullable ChecksumType checksumType,
      @Nullable Boolean byImport) {
    public CompleteUpload {
      parts = List.copyOf(parts);
    }
  }

  /// A part listed in a completion request. The ETag is unquoted.
  public record PartRef(int number, String etag, @Nullable ObjectChecksum checksum) {
    public PartRef(int number, String etag) {
      this(number, etag, null);
    }
  }

  public record AbortUpload(String bucket, String key, String uploadId) {}

  private CatalogMultipartContract() {}
}
