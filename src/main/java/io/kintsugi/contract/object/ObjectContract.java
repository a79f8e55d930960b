package io.kintsugi.contract.object;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.CopyOptions;
import io.kintsugi.contract.model.object.CustomerKey;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.EncryptionRequest;
import io.kintsugi.contract.model.object.FormerAccess;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.core.stream.StreamTicket;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The bus API for reading, writing and copying object data.
///
/// The caller verifies signatures and declared checksums, and ends the body stream only if they
/// match. An aborted stream creates no object. The trailer of the stream, if any, is an encoded
/// `BodyChecksum`, which is stored with the object or part.
///
/// The `caller` of a transfer is the id of the client's credential. When memory is short, callers
/// take turns. Requests without one share a turn.
public final class ObjectContract {
  /// Reports foreground load so that background work can yield to clients.
  public static final Topic<LoadReported> LOAD_REPORTED =
      new Topic<>("object.event.load-reported.v1", LoadReported.class);

  /// Signals that a request was rejected for lack of memory, so that gateways end slow transfers.
  public static final Topic<MemoryContended> MEMORY_CONTENDED =
      new Topic<>("object.event.memory-contended.v1", MemoryContended.class);

  /// Signals that the client no longer waits for a PUT. The PUT should not commit, because it could
  /// overwrite a newer write by the same client.
  public static final Topic<PutAbandoned> PUT_ABANDONED =
      new Topic<>("object.event.put-abandoned.v1", PutAbandoned.class);

  /// The equivalent of [#PUT_ABANDONED] for copies.
  public static final Topic<CopyAbandoned> COPY_ABANDONED =
      new Topic<>("object.event.copy-abandoned.v1", CopyAbandoned.class);

  /// Repeated every two seconds while a copy runs.
  public static final Topic<CopyRunning> COPY_RUNNING =
      new Topic<>("object.event.copy-running.v1", CopyRunning.class);

  /// Stores an object and responds after the commit. Send it with `requestWithBody`. Not
  /// idempotent: each request writes a new version.
  ///
  /// Fails with `NOT_FOUND` (bucket), `INVALID_REQUEST` (wrong body size or MD5),
  /// `PRECONDITION_FAILED`, `STORAGE_ERROR` (origins full), `UNAVAILABLE` (too few origins or
  /// overload) or `TIMEOUT` (commit outcome unknown).
  public static final RpcMethod<PutObject, ObjectStored> PUT_OBJECT =
      new RpcMethod<>("object.call.put-object.v1", PutObject.class, ObjectStored.class, 300_000);

  /// Responds with the metadata once the first stripe is verified, then streams the data.
  ///
  /// Fails with `NOT_FOUND`, `INVALID_RANGE`, `UNAVAILABLE` (too few reachable shards or overload)
  /// or `CORRUPT` (too few intact shards). Later failures abort the stream. A missing or unneeded
  /// customer key is `INVALID_REQUEST`, and a wrong one is `FORBIDDEN`.
  public static final RpcMethod<GetObject, ObjectOpened> GET_OBJECT =
      new RpcMethod<>("object.call.get-object.v1", GetObject.class, ObjectOpened.class);

  /// Like [#GET_OBJECT], for data that is read once to check it. It bypasses the page cache, and
  /// yields to clients.
  public static final RpcMethod<GetObject, ObjectOpened> READ_BACK_OBJECT =
      new RpcMethod<>("object.call.read-back-object.v1", GetObject.class, ObjectOpened.class);

  /// Stores a part like [#PUT_OBJECT]. Fails with `NOT_FOUND` if the upload does not exist.
  public static final RpcMethod<PutPart, PartStored> PUT_PART =
      new RpcMethod<>("object.call.put-part.v1", PutPart.class, PartStored.class, 300_000);

  public static final RpcMethod<CopyObject, ObjectStored> COPY_OBJECT =
      new RpcMethod<>(
          "object.call.copy-object.v1", CopyObject.class, ObjectStored.class, 3_600_000);
  public static final RpcMethod<CopyPart, PartStored> COPY_PART =
      new RpcMethod<>("object.call.copy-part.v1", CopyPart.class, PartStored.class, 3_600_000);

  /// Gives the listed parts that refer to the data of a version segments of their own.
  public static final RpcMethod<WriteReferencedParts, EmptyResponse> WRITE_REFERENCED_PARTS =
      new RpcMethod<>(
          "object.call.write-referenced-parts.v1",
          WriteReferencedParts.class,
          EmptyResponse.class,
          3_600_000);

