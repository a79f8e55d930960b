package io.kintsugi.object.write;

import io.kintsugi.common.WriteSession;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.PartialManifest;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.object.support.DataPathContext;
import io.kintsugi.object.support.OrderedComputeQueue;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Writes one erasure-coded segment as a pipeline: one stripe is filled while earlier ones are
/// encoded and sent.
public final class StripedSegmentWriter implements SegmentSink {
  private static final int STRIPES_IN_FLIGHT_MAX = 2;

  /// Shards up to this size are sent as a single buffer.
  private static final int ONE_PIECE_BYTES = 160 * 1024;

  private final PartialManifest draft;
  private final StripeLayout striping;
  private final EtagHasher sum;
  private final ClusterKey key;
  private final OrderedComputeQueue coding;
  private final StripeEncoder encoder;
  private final StripeFiller filler;
  private final ShardSenderGroup shards;
  private final long shardBytes;
  private final int footerBytes;
  private final List<Future<Void>> inFlight = new ArrayList<>();
  private final @Nullable List<Buffer> oneBlockEach;
  private @Nullable KintsugiException failed;

  public StripedSegmentWriter(
      DataPathContext shop,
      PartialManifest draft,
      List<OriginRef> origins,
      int needed,
      WriteSession session,
      EtagHasher sum) {
    this.draft = draft;
    this.sum = sum;
    key = shop.key();
    RuntimeEnvironment env = shop.env();
    striping = draft.striping();
    footerBytes = draft.footerBytes();
    shardBytes = striping.shardFileBytes(footerBytes);
    coding = new OrderedComputeQueue(env);
    encoder = new StripeEncoder(draft);
    filler = new StripeFiller(striping);
    oneBlockEach = shardBytes <= ONE_PIECE_BYTES ? new ArrayList<>() : null;
    shards = new ShardSenderGroup(env, shop.settings(), draft, lanes(origins, session), needed);
    shards.outcome().onFailure(cause -> failed = KintsugiException.from(cause));
    if (oneBlockEach == null) {
      shards.send(index -> ZeroCopyBuffers.of(encoder.header(index).encodeFileHead()));
    }
  }

  private List<ShardSenderGroup.Lane> lanes(List<OriginRef> origins, WriteSession session) {
    var lanes = new ArrayList<ShardSenderGroup.Lane>();
    for (int index = 0; index < draft.geometry().n(); index++) {
      var origin = origins.get(index);
      var attempt = session.draw();
      var place =
          new ShardLocation(
              index, attempt.toString(), origin.originId(), origin.incarnation(), false);
      var name = StoragePaths.shard(draft.writeId(), index, attempt);
      lanes.add(new ShardSenderGroup.Lane(place, name, shardBytes));
    }
    return lanes;
  }

  @Override
  public int take(Buffer bytes, int from) {
    int at = from;
    while (at < bytes.length() && !filler.isFull()) {
      at += filler.take(bytes, at);
      var stripe = filler.poll();
      if (stripe != null) {
        dispatch(stripe);
      }
    }
    return at - from;
  }

  @Override
  public Future<Void> ready() {
    var failure = failed;
    if (failure != null) {
      return Future.failedFuture(failure);
    }
    if (inFlight.size() <= STRIPES_IN_FLIGHT_MAX) {
      return Future.succeededFuture();
    }
    return inFlight.getFirst().compose(_ -> ready());
  }

  private void dispatch(StripeBuffer stripe) {
    // One lease per block, so that a slow origin does not delay the reuse of other blocks.
    var loans =
        Arrays.stream(stripe.blocks())
            .map(block -> new BufferLease(() -> BlockBufferPool.giveBack(block)))
            .toList();
    var summed = sum.add(striping, stripe);
    var sent =
        coding
            .then(striping.stripeBytes(stripe.number()), () -> encoder.encode(stripe))
            .compose(_ -> send(stripe, loans));
    Promise<Void> gone = Promise.promise();
    inFlight.add(gone.future());
    Future.all(summed, sent)
        .onComplete(result -> {
          inFlight.remove(gone.future());
          if (result.failed()) {
            // Do not close the leases: the hasher or the encoder may still be using the blocks.
            abort(KintsugiException.from(result.cause()));
          } else {
            loans.forEach(BufferLease::close);
          }
          gone.handle(result.mapEmpty());
        });
  }

  private Future<Void> send(StripeBuffer stripe, List<BufferLease> loans) {
    IntFunction<Buffer> block =
        index -> loans.get(index).share(ByteBuffer.wrap(stripe.blocks()[index]));
    if (oneBlockEach != null) {
      IntStream.range(0, loans.size()).mapToObj(block).forEach(oneBlockEach::add);
      return Future.succeededFuture();
    }
    return shards.send(block);
  }

  @Override
  public Future<Segment> finish(@Nullable String etag, @Nullable String partMd5) {
    return Future.all(List.copyOf(inFlight))
        .compose(_ -> coding.then(footerWork(), () -> encoder.seal(etag, partMd5, key)))
        .compose(this::sendFooter)
        .onFailure(cause -> abort(KintsugiException.from(cause)));
  }

  private int footerWork() {
    return oneBlockEach == null ? OrderedComputeQueue.SMALL_BYTES + 1 : 0;
  }

  private Future<Segment> sendFooter(StripeEncoder.Sealed seal) {
    if (oneBlockEach == null) {
      shards.send(_ -> seal.footer().copy());
    } else {
      shards.send(index -> wholeShard(oneBlockEach, index, seal));
    }
    return shards.finish().map(locations -> segment(seal, locations));
  }

  private Buffer wholeShard(List<Buffer> blocks, int index, StripeEncoder.Sealed seal) {
    var whole = Buffer.buffer((int) shardBytes);
    whole.appendBytes(encoder.header(index).encodeFileHead());
    for (int at = index; at < blocks.size(); at += draft.geometry().n()) {
      whole.appendBuffer(blocks.get(at));
    }
    return whole.appendBuffer(seal.footer());
  }

  private Segment segment(StripeEncoder.Sealed seal, List<ShardLocation> locations) {
    return new Segment(
        draft.segment().ordinal(),
        draft.writeId().toString(),
        draft.segment().offset(),
        draft.segment().sizeBytes(),
        new ErasureLayout(draft.geometry().k(), draft.geometry().m()),
        footerBytes,
        seal.footerSha256(),
        seal.shardSha256(),
        shardBytes,
        locations);
  }

  @Override
  public void abort(KintsugiException reason) {
    if (failed == null) {
      failed = reason;
    }
    shards.abort(reason);
  }
}
