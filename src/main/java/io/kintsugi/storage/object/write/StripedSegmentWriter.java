package io.kintsugi.storage.object.write;

import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.contract.catalog.CatalogGcContract.WrittenShard;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.storage.object.support.OrderedComputeQueue;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Writes one erasure-coded segment as a pipeline: one stripe is filled while earlier ones are
/// encoded and sent.
public final class StripedSegmentWriter implements SegmentSink {
  private static final int MAX_STRIPES_IN_FLIGHT = 2;

  /// Shards up to this size are sent as a single buffer.
  private static final int MAX_SINGLE_WRITE_BYTES = 160 * 1024;

  private PartialManifest draft;
  private final StripeLayout stripeLayout;
  private final EtagHasher etagHasher;
  private final OrderedComputeQueue encodeQueue;
  private final StripeEncoder encoder;
  private final StripeFiller filler;
  private final ShardSenderGroup senders;
  private final long shardBytes;
  private final int footerBytes;
  private final List<Future<Void>> inFlight = new ArrayList<>();
  private final @Nullable List<Buffer> bufferedBlocks;
  private @Nullable KintsugiException failure;

  public StripedSegmentWriter(
      SegmentWriterContext context,
      PartialManifest draft,
      RemoteShardPlan plan,
      WriteSession.Reservation reservation,
      EtagHasher etagHasher,
      WriteFallback fallback) {
    this.draft = draft;
    this.etagHasher = etagHasher;
    RuntimeEnvironment env = context.env();
    stripeLayout = draft.layout();
    footerBytes = draft.footerBytes();
    shardBytes = stripeLayout.shardFileBytes(footerBytes);
    encodeQueue = new OrderedComputeQueue(env);
    encoder = new StripeEncoder(draft, context.keys().forWrite(draft.writeId()));
    filler = new StripeFiller(stripeLayout);
    bufferedBlocks = shardBytes <= MAX_SINGLE_WRITE_BYTES ? new ArrayList<>() : null;
    senders =
        new ShardSenderGroup(context, draft, createTargets(plan, reservation), plan, fallback);
    senders.outcome().onFailure(cause -> failure = KintsugiException.from(cause));
    if (bufferedBlocks == null) {
      senders.send(index -> ZeroCopyBuffers.wrap(encoder.header(index).encodePadded()));
    }
  }

  private List<ShardSenderGroup.ShardDestination> createTargets(
      RemoteShardPlan plan, WriteSession.Reservation reservation) {
    var targets = new ArrayList<ShardSenderGroup.ShardDestination>();
    for (int index = 0; index < draft.geometry().n(); index++) {
      var origin = plan.origins().get(index);
      var attempt = reservation.session().nextWriteId();
      var location =
          new ShardLocation(
              index, attempt.toString(), origin.originId(), origin.incarnation(), false);
      var name = StoragePaths.shardPath(draft.writeId(), index, attempt);
      targets.add(new ShardSenderGroup.ShardDestination(location, name, shardBytes));
      if (!plan.deferred().contains(origin.originId())) {
        var shard = new WrittenShard(draft.writeId().toString(), location, shardBytes);
        reservation.addShard(() -> shard);
      }
    }
    return targets;
  }

  @Override
  public int append(Buffer bytes, int from) {
    int position = from;
    while (position < bytes.length() && !filler.isFull()) {
      position += filler.append(bytes, position);
      var stripe = filler.poll();
      if (stripe != null) {
        encodeAndSend(stripe);
      }
    }
    return position - from;
  }

  @Override
  public Future<Void> whenWritable() {
    var cause = failure;
    if (cause != null) {
      return Future.failedFuture(cause);
    }
    if (inFlight.size() <= MAX_STRIPES_IN_FLIGHT) {
      return Future.succeededFuture();
    }
    return inFlight.getFirst().compose(_ -> whenWritable());
  }

  private void encodeAndSend(StripeBuffer stripe) {
    // One lease per block, so that a slow origin does not delay the reuse of other blocks.
    var leases =
        Arrays.stream(stripe.blocks())
            .map(block -> new BufferLease(() -> BlockBufferPool.release(block)))
            .toList();
    var hashed = etagHasher.add(stripeLayout, stripe);
    var sent =
        encodeQueue
            .submit(stripeLayout.stripeBytes(stripe.number()), () -> encoder.encode(stripe))
            .compose(_ -> send(stripe, leases));
    Promise<Void> completed = Promise.promise();
    inFlight.add(completed.future());
    Future.all(hashed, sent)
        .onComplete(result -> {
          inFlight.remove(completed.future());
          if (result.failed()) {
            // Do not close the leases: the hasher or the encoder may still be using the blocks.
            abort(KintsugiException.from(result.cause()));
          } else {
            leases.forEach(BufferLease::close);
          }
          completed.handle(result.mapEmpty());
        });
  }

  private Future<Void> send(StripeBuffer stripe, List<BufferLease> leases) {
    IntFunction<Buffer> block =
        index -> leases.get(index).share(ByteBuffer.wrap(stripe.blocks()[index]));
    if (bufferedBlocks != null) {
      IntStream.range(0, leases.size()).mapToObj(block).forEach(bufferedBlocks::add);
      return Future.succeededFuture();
    }
    return senders.send(block);
  }

  @Override
  public void replaceAttributes(PartialManifest.Attributes attributes) {
    draft = draft.withAttributes(attributes);
  }

  @Override
  public Future<Segment> finish(@Nullable String etag, @Nullable String partMd5) {
    return Future.all(List.copyOf(inFlight))
        .compose(
            _ -> encodeQueue.submit(footerCostBytes(), () -> encoder.seal(draft, etag, partMd5)))
        .compose(this::sendFooter)
        .onFailure(cause -> abort(KintsugiException.from(cause)));
  }

  /// Returns whether the finished segment may be committed, which is always so unless the fallback
  /// reads it back.
  boolean hasQuorum() {
    return senders.quorumTracker().hasQuorum();
  }

  Set<String> lostOrigins() {
    return senders.quorumTracker().lostOrigins();
  }

  private int footerCostBytes() {
    return bufferedBlocks == null ? OrderedComputeQueue.MAX_INLINE_BYTES + 1 : 0;
  }

  private Future<Segment> sendFooter(StripeEncoder.SealedFooter sealed) {
    if (bufferedBlocks == null) {
      senders.send(_ -> sealed.footer().copy());
    } else {
      senders.send(index -> assembleShard(bufferedBlocks, index, sealed));
    }
    return senders.finish().map(locations -> toSegment(sealed, locations));
  }

  private Buffer assembleShard(List<Buffer> blocks, int index, StripeEncoder.SealedFooter sealed) {
    var shard = Buffer.buffer((int) shardBytes);
    shard.appendBytes(encoder.header(index).encodePadded());
    for (int position = index; position < blocks.size(); position += draft.geometry().n()) {
      shard.appendBuffer(blocks.get(position));
    }
    return shard.appendBuffer(sealed.footer());
  }

  private Segment toSegment(StripeEncoder.SealedFooter sealed, List<ShardLocation> locations) {
    return new Segment(
        draft.segment().ordinal(),
        draft.writeId().toString(),
        draft.segment().offset(),
        draft.segment().sizeBytes(),
        new ErasureLayout(draft.geometry().k(), draft.geometry().m()),
        footerBytes,
        sealed.footerSha256(),
        sealed.shardSha256(),
        shardBytes,
        locations);
  }

  @Override
  public void abort(KintsugiException reason) {
    if (failure == null) {
      failure = reason;
    }
    senders.abort(reason);
  }
}
