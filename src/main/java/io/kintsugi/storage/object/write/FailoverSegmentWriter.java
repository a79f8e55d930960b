package io.kintsugi.storage.object.write;

import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.common.transfer.WriteMemory;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.GroupLimit;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.storage.object.read.ObjectDataReader;
import io.kintsugi.storage.object.read.ReadPurpose;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Places and writes an erasure-coded segment, and survives the loss of origins that its quorum
/// needs.
///
/// The body cannot be requested again and is not kept in memory. The write therefore continues with
/// the remaining shards. They are then read back, and the segment is written once more under a new
/// write id, with a new placement and its full quorum. The shards of the first write are discarded.
///
/// Some writes cannot be read back: a multipart part that is too large, one with fewer than `k`
/// shards left, and the second write itself, because a commit records only one write as abandoned.
/// They fail with UNAVAILABLE if the client's retry can be placed without the lost origins.
final class FailoverSegmentWriter implements SegmentSink, WriteFallback {
  private static final Logger LOG = LoggerFactory.getLogger(FailoverSegmentWriter.class);
  private static final int ESTIMATED_FOOTER_BYTES = 1024;

  private final SegmentWriterContext context;
  private PartialManifest target;
  private ErasureLayout targetLayout;
  private final WriteDestination destination;
  private final long placementSeed;
  private final WriteSession.Reservation reservation;
  private final WriteMemory memory;
  private @Nullable StripedSegmentWriter writer;

  /// The origins that the first write has lost. Empty until the second begins.
  private Set<String> avoidedOrigins = Set.of();

  private boolean rewriting;
  private @Nullable KintsugiException failure;

  /// @param target has the bucket's full layout
  FailoverSegmentWriter(
      SegmentWriterContext context,
      PartialManifest target,
      WriteDestination destination,
      long placementSeed,
      WriteSession.Reservation reservation,
      WriteMemory memory) {
    this.context = context;
    this.target = target;
    this.destination = destination;
    this.placementSeed = placementSeed;
    this.reservation = reservation;
    this.memory = memory;
    targetLayout = new ErasureLayout(target.geometry().k(), target.geometry().m());
  }

  /// Completes when the segment is ready for data.
  Future<Void> open(EtagHasher etagHasher) {
    return open(target.writeId(), etagHasher);
  }

  private Future<Void> open(WriteId writeId, EtagHasher etagHasher) {
    return place(avoidedOrigins, targetLayout)
        .compose(preferred -> {
          var placement =
              WriteLayoutDecision.orStalled(
                  targetLayout, destination.bucket().onShortage(), preferred);

          if (destination.overflowIfRefused(targetLayout, placement)) {
            adoptLayoutOfClass();
            return open(writeId, etagHasher);
          }
          var write =
              WriteLayoutDecision.require(
                  targetLayout, destination.bucket().onShortage(), placement);
          CrashPoint.WRITE_PLACED.hit();
          var draft = draft(writeId, write.layout());
          int minShards = Objects.requireNonNullElse(placement.requiredAcks(), 0);
          return context
              .remoteShards()
              .plan(
                  destination.bucket().remoteWritePolicy(),
                  draft,
                  placement.origins(),
                  write.quorum(),
                  minShards)
              .<Void>map(plan -> {
                if (failure != null) {
                  throw failure;
                }
                writer =
                    new StripedSegmentWriter(context, draft, plan, reservation, etagHasher, this);
                return null;
              });
        })
        .recover(cause ->
            Future.failedFuture(
                cause instanceof IllegalArgumentException
                    ? KintsugiException.invalid(String.valueOf(cause.getMessage())).withCause(cause)
                    : cause));
  }

  private void adoptLayoutOfClass() {
    var geometry = RedundancyPolicy.of(destination.bucket()).geometry(target.segment().sizeBytes());
    target = target.withGeometry(geometry);
    targetLayout = new ErasureLayout(geometry.k(), geometry.m());
  }

  /// Places shards of the size that `layout` gives them. If too few origins have room, the narrower
  /// layout has larger shards, so the placement is repeated for those.
  private Future<Placement> place(Set<String> avoid, ErasureLayout layout) {
    var request =
        new PlacementRequest(
                targetLayout.shards(),
                List.copyOf(avoid),
                destination.bucket().strategy(),
                draft(target.writeId(), layout).layout().shardFileBytes(ESTIMATED_FOOTER_BYTES),
                placementSeed)
            .withGroupLimit(GroupLimit.ofNewSegment(targetLayout.m()))
            .withStorageClass(destination.bucket().storageClass());
    return context
        .env()
        .bus()
        .request(OriginContract.PLACE_SHARDS, request)
        .compose(placement ->
            decide(placement) instanceof WriteLayoutDecision.Write(var chosen, _)
                    && chosen.k() < layout.k()
                ? place(avoid, chosen)
                : Future.succeededFuture(placement));
  }

