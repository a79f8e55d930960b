package io.kintsugi.storage.object.write;

import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.storage.object.support.OrderedComputeQueue;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Writes a small segment to packs. The data is buffered until the body is complete and verified,
/// and each replica is then sent in a batch with those of other writes.
public final class SmallSegmentWriter implements SegmentSink {
  private final SegmentWriterContext context;
  private PartialManifest targetManifest;
  private ShardHeader header;
  private final WriteDestination destination;
  private final long placementHash;
  private final WriteSession.Reservation reservation;
  private final EtagHasher etagHasher;
  private final int quorum;
  private final byte[] body;
  private int filledBytes;

  /// Whether the next attempt goes to the overflow class, because this one lacks origins.
  private boolean overflowDue;

  private @Nullable EncodedSegment encoded;
  private @Nullable WriteQuorumTracker quorumTracker;
  private @Nullable KintsugiException failure;

  /// The encoded replicas. Retries reuse them, so that one write id never has two layouts.
  private record EncodedSegment(
      PartialManifest draft,
      ErasureLayout layout,
      ShardHeader header,
      SmallSegmentEncoder shards) {}

  /// Creates a writer for a replicated segment of at most one block.
  ///
  /// @param targetManifest specifies the maximum number of replicas
  /// @param bucket has the storage class in which the segment is written
  /// @param placementHash used if the bucket places by key
  /// @param quorum the minimum number of durable replicas, if above the normal write quorum
  public SmallSegmentWriter(
      SegmentWriterContext context,
      PartialManifest targetManifest,
      Bucket bucket,
      long placementHash,
      WriteSession.Reservation reservation,
      EtagHasher etagHasher,
      int quorum) {
    this(
        context,
        targetManifest,
        WriteDestination.of(bucket),
        placementHash,
        reservation,
        etagHasher,
        quorum);
  }

  SmallSegmentWriter(
      SegmentWriterContext context,
      PartialManifest targetManifest,
      WriteDestination destination,
      long placementHash,
      WriteSession.Reservation reservation,
      EtagHasher etagHasher,
      int quorum) {
    this.context = context;
    this.targetManifest = targetManifest;
    this.destination = destination;
    this.placementHash = placementHash;
    this.reservation = reservation;
    this.etagHasher = etagHasher;
    this.quorum = quorum;
    header = targetManifest.header(0);
    body = new byte[(int) targetManifest.segment().sizeBytes()];
  }

  @Override
  public int append(Buffer bytes, int from) {
    int length = Math.min(bytes.length() - from, body.length - filledBytes);
    bytes.getBytes(from, from + length, body, filledBytes);
    filledBytes += length;
    if (length > 0 && filledBytes == body.length) {
      etagHasher.add(body);
    }
    return length;
  }

  @Override
  public Future<Void> whenWritable() {
    return Future.succeededFuture();
  }

  @Override
  public void replaceAttributes(PartialManifest.Attributes attributes) {
    targetManifest = targetManifest.withAttributes(attributes);
  }

