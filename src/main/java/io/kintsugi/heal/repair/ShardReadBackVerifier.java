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

/// Reads rebuilt shards back from their origins before the catalog references them.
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

  long nanos() {
    return nanos;
  }

  /// Verifies every byte and returns the targets that are intact.
  ///
  /// @param onOriginFailed receives the origin id of each target that is not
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
                      "Read-back verification failed task={} origin={} status={} detail={}",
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
