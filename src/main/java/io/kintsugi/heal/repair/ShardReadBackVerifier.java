package io.kintsugi.heal.repair;

import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.queue.HealClaim;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reads back what was written, before anything points to it.
final class ShardReadBackVerifier {
  private static final Logger LOG = LoggerFactory.getLogger(ShardReadBackVerifier.class);

  private final RuntimeEnvironment env;
  private final long taskId;
  private final SegmentShardSet shards;
  private long nanos;

  ShardReadBackVerifier(RuntimeEnvironment env, HealClaim claim, SegmentShardSet shards) {
    this.env = env;
    taskId = claim.task().taskId();
    this.shards = shards;
  }

  /// How long it took, all in all.
  long nanos() {
    return nanos;
  }

  /// Looks at every byte of them.
  ///
  /// @param refused told of each origin that does not give back what was written there
  /// @return those that are what they should be
  Future<List<ShardTarget>> of(List<ShardTarget> written, Consumer<String> refused) {
    long began = env.nanos();
    var good = new ArrayList<ShardTarget>();
    var looks = new ArrayList<Future<?>>();
    for (var target : written) {
      looks.add(
          shards
              .verify(target.location(), Depth.FORENSIC)
              .onSuccess(seen -> {
                if (seen.isHealthy()) {
                  good.add(target);
                } else {
                  LOG.warn(
                      "task={} origin={} read back {}: {}",
                      taskId,
                      target.location().originId(),
                      seen.evidence(),
                      seen.detail());
                  refused.accept(target.location().originId());
                }
              }));
    }
    return Future.all(looks)
        .map(_ -> {
          nanos += Math.max(1, env.nanos() - began);
          return good;
        });
  }
}