  private WriteLayoutDecision decide(Placement placement) {
    return WriteLayoutDecision.decide(targetLayout, destination.bucket().onShortage(), placement);
  }

  private PartialManifest draft(WriteId writeId, ErasureLayout layout) {
    if (writeId.equals(target.writeId()) && layout.equals(targetLayout)) {
      return target;
    }
    return new PartialManifest(
        writeId,
        target.bucket(),
        target.key(),
        target.version(),
        target.upload(),
        target.segment(),
        target.created(),
        target.attributes(),
        new ErasureGeometry(layout.k(), layout.m()));
  }

  private StripedSegmentWriter writer() {
    return Objects.requireNonNull(writer, "The segment is not open");
  }

  /// The loss of more origins than the parity covers suggests that the whole pool has filled up, so
  /// the others are probed before their state is believed.
  @Override
  public Future<Boolean> canDoWithout(Set<String> originIds) {
    var avoid = new HashSet<>(originIds);
    avoid.addAll(avoidedOrigins);
    var placed = place(avoid, targetLayout);
    if (avoid.size() > targetLayout.m()) {
      placed = placed.compose(this::probe).transform(_ -> place(avoid, targetLayout));
    }
    return placed.map(placement ->
        decide(placement) instanceof WriteLayoutDecision.Write || destination.canOverflow());
  }

  private Future<?> probe(Placement placement) {
    var bus = context.env().bus();
    return Future.join(
        placement.origins().stream()
            .map(origin ->
                bus.request(OriginContract.CHECK_ORIGIN, new CheckOrigin(origin.originId())))
            .toList());
  }

  @Override
  public boolean readsBack() {
    return !rewriting && target.segment().sizeBytes() <= context.config().maxSegmentBytes();
  }

  @Override
  public boolean awaitsStalledOrigins() {
    return rewriting;
  }

  @Override
  public int append(Buffer bytes, int from) {
    return writer().append(bytes, from);
  }

  @Override
  public Future<Void> whenWritable() {
    return writer().whenWritable();
  }

  @Override
  public void replaceAttributes(PartialManifest.Attributes attributes) {
    target = target.withAttributes(attributes);
    writer().replaceAttributes(attributes);
  }

  @Override
  public Future<Segment> finish(@Nullable String etag, @Nullable String partMd5) {
    var first = writer();
    return first
        .finish(etag, partMd5)
        .compose(segment ->
            first.hasQuorum()
                ? Future.succeededFuture(segment)
                : copy(segment, first.lostOrigins()).compose(_ -> writer().finish(etag, partMd5)))
        .map(segment -> segment.withStorageClass(destination.bucket().storageClass()));
  }

  /// Passes the data of the segment to a new writer.
  private Future<Void> copy(Segment segment, Set<String> lostOrigins) {
    LOG.atWarn()
        .addKeyValue("bucket", target.bucket())
        .addKeyValue("object", target.key())
        .log(
            "Rewriting a segment that missed its quorum write={} without={}",
            segment.writeId(),
            lostOrigins);
    rewriting = true;
    avoidedOrigins = lostOrigins;
    var info = new ObjectInfo(segment.sizeBytes(), "", null, Map.of(), Map.of(), Instant.EPOCH);
    var source =
        new ObjectEntry(
            target.bucket(), target.key(), segment.writeId(), info, List.of(segment), null, null);
    var noHasher = new EtagHasher(context.env(), false);
    var readers = context.readers();
    return memory
        .extend(ObjectDataReader.memoryBytes(source, segment.sizeBytes()))
        .compose(_ -> readers.origins().ensureLoaded())
        .compose(_ -> open(reservation.session().nextWriteId(), noHasher))
        .compose(_ ->
            readers
                .open(source, segment.offset(), segment.sizeBytes(), ReadPurpose.RESTRIPE)
                .transferTo(bytes -> {
                  CrashPoint.WRITE_REWRITING.hit();
                  append(bytes, 0);
                  return whenWritable();
                }))
        .recover(cause -> Future.failedFuture(toWriteFailure(KintsugiException.from(cause))));
  }

  /// Damage to uncommitted shards is a reason to send the object again, not a loss of data.
  private static KintsugiException toWriteFailure(KintsugiException failure) {
    return failure.is(FailureCode.CORRUPT) || failure.is(FailureCode.NOT_FOUND)
        ? KintsugiException.unavailable(
                "Cannot move the write to other origins: "
                    + failure.text()
                    + ". Retry the request.",
                FailureReason.ORIGIN)
            .withCause(failure)
        : failure;
  }

  @Override
  public void abort(KintsugiException reason) {
    if (failure == null) {
      failure = reason;
    }
    if (writer != null) {
      writer.abort(reason);
    }
  }
}
