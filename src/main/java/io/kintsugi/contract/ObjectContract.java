package io.kintsugi.contract;

import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.core.stream.StreamTicket;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Bytes of objects in and out. The asker checks what only it can (signatures, declared digests)
/// and ends the stream only if they hold: a stream that is aborted leaves no object.
public final class ObjectContract {
  /// A hint for those who work in the background: who asks in the foreground comes first.
  public static final Topic<LoadReported> LOAD_REPORTED =
      new Topic<>("object.event.load-reported.v1", LoadReported.class);

  /// Nobody waits for the answer to a PUT any more. Whoever sent it may write the same key anew,
  /// and must not find the old bytes behind the new ones.
  public static final Topic<PutForsaken> PUT_FORSAKEN =
      new Topic<>("object.event.put-forsaken.v1", PutForsaken.class);

  /// The same of a copy.
  public static final Topic<CopyForsaken> COPY_FORSAKEN =
      new Topic<>("object.event.copy-forsaken.v1", CopyForsaken.class);

  /// Ask with [io.kintsugi.core.bus.MessageBus#askWhile]: the answer comes when the object is
  /// committed.
  public static final RpcMethod<PutObject, Stored> PUT_OBJECT =
      new RpcMethod<>("object.call.put-object.v1", PutObject.class, Stored.class);

  /// Answers with the head at once; the bytes follow on the ticket's stream.
  public static final RpcMethod<GetObject, Reading> GET_OBJECT =
      new RpcMethod<>("object.call.get-object.v1", GetObject.class, Reading.class);

  /// Ask with [io.kintsugi.core.bus.MessageBus#askWhile].
  public static final RpcMethod<PutPart, PartStored> PUT_PART =
      new RpcMethod<>("object.call.put-part.v1", PutPart.class, PartStored.class);

  public static final RpcMethod<CopyObject, Stored> COPY_OBJECT =
      new RpcMethod<>("object.call.copy-object.v1", CopyObject.class, Stored.class, 3_600_000);
  public static final RpcMethod<CopyPart, PartStored> COPY_PART =
      new RpcMethod<>("object.call.copy-part.v1", CopyPart.class, PartStored.class, 3_600_000);

  /// Reads a segment, writes it anew with its bucket's layout, and has the catalog swap the two.
  public static final RpcMethod<RelaySegment, Relaid> RELAY_SEGMENT =
      new RpcMethod<>("object.call.relay-segment.v1", RelaySegment.class, Relaid.class, 3_600_000);

  /// A segment to be written anew. Task and attempt are those of the claim on its heal row.
  public record RelaySegment(
      String bucket, String key, String versionId, Segment segment, long taskId, int attempt) {}

  /// What became of it.
  ///
  /// @param outcome relaid, gone (it died meanwhile) or unneeded (its bucket wants no more than it
  ///   has)
  public record Relaid(String outcome) {
    public static final String RELAID = "relaid";
    public static final String GONE = "gone";
    public static final String UNNEEDED = "unneeded";
  }

  /// An object to store.
  ///
  /// @param sizeBytes exactly as many bytes must come
  public record PutObject(
      String bucket,
      String key,
      long sizeBytes,
      @Nullable String contentType,
      Map<String, String> headers,
      Map<String, String> metadata,
      WritePrecondition condition,
      StreamOffer body) {
    public PutObject {
      headers = Map.copyOf(headers);
      metadata = Map.copyOf(metadata);
    }
  }

  /// A PUT of an object, a part or a file of a tree, known by its body.
  public record PutForsaken(StreamOffer body) {}

  /// A copy of an object or a part, known by the id that it was asked for with.
  public record CopyForsaken(String requestId) {}

  /// An object that is stored.
  ///
  /// @param publicId what clients call its version; null where the bucket never kept versions
  /// @param sourcePublicId likewise of the version that was copied, if any was
  public record Stored(
      String versionId,
      ObjectInfo info,
      @Nullable String publicId,
      @Nullable String sourcePublicId) {}

  /// A range is `first`..`last` (last null: to the end), or the last `suffixBytes`; all null: the
  /// whole object. A range that misses the object fails with INVALID_RANGE and `size` in the
  /// details.
  public record GetObject(
      String bucket,
      String key,
      @Nullable String versionId,
      @Nullable Long first,
      @Nullable Long last,
      @Nullable Long suffixBytes,
      StreamTicket into) {}

  /// The head of what is being read.
  ///
  /// @param offset of the first byte that follows
  /// @param lengthBytes how many bytes follow
  /// @param publicId what clients call the version; null where the bucket never kept versions
  /// @param copied when the copy was made that stands in for shards which cannot be read; null: the
  ///   bytes come from shards
  public record Reading(
      String versionId,
      ObjectInfo info,
      long offset,
      long lengthBytes,
      @Nullable String publicId,
      @Nullable Instant copied) {
    /// Bytes from shards.
    public Reading(
        String versionId,
        ObjectInfo info,
        long offset,
        long lengthBytes,
        @Nullable String publicId) {
      this(versionId, info, offset, lengthBytes, publicId, null);
    }
  }

  public record PutPart(
      String bucket, String key, String uploadId, int number, long sizeBytes, StreamOffer body) {}

  /// A part that is stored.
  ///
  /// @param sourcePublicId what clients call the version that was copied; null if none was
  public record PartStored(String etag, long sizeBytes, @Nullable String sourcePublicId) {
    public PartStored(String etag, long sizeBytes) {
      this(etag, sizeBytes, null);
    }
  }

  /// Writes new segments from the verified bytes of another object.
  ///
  /// @param info null: content type, headers and metadata of the source are kept
  /// @param requestId by which it can be forsaken; null: it cannot
  public record CopyObject(
      String sourceBucket,
      String sourceKey,
      @Nullable String sourceVersionId,
      @Nullable WritePrecondition sourceCondition,
      String bucket,
      String key,
      @Nullable ObjectInfo info,
      WritePrecondition condition,
      @Nullable String requestId) {}

  /// Likewise a part. A range that is not wholly within the source fails with INVALID_RANGE.
  public record CopyPart(
      String sourceBucket,
      String sourceKey,
      @Nullable String sourceVersionId,
      @Nullable WritePrecondition sourceCondition,
      @Nullable Long first,
      @Nullable Long last,
      String bucket,
      String key,
      String uploadId,
      int number,
      @Nullable String requestId) {}

  /// How the data path of one verticle instance is doing, once a second while anybody wants
  /// something of it.
  ///
  /// @param source tells instances apart
  /// @param inFlight operations that have not ended
  /// @param operations how many ended in that second; without those whose time is their sender's
  /// @param p50Millis until the first byte was verified (reads) or the object committed (writes)
  /// @param p99Millis likewise
  public record LoadReported(
      String source, int inFlight, long operations, double p50Millis, double p99Millis) {}

  private ObjectContract() {}
}
