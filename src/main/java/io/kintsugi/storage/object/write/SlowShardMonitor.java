package io.kintsugi.storage.object.write;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.StallVerdict;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// Lets the segment writes of one verticle instance look for slow shards. They share one timer, and
/// one request to each origin that they suspect of a stall.
public final class SlowShardMonitor {
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(250);

  private final RuntimeEnvironment env;
  private final Set<Runnable> checks = new HashSet<>();
  private final Map<String, Future<Boolean>> pendingVerdicts = new HashMap<>();
  private boolean scheduled;

  public SlowShardMonitor(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Runs the check periodically until the write completes.
  void watch(Future<?> write, Runnable check) {
    checks.add(check);
    write.onComplete(_ -> checks.remove(check));
    schedule();
  }

  private void schedule() {
    if (!scheduled && !checks.isEmpty()) {
      scheduled = true;
      env.after(CHECK_INTERVAL, this::runChecks);
    }
  }

  private void runChecks() {
    scheduled = false;
    schedule();
    for (var check : List.copyOf(checks)) {
      if (checks.contains(check)) {
        check.run();
      }
    }
  }

  /// Asks an origin that others have overtaken whether it has stalled. Never fails: an origin that
  /// cannot answer is left to the timeouts.
  Future<Boolean> checkStall(String originId) {
    var pending = pendingVerdicts.get(originId);
    if (pending != null) {
      return pending;
    }
    var verdict =
        env.bus()
            .request(OriginContract.CHECK_STALL.at(originId), new CheckOrigin(originId))
            .map(StallVerdict::stalled)
            .otherwise(false);
    pendingVerdicts.put(originId, verdict);
    verdict.onComplete(_ -> pendingVerdicts.remove(originId));
    return verdict;
  }
}
