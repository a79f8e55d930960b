package io.kintsugi.object.write;

import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.PartialManifest;
import io.kintsugi.object.support.DataPathConfig;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;

/// Streams all shards of a segment in parallel. Stalled shards are dropped as long as the quorum
/// can still be reached.
final class ShardSenderGroup {
  private static final Duration WATCH_PERIOD = Duration.ofMillis(250);

  private final RuntimeEnvironment env;
  private final DataPathConfig settings;
  private final int needed;
  private final List<ShardSender> senders = new ArrayList<>();
  private final WriteQuorumTracker landing;

  record Lane(ShardLocation place, String name, long sizeBytes) {}

  ShardSenderGroup(
      RuntimeEnvironment env,
      DataPathConfig settings,
      PartialManifest draft,
      List<Lane> lanes,
      int needed) {
    this.env = env;
    this.settings = settings;
    this.needed = needed;
    landing = new WriteQuorumTracker(env, settings, draft, needed);
    for (var lane : lanes) {
      var sender =
          new ShardSender(env, lane.place(), lane.name(), lane.sizeBytes(), landing::decide);
      senders.add(sender);
      landing.add(sender);
    }
    var watch = env.every(WATCH_PERIOD, this::look);
    landing.outcome().onComplete(_ -> watch.cancel());
  }

  /// Completes when every shard has accepted its data or failed. Fails if the quorum is lost.
  Future<Void> send(IntFunction<Buffer> bytesOf) {
    var sent = new ArrayList<Future<Void>>();
    for (int index = 0; index < senders.size(); index++) {
      sent.add(senders.get(index).send(bytesOf.apply(index)));
    }
    return Future.all(sent)
        .compose(_ ->
            landing.outcome().failed() ? landing.outcome().mapEmpty() : Future.succeededFuture());
  }

  /// Ends all streams and waits for the quorum.
  Future<List<ShardLocation>> finish() {
    senders.forEach(ShardSender::end);
    landing.sent();
    return landing.outcome();
  }

  /// Completes when a quorum of shards is durable, or fails as soon as that is impossible.
  Future<List<ShardLocation>> outcome() {
    return landing.outcome();
  }

  void abort(KintsugiException reason) {
    landing.abort(reason);
  }

  private void look() {
    long nowNanos = env.nanos();
    var waited = senders.stream().mapToLong(sender -> sender.waitedNanos(nowNanos)).toArray();
    for (int index = 0; index < waited.length; index++) {
      if (waited[index] > 0) {
        look(index, waited);
      }
    }
  }

  private void look(int index, long[] waitedNanos) {
    int spare = new WriteQuorum.Tally(senders.size(), needed, 0, landing.failed()).spare();
    var siblings = siblings(index, waitedNanos);
    var stall =
        StalledWriteDecision.decide(
            waitedNanos[index],
            siblings,
            spare,
            settings.stallMillis() * 1_000_000,
            settings.stallFailMillis() * 1_000_000);
    var slow = KintsugiException.of(FailureCode.TIMEOUT, "The shard write stalled");
    switch (stall) {
      case KEEP -> {}
      case DROP -> senders.get(index).drop(slow);
      case FAIL ->
          abort(KintsugiException.of(FailureCode.UNAVAILABLE, "The write stalled on an origin that is required for the quorum"));
    }
  }

  private long[] siblings(int index, long[] waitedNanos) {
    var siblings = new ArrayList<Long>();
    for (int other = 0; other < waitedNanos.length; other++) {
      if (other != index && senders.get(other).gone() == null) {
        siblings.add(waitedNanos[other]);
      }
    }
    return siblings.stream().mapToLong(Long::longValue).toArray();
  }
}