  @Override
  public Future<Segment> finish(@Nullable String etag, @Nullable String partMd5) {
    if (filledBytes < body.length) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.INTERNAL_ERROR,
              "Incomplete segment: received %d of %d bytes".formatted(filledBytes, body.length)));
    }
    return RetryPolicy.run(context.env(), RetryPolicy.DELAYS, () -> placeAndSend(etag, partMd5));
  }

  /// Makes one attempt. The data is in memory, so a retry can use different origins.
  private Future<Segment> placeAndSend(@Nullable String etag, @Nullable String partMd5) {
    if (overflowDue && destination.canOverflow()) {
      destination.overflow();
    }
    overflowDue = false;
    var layout = new ErasureLayout(targetManifest.geometry().k(), targetManifest.geometry().m());
    return place()
        .compose(preferred -> {
          var placement =
              WriteLayoutDecision.orStalled(layout, destination.bucket().onShortage(), preferred);
          if (destination.overflowIfRefused(layout, placement)) {
            adoptLayoutOfClass();
            return placeAndSend(etag, partMd5);
          }
          var write =
              WriteLayoutDecision.require(layout, destination.bucket().onShortage(), placement);
          boolean retry = encoded != null;
          return encodeOnce(write.layout(), etag, partMd5)
              .compose(replicas ->
                  plan(replicas.draft(), placement, Math.max(quorum, write.quorum()), retry)
                      .compose(plan -> send(replicas, plan)))
              .map(this::toSegment);
        });
  }

  /// Replicas that are encoded already keep their number, until a restripe changes it.
  private void adoptLayoutOfClass() {
    if (encoded == null) {
      targetManifest =
          targetManifest.withGeometry(
              RedundancyPolicy.of(destination.bucket()).geometry(body.length));
      header = targetManifest.header(0);
    }
  }

  /// A retry defers nothing, because a remote copy may have to make up for a local one.
  private Future<RemoteShardPlan> plan(
      PartialManifest draft, Placement placement, int writeQuorum, boolean retry) {
    var origins = placement.origins();
    int minShards = Math.max(quorum, Objects.requireNonNullElse(placement.requiredAcks(), 0));
    return retry
        ? Future.succeededFuture(
            RemoteShardPlan.undeferred(draft.geometry(), origins, writeQuorum).awaitRemote())
        : context
            .remoteShards()
            .plan(destination.bucket().remoteWritePolicy(), draft, origins, writeQuorum, minShards);
  }

  private Future<Placement> place() {
    int replicaCount = targetManifest.geometry().n();
    var placements = context.packPlacements();
    var bucket = destination.bucket();
    return RedundancyPolicy.of(bucket).isPlacedByKey()
        ? placements.selectByKey(bucket, replicaCount, placementHash)
        : placements.select(bucket, replicaCount, recordBytes());
  }

  /// Returns whether the next attempt would find this many other origins.
  private Future<Boolean> canRetryWithout(Set<String> originIds, int replicaCount) {
    originIds.forEach(context.packPlacements()::avoid);
    return place()
        .map(placement ->
            placement.origins().stream()
                    .filter(origin -> !originIds.contains(origin.originId()))
                    .count()
                >= replicaCount)
        .map(fits -> {
          overflowDue = !fits && destination.canOverflow();
          return fits || overflowDue;
        });
  }

  private int recordBytes() {
    return ShardHeader.BYTES + StripeLayout.BLOCK_HEADER_BYTES + body.length + header.footerBytes();
  }

  private Future<EncodedSegment> encodeOnce(
      ErasureLayout layout, @Nullable String etag, @Nullable String partMd5) {
    var previous = encoded;
    if (previous != null) {
      return previous.layout().shards() <= layout.shards()
          ? Future.succeededFuture(previous)
          : Future.failedFuture(
              KintsugiException.unavailable(
                  "Cannot retry the write: fewer origins are writable than at the first attempt",
                  FailureReason.TOO_FEW_ORIGINS));
    }
    boolean fullLayout = layout.shards() == targetManifest.geometry().n();
    var draft =
        fullLayout
            ? targetManifest
            : targetManifest.withGeometry(new ErasureGeometry(layout.k(), layout.m()));
    var firstHeader = fullLayout ? header : draft.header(0);
    return OrderedComputeQueue.run(
            context.env(),
            body.length,
            () ->
                SmallSegmentEncoder.encode(
                    draft,
                    firstHeader,
                    body,
                    etag,
                    partMd5,
                    context.keys().forWrite(draft.writeId())))
        .map(shards -> {
          var replicas = new EncodedSegment(draft, layout, firstHeader, shards);
          encoded = replicas;
          return replicas;
        });
  }

  private record SentSegment(EncodedSegment encoded, List<ShardLocation> locations) {}

  private Future<SentSegment> send(EncodedSegment replicas, RemoteShardPlan plan) {
    if (failure != null) {
      return Future.failedFuture(failure);
    }
    CrashPoint.WRITE_PLACED.hit();
    var tracker =
        new WriteQuorumTracker(
            context,
            replicas.draft(),
            plan,
            lost -> canRetryWithout(lost, replicas.layout().shards()));
    quorumTracker = tracker;
    var senders = new ArrayList<PackedShardSender>();
    var writeId = targetManifest.writeId();
    for (int index = 0; index < replicas.layout().shards(); index++) {
      var shard = createSender(replicas.shards(), index, plan.origins().get(index), tracker);
      if (!tracker.deferIfPlanned(shard.location())) {
        tracker.add(shard);
        senders.add(shard);
        reservation.addShard(() -> shard.toWrittenShard(writeId));
      }
    }
    senders.forEach(shard -> context.packBatcher().add(shard, destination.bucket().storageClass()));
    tracker.markAllSent();
    return tracker
        .outcome()
        .onSuccess(locations ->
            locations.stream()
                .filter(location -> !location.durable() && !location.deferred())
                .forEach(location -> context.packPlacements().avoid(location.originId())))
        .map(locations -> new SentSegment(replicas, locations));
  }

  private PackedShardSender createSender(
      SmallSegmentEncoder shards, int index, OriginRef origin, WriteQuorumTracker tracker) {
    var attempt = reservation.session().nextWriteId();
    var target =
        new ShardLocation(
            index, attempt.toString(), origin.originId(), origin.incarnation(), false);
    var name = StoragePaths.shardPath(targetManifest.writeId(), index, attempt);
    return new PackedShardSender(
        context.env(),
        target,
        new ShardRecord(name, InlineBytes.of(shards.record(index))),
        tracker::evaluate);
  }

  private Segment toSegment(SentSegment sent) {
    var replicas = sent.encoded();
    var position = targetManifest.segment();
    return new Segment(
        position.ordinal(),
        targetManifest.writeId().toString(),
        position.offset(),
        position.sizeBytes(),
        replicas.layout(),
        replicas.header().footerBytes(),
        replicas.shards().footerSha256(),
        replicas.shards().shardSha256(),
        replicas.header().fileBytes(),
        sent.locations(),
        destination.bucket().storageClass());
  }

  @Override
  public void abort(KintsugiException reason) {
    if (failure == null) {
      failure = reason;
    }
    if (quorumTracker != null) {
      quorumTracker.abort(reason);
    }
  }
}