  /// Generates the data key of a multipart upload and returns it in wrapped form.
  public static final RpcMethod<CreateDataKey, WrappedDataKey> CREATE_DATA_KEY =
      new RpcMethod<>("object.call.create-data-key.v1", CreateDataKey.class, WrappedDataKey.class);

  /// Rewrites a segment with its bucket's layout and swaps it in the catalog. Fails with
  /// `UNAVAILABLE` if too few origins are writable, or `CORRUPT` if the data does not match its
  /// MD5.
  public static final RpcMethod<RestripeSegment, RestripeResult> RESTRIPE_SEGMENT =
      new RpcMethod<>(
          "object.call.restripe-segment.v1",
          RestripeSegment.class,
          RestripeResult.class,
          3_600_000);

  public record CreateDataKey(String bucket, String key, EncryptionRequest encryption) {}

  public record WrappedDataKey(String value) {}

  /// A segment to restripe. `taskId` and `attempt` identify the claim on its heal task.
  ///
  /// @param omittedShards how many shards on remote origins are left out of `segment` so that they
  ///   are not read; null means none
  /// @param transition null to keep the storage class
  public record RestripeSegment(
      String bucket,
      String key,
      String versionId,
      Segment segment,
      long taskId,
      int attempt,
      @Nullable Integer omittedShards,
      @Nullable Transition transition) {
    public RestripeSegment(
        String bucket,
        String key,
        String versionId,
        Segment segment,
        long taskId,
        int attempt,
        @Nullable Integer omittedShards) {
      this(bucket, key, versionId, segment, taskId, attempt, omittedShards, null);
    }
  }

  /// The move of a segment to another storage class.
  ///
  /// @param avoid origins of that class which must get no shard
  /// @param sourcesVerified whether the present shards were compared with their manifest hashes
  public record Transition(String storageClass, List<String> avoid, boolean sourcesVerified) {
    public Transition {
      avoid = List.copyOf(avoid);
    }
  }

  public record RestripeResult(Outcome outcome) {
    public enum Outcome {
      RESTRIPED,
      /// The segment was deleted concurrently.
      GONE,
      /// The segment is already wide enough.
      UNNEEDED,
      /// The sources must be verified first, because no MD5 in the manifest confirms the data.
      UNCONFIRMED
    }
  }

  /// An object to store.
  ///
  /// @param sizeBytes the exact length of the body
  /// @param attributes the initial attributes of the version
  /// @param encryption null to store plaintext; the caller applies the bucket's default
  /// @param event the bucket event that the write causes; null for a plain PUT
  /// @param contentMd5 the hex MD5 that the body must have, or null. It is compared with the ETag,
  ///   so the caller must verify it itself with SSE-C, whose ETag is random.
  public record PutObject(
      String bucket,
      String key,
      long sizeBytes,
      @Nullable String contentType,
      Map<String, String> headers,
      Map<String, String> metadata,
      WritePrecondition condition,
      StreamOffer body,
      Map<String, String> attributes,
      @Nullable EncryptionRequest encryption,
      @Nullable String caller,
      @Nullable BucketEventType event,
      @Nullable String contentMd5) {
    public PutObject {
      headers = Map.copyOf(headers);
      metadata = Map.copyOf(metadata);
      attributes = Map.copyOf(attributes);
    }
  }

  public record MemoryContended(String node) {}

  /// Identifies the PUT of an object, part or tree file by its body stream.
  public record PutAbandoned(StreamOffer body) {}

  /// Identifies an object or part copy by its request id.
  public record CopyAbandoned(String requestId) {}

  /// Describes the result that a slow copy will have, for the headers of an early response.
  ///
  /// @param publicId the S3 version id, or null for a part or a null version
  public record CopyRunning(
      String requestId,
      @Nullable String publicId,
      @Nullable String sourcePublicId,
      @Nullable EncryptionMode encryption) {}

  /// A committed object version.
  ///
  /// @param publicId the S3 version id, or null if the bucket was never versioned
  /// @param sourcePublicId the S3 version id of the copy source, if any
  public record ObjectStored(
      String versionId,
      ObjectInfo info,
      @Nullable String publicId,
      @Nullable String sourcePublicId) {}

