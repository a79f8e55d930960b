package io.kintsugi.storage.object.write;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.ProgressCheck;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;

/// Streams all shards of a segment in parallel. Stalled shards are dropped as long as the quorum
/// can still be reached.
final class ShardSenderGroup {

  private final RuntimeEnvironment env;
  private final DataPathConfig config;

  private final List<ShardSender> senders = new ArrayList<>();
  private final WriteQuorumTracker quorumTracker;

  record ShardDestination(ShardLocation location, String name, long sizeBytes) {}

  ShardSenderGroup(
      SegmentWriterContext context,
      PartialManifest draft,
      List<ShardDestination> targets,
      RemoteShardPlan plan,
      WriteFallback fallback) {
    env = context.env();
    config = context.config();
    quorumTracker = new WriteQuorumTracker(context, draft, plan, fallback);
    for (var target : targets) {
      if (quorumTracker.deferIfPlanned(target.location())) {
        continue;
      }
      var sender =
          new ShardSender(
              env,
              target.location(),
              target.name(),
              target.sizeBytes(),
              context.ioClass(),
              quorumTracker::evaluate);
      senders.add(sender);
      quorumTracker.add(sender);
    }
    context.slowShards().watch(quorumTracker.outcome(), this::checkStalls);
  }

  WriteQuorumTracker quorumTracker() {
    return quorumTracker;
  }

  /// Completes when every shard has accepted its data or failed. Fails if the quorum is lost.
  Future<Void> send(IntFunction<Buffer> dataByIndex) {
    var sent = new ArrayList<Future<Void>>();
    for (var sender : senders) {
      sent.add(sender.send(dataByIndex.apply(sender.location().index())));
    }
    return Future.all(sent)
        .compose(_ ->
            quorumTracker.outcome().failed()
                ? quorumTracker.outcome().mapEmpty()
                : Future.succeededFuture());
  }

  /// Ends all streams and waits for the quorum.
  Future<List<ShardLocation>> finish() {
    senders.forEach(ShardSender::end);
    quorumTracker.markAllSent();
    return quorumTracker.outcome();
  }

  /// Completes when a quorum of shards is durable, or fails as soon as that is impossible.
  Future<List<ShardLocation>> outcome() {
    return quorumTracker.outcome();
  }

  void abort(KintsugiException reason) {
    quorumTracker.abort(reason);
  }

  private void checkStalls() {
    long nowNanos = env.nanos();
    var stalledNanos =
        senders.stream().mapToLong(sender -> sender.stalledNanos(nowNanos)).toArray();
    for (int index = 0; index < stalledNanos.length; index++) {
      if (stalledNanos[index] > 0) {
        checkStall(index, stalledNanos);
      }
    }
  }

  private void checkStall(int index, long[] stalledNanos) {
    var sender = senders.get(index);
    int spare =
        quorumTracker.isAwaited(sender)
            ? 0
            : quorumTracker.spareIncluding(sender.location().originId());
    var peers = peerStallNanos(index, stalledNanos);
    var decision =
        StalledWriteDecision.decide(
            stalledNanos[index],
            peers,
            spare,
            config.stallMillis() * 1_000_000,
            config.stallFailMillis() * 1_000_000);
    if (decision == StalledWriteDecision.KEEP) {
      return;
    }
    // A shard that is needed waits for as long as a slow line makes progress.
    var idle =
        decision == StalledWriteDecision.DROP
            ? Future.succeededFuture(Long.MAX_VALUE)
            : ProgressCheck.getIdleMillis(env.bus(), sender.location().originId());
    idle.onSuccess(idleMillis -> {
      if (idleMillis >= config.stallFailMillis()) {
        sender.drop(KintsugiException.of(FailureCode.TIMEOUT, "The shard write stalled"));
      }
    });
  }

  private long[] peerStallNanos(int index, long[] stalledNanos) {
    var peers = new ArrayList<Long>();
    for (int other = 0; other < stalledNanos.length; other++) {
      if (other != index && senders.get(other).failure() == null) {
        peers.add(stalledNanos[other]);
      }
    }
    return peers.stream().mapToLong(Long::longValue).toArray();
  }
}
