package io.kintsugi.gc;

import io.kintsugi.common.WriteSessionManager;
import io.kintsugi.contract.GcContract.CompactionStats;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs a [PackCompactor] per origin during GC passes. Compaction has a longer interval than GC
/// because measuring the live data of all packs is expensive for the catalog.
final class CompactionScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(CompactionScheduler.class);

  private final RuntimeEnvironment env;
  private final GcThrottle throttle;
  private final int livePercent;
  private final Duration period;
  private final WriteSessionManager sessions;
  private final Map<String, PackCompactor> compactors = new HashMap<>();
  private long lastRunNanos;
  private boolean hasRun;
  private boolean due;

  /// @param livePercent packs with less live data than this are compacted; 0 disables compaction
  CompactionScheduler(
      RuntimeEnvironment env, GcThrottle throttle, int livePercent, Duration period) {
    this.env = env;
    this.throttle = throttle;
    this.livePercent = livePercent;
    this.period = period;
    sessions = new WriteSessionManager(env, "collect");
  }

  void onPassStarted(boolean manual) {
    long now = env.nanos();
    due = livePercent > 0 && (manual || !hasRun || now - lastRunNanos >= period.toNanos());
    if (due) {
      lastRunNanos = now;
      hasRun = true;
    }
  }

  /// Never fails, so that a compaction error does not fail the GC pass.
  Future<Void> runIfDue(String originId, GcTaskContext context) {
    if (!due) {
      return Future.succeededFuture();
    }
    return compactors
        .computeIfAbsent(
            originId, id -> new PackCompactor(env, throttle, sessions, id, livePercent))
        .run(context)
        .recover(cause -> {
          LOG.info(
              "Pack compaction failed origin={} error={}",
              originId,
              KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  CompactionStats stats(String originId) {
    var compactor = compactors.get(originId);
    return compactor == null ? CompactionStats.NONE : compactor.stats();
  }

  Future<Void> close() {
    return sessions.close();
  }
}
