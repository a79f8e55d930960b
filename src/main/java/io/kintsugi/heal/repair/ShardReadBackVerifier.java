package io.kintsugi.heal.repair;

import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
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
  private long elapsedNanos;

  ShardReadBackVerifier(RuntimeEnvironment env, HealClaim claim, SegmentShardSet shards) {
    this.env = env;
    taskId = claim.task().taskId();
    this.shards = shards;
  }

  long elapsedNanos() {
    return elapsedNanos;
  }

  /// Verifies every byte and returns the targets that are intact.
  ///
  /// @param onOriginFailed receives the origin id of each target that is not
  Future<List<ShardTarget>> verify(List<ShardTarget> written, Consumer<String> onOriginFailed) {
    long startNanos = env.nanos();
    var verified = new ArrayList<ShardTarget>();
    var checks = new ArrayList<Future<?>>();
    for (var target : written) {
      checks.add(
          shards
              .verify(target.location(), VerifyDepth.FORENSIC)
              .onSuccess(observation -> {
                if (observation.isHealthy()) {
                  verified.add(target);
                } else {
                  LOG.warn(
                      "Read-back verification failed task={} origin={} status={} detail={}",
                      taskId,
                      target.location().originId(),
                      observation.status(),
                      observation.detail());
                  onOriginFailed.accept(target.location().originId());
                }
              }));
    }
    return Future.all(checks)
        .map(_ -> {
          elapsedNanos += Math.max(1, env.nanos() - startNanos);
          return verified;
        });
  }
}
