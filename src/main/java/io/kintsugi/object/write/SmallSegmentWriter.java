package io.kintsugi.object.write;

import io.kintsugi.common.WriteSession;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.format.ErasureGeometry;
import io.kintsugi.format.PartialManifest;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.object.support.DataPathContext;
import io.kintsugi.object.support.OrderedComputeQueue;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Writes a small segment to packs. The data is buffered until the body is complete and verified,
/// and each replica is then sent in a batch with those of other writes.
public final class SmallSegmentWriter implements SegmentSink {
  private final DataPathContext shop;
  private final PartialManifest widest;
  private final ShardHeader header;
  private final Bucket bucket;
  private final long keySpread;
  private final WriteSession session;
  private final EtagHasher sum;
  private final int needed;
  private final byte[] body;
  private int filledBytes;
  private @Nullable Made made;
  private @Nullable WriteQuorumTracker landing;
  private @Nullable KintsugiException failed;

  /// The encoded replicas. Retries reuse them, so that one write id never has two layouts.
  private record Made(
      PartialManifest draft,
      ErasureLayout layout,
      ShardHeader header,
      SmallSegmentEncoder shards) {}

  /// Creates a writer for a replicated segment of at most one block.
  ///
  /// @param targetManifest specifies the maximum number of replicas
  /// @param placementHash used if the bucket places by key
  /// @param quorum the minimum number of durable replicas, if above the normal write quorum
  public SmallSegmentWriter(
      DataPathContext shop,
      PartialManifest widest,
      Bucket bucket,
      long keySpread,
      WriteSession session,
      EtagHasher sum,
      int needed) {
    this.shop = shop;
    this.widest = widest;
    this.bucket = bucket;
    this.keySpread = keySpread;
    this.session = session;
    this.sum = sum;
    this.needed = needed;
    header = widest.header(0);
    body = new byte[(int) widest.segment().sizeBytes()];
  }

  @Override
  public int take(Buffer bytes, int from) {
    int length = Math.min(bytes.length() - from, body.length - filledBytes);
    bytes.getBytes(from, from + length, body, filledBytes);
    filledBytes += length;
    if (length > 0 && filledBytes == body.length) {
      sum.add(body);
    }
    return length;
  }

  @Override
  public Future<Void> ready() {
    return Future.succeededFuture();
  }

  @Override
  public Future<Segment> finish(@Nullable String etag, @Nullable String partMd5) {
    if (filledBytes < body.length) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.INTERNAL_ERROR,
              "Incomplete segment: received %d of %d bytes".formatted(filledBytes, body.length)));
    }
    return RetryPolicy.run(shop.env(), RetryPolicy.DELAYS, () -> place(etag, partMd5));
  }

  /// Makes one attempt. The data is in memory, so a retry can use different origins.
  private Future<Segment> place(@Nullable String etag, @Nullable String partMd5) {
    int copies = widest.geometry().n();
    var places = shop.places();
    var placed =
        RedundancyPolicy.of(bucket).isByKey()
            ? places.takeByKey(bucket.strategy(), copies, keySpread)
            : places.take(bucket.strategy(), copies, pieceBytes());
    return placed.compose(placement -> {
      var write = decide(placement);
      return made(write.layout(), etag, partMd5)
          .compose(ready -> send(ready, Math.max(needed, write.needed()), placement.origins()))
          .map(this::segment);
    });
  }

  private int pieceBytes() {
    return ShardHeader.BYTES + StripeLayout.HEAD_BYTES + body.length + header.footerBytes();
  }

  private WriteLayoutDecision.Write decide(Placement placement) {
    var layout = new ErasureLayout(widest.geometry().k(), widest.geometry().m());
    return switch (WriteLayoutDecision.decide(layout, bucket.onShortage(), placement)) {
      case WriteLayoutDecision.Write write -> write;
      case WriteLayoutDecision.Refuse(String reason) ->
          throw new KintsugiException(
              WriteLayoutDecision.code(layout, bucket.onShortage(), placement),
              reason,
              Map.of("what", "origins"));
    };
  }

  private Future<Made> made(ErasureLayout layout, @Nullable String etag, @Nullable String partMd5) {
    var before = made;
    if (before != null) {
      return before.layout().shards() <= layout.shards()
          ? Future.succeededFuture(before)
          : Future.failedFuture(
              KintsugiException.of(
                  FailureCode.UNAVAILABLE,
                  "Cannot retry the write: fewer origins are writable than at the first attempt",
                  "what",
                  "origins"));
    }
    boolean full = layout.shards() == widest.geometry().n();
    var draft = full ? widest : widest.as(new ErasureGeometry(layout.k(), layout.m()));
    var first = full ? header : draft.header(0);
    return OrderedComputeQueue.run(
            shop.env(),
            body.length,
            () -> SmallSegmentEncoder.encode(draft, first, body, etag, partMd5, shop.key()))
        .map(shards -> {
          var ready = new Made(draft, layout, first, shards);
          made = ready;
          return ready;
        });
  }

  private record Sent(Made made, List<ShardLocation> locations) {}

  private Future<Sent> send(Made ready, int needed, List<OriginRef> origins) {
    if (failed != null) {
      return Future.failedFuture(failed);
    }
    CrashPoint.WRITE_PLACED.pass();
    var crossing = new WriteQuorumTracker(shop.env(), shop.settings(), ready.draft(), needed);
    landing = crossing;
    var sent = new ArrayList<PackedShardSender>();
    for (int index = 0; index < ready.layout().shards(); index++) {
      var shard = shard(ready.shards(), index, origins.get(index), crossing);
      crossing.add(shard);
      sent.add(shard);
    }
    sent.forEach(shop.packer()::add);
    crossing.sent();
    return crossing
        .outcome()
        .onSuccess(locations ->
            locations.stream()
                .filter(at -> !at.landed())
                .forEach(at -> shop.places().shun(at.originId())))
        .map(locations -> new Sent(ready, locations));
  }

  private PackedShardSender shard(
      SmallSegmentEncoder shards, int index, OriginRef origin, WriteQuorumTracker crossing) {
    var attempt = session.draw();
    var place =
        new ShardLocation(
            index, attempt.toString(), origin.originId(), origin.incarnation(), false);
    var name = StoragePaths.shard(widest.writeId(), index, attempt);
    return new PackedShardSender(
        shop.env(),
        place,
        new ShardRecord(name, InlineBytes.of(shards.piece(index))),
        crossing::decide);
  }

  private Segment segment(Sent sent) {
    var ready = sent.made();
    var piece = widest.segment();
    return new Segment(
        piece.ordinal(),
        widest.writeId().toString(),
        piece.offset(),
        piece.sizeBytes(),
        ready.layout(),
        ready.header().footerBytes(),
        ready.shards().footerSha256(),
        ready.shards().shardSha256(),
        ready.header().fileBytes(),
        sent.locations());
  }

  @Override
  public void abort(KintsugiException reason) {
    if (failed == null) {
      failed = reason;
    }
    if (landing != null) {
      landing.abort(reason);
    }
  }
}
