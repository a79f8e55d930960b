package io.kintsugi.gc;

import io.kintsugi.common.WriteSessionManager;
import io.kintsugi.contract.GcContract.Compaction;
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
  private final GcThrottle pace;
  private final int livePercent;
  private final Duration period;
  private final WriteSessionManager sessions;
  private final Map<String, PackCompactor> compactors = new HashMap<>();
  private long lastNanos;
  private boolean ever;
  private boolean due;

  /// @param livePercent packs with less live data than this are compacted; 0 disables compaction
  CompactionScheduler(RuntimeEnvironment env, GcThrottle pace, int livePercent, Duration period) {
    this.env = env;
    this.pace = pace;
    this.livePercent = livePercent;
    this.period = period;
    sessions = new WriteSessionManager(env, "collect");
  }

  void begin(boolean asked) {
    long now = env.nanos();
    due = livePercent > 0 && (asked || !ever || now - lastNanos >= period.toNanos());
    if (due) {
      lastNanos = now;
      ever = true;
    }
  }

  /// Never fails, so that a compaction error does not fail the GC pass.
  Future<Void> run(String originId, GcTaskContext turn) {
    if (!due) {
      return Future.succeededFuture();
    }
    return compactors
        .computeIfAbsent(originId, id -> new PackCompactor(env, pace, sessions, id, livePercent))
        .run(turn)
        .recover(cause -> {
          LOG.info("Pack compaction failed origin={} error={}", originId, KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  Compaction figures(String originId) {
    var compactor = compactors.get(originId);
    return compactor == null ? Compaction.NONE : compactor.figures();
  }

  Future<Void> close() {
    return sessions.close();
  }
}
