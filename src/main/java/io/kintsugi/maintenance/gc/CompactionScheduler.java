package io.kintsugi.maintenance.gc;

import io.kintsugi.common.job.JobMonitor;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.shard.WriteSessionManager;
import io.kintsugi.contract.maintenance.GcContract.CompactionStats;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs a [PackCompactor] per origin during GC passes. Most passes examine only the packs that have
/// lost records, because measuring the live data of all packs is expensive for the catalog.
final class CompactionScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(CompactionScheduler.class);

  /// The threshold under pressure. The live data of such a pack fits into the default reserve.
  private static final int PRESSURE_LIVE_PERCENT = 80;

  /// How many of an origin's packs a periodic survey examines. Each has thousands of rows.
  private static final int SURVEY_PACKS = 128;

  private final RuntimeEnvironment env;
  private final int recordsPerSecond;
  private final IntSupplier livePercent;
  private final Duration period;
  private final WriteSessionManager sessions;
  private final Map<String, PackCompactor> compactors = new HashMap<>();
  private final JobMonitor monitor;
  private @Nullable String passError;
  private long lastRunNanos;
  private boolean hasRun;
  private boolean examineAll;
  private boolean surveyDue;
  private boolean underPressure;

  /// @param livePercent packs with less live data than this are compacted; 0 disables compaction
  CompactionScheduler(
      RuntimeEnvironment env, int recordsPerSecond, IntSupplier livePercent, Duration period) {
    this.env = env;
    this.recordsPerSecond = recordsPerSecond;
    this.livePercent = livePercent;
    this.period = period;
    sessions = new WriteSessionManager(env, "gc");
    monitor =
        new JobMonitor(env, TaskKind.COMPACTION, null).stalledAfter(GarbageCollector.STALL_LIMIT);
  }

  void start() {
    monitor.serve(env.bus());
  }

  void recordProgress() {
    monitor.recordProgress();
  }

  /// Reports the compactions of one GC pass as one run.
  void onPassEnded() {
    if (livePercent.getAsInt() == 0) {
      monitor.recordEnd(PeriodicJob.deferral("compactPercent is 0"));
    } else if (monitor.isRunning()) {
      monitor.recordEnd(PeriodicJob.outcome(passError).cause());
    }
    passError = null;
  }

  void onPassStarted(boolean manual, boolean pressure) {
    long now = env.nanos();
    boolean pressureBegan = pressure && !underPressure;
    underPressure = pressure;
    examineAll = manual || pressureBegan;
    surveyDue = examineAll || !hasRun || now - lastRunNanos >= period.toNanos();
    if (surveyDue) {
      lastRunNanos = now;
      hasRun = true;
    }
  }

  void onRecordReleased(String originId, String pack) {
    if (livePercent.getAsInt() > 0) {
      compactor(originId).addCandidate(pack);
    }
  }

  private PackCompactor compactor(String originId) {
    return compactors.computeIfAbsent(
        originId, id -> new PackCompactor(env, recordsPerSecond, sessions, id));
  }

  /// Never fails, so that a compaction error does not fail the GC pass.
  void run(String originId, GcTaskContext context) {
    run(originId, context, surveyDue);
  }

  /// @param survey whether to examine more than the candidates, whatever is due for other origins
  void run(String originId, GcTaskContext context, boolean survey) {
    int percent = livePercent.getAsInt();
    if (percent == 0) {
      return;
    }
    if (!monitor.isRunning()) {
      monitor.recordStart();
    }
    int threshold = underPressure ? Math.max(percent, PRESSURE_LIVE_PERCENT) : percent;
    try {
      int surveySize = examineAll ? Integer.MAX_VALUE : SURVEY_PACKS;
      compactor(originId).run(context, threshold, survey ? surveySize : 0);
    } catch (RuntimeException e) {
      var error = KintsugiException.from(e).text();
      passError = originId + ": " + error;
      LOG.info("Pack compaction failed origin={} error={}", originId, error);
    }
  }

  CompactionStats stats(String originId) {
    var compactor = compactors.get(originId);
    return compactor == null ? CompactionStats.NONE : compactor.stats();
  }

  Future<Void> close() {
    return sessions.close();
  }
}