  /// Reads a range of a version, or of the current version if `versionId` is null.
  ///
  /// @param dataId reads the data of this version instead, even if it has been deleted
  public record GetObject(
      String bucket,
      String key,
      @Nullable String versionId,
      ByteRange range,
      StreamTicket destination,
      @Nullable CustomerKey customerKey,
      @Nullable String caller,
      @Nullable String dataId) {
    public GetObject(
        String bucket,
        String key,
        @Nullable String versionId,
        ByteRange range,
        StreamTicket destination,
        @Nullable CustomerKey customerKey,
        @Nullable String caller) {
      this(bucket, key, versionId, range, destination, customerKey, caller, null);
    }

    public GetObject(
        String bucket,
        String key,
        @Nullable String versionId,
        ByteRange range,
        StreamTicket destination) {
      this(bucket, key, versionId, range, destination, null, null);
    }
  }

  /// Describes the data that follows on the stream.
  ///
  /// @param offset the object offset of the first streamed byte
  /// @param publicId the S3 version id, or null if the bucket was never versioned
  /// @param cachedAt when the cache entry that serves this read was stored, or null if it is served
  ///   from shards
  public record ObjectOpened(
      String versionId,
      ObjectInfo info,
      long offset,
      long lengthBytes,
      @Nullable String publicId,
      @Nullable Instant cachedAt) {}

  /// A part to store.
  ///
  /// @param contentMd5 as in [PutObject]
  public record PutPart(
      String bucket,
      String key,
      String uploadId,
      int number,
      long sizeBytes,
      StreamOffer body,
      @Nullable CustomerKey customerKey,
      @Nullable String caller,
      @Nullable String contentMd5) {}

  /// A committed part.
  ///
  /// @param sourcePublicId the S3 version id of the copy source, if any
  public record PartStored(
      String etag,
      long sizeBytes,
      @Nullable ObjectChecksum checksum,
      @Nullable String sourcePublicId,
      @Nullable EncryptionMode encryption) {}

  /// Copies an object. A copy within a bucket shares the data of its source if it can.
  ///
  /// @param info the new content type, headers and metadata, or null to keep those of the source
  /// @param requestId the id for [#COPY_ABANDONED], or null if the copy cannot be abandoned
  /// @param attributes the initial attributes of the copy
  /// @param inheritedAttributes name prefixes of the attributes that are also taken from the source
  public record CopyObject(
      String sourceBucket,
      String sourceKey,
      @Nullable String sourceVersionId,
      @Nullable WritePrecondition sourceCondition,
      String bucket,
      String key,
      @Nullable ObjectInfo info,
      WritePrecondition condition,
      @Nullable String requestId,
      Map<String, String> attributes,
      List<String> inheritedAttributes,
      CopyOptions options,
      @Nullable CustomerKey sourceCustomerKey,
      @Nullable EncryptionRequest encryption,
      @Nullable String caller) {
    public CopyObject {
      attributes = Map.copyOf(attributes);
      inheritedAttributes = List.copyOf(inheritedAttributes);
    }

    /// Returns the metadata of the copy. Its size, ETag and creation time are set by the write.
    public ObjectInfo targetInfo(ObjectInfo source) {
      var merged =
          new HashMap<>(VersionAttributes.select(source.attributes(), inheritedAttributes));
      merged.putAll(attributes);
      merged.putAll(FormerAccess.forCopyOf(source.attributes()));
      return (info == null ? source : info)
          .withHeaders(options.targetHeaders(source, info))
          .withAttributes(merged);
    }
  }

  /// Copies a range of an object to a part. Fails with `INVALID_RANGE` if the range extends beyond
  /// the source.
  public record CopyPart(
      String sourceBucket,
      String sourceKey,
      @Nullable String sourceVersionId,
      @Nullable WritePrecondition sourceCondition,
      ByteRange range,
      String bucket,
      String key,
      String uploadId,
      int number,
      @Nullable String requestId,
      @Nullable CustomerKey sourceCustomerKey,
      @Nullable CustomerKey customerKey,
      @Nullable String caller) {}

  /// Selects parts of an upload by their numbers.
  public record WriteReferencedParts(
      String bucket, String key, String uploadId, List<Integer> numbers, @Nullable String caller) {
    public WriteReferencedParts {
      numbers = List.copyOf(numbers);
    }
  }

  /// The load of one verticle instance since its previous report. An idle instance sends none.
  ///
  /// @param requestMillis the time spent on client requests, summed over concurrent requests
  public record LoadReported(long requestMillis) {}

  private ObjectContract() {}
}
