package io.kintsugi.storage.origin.health;

import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Decides whether an origin that keeps a writer waiting has stalled or is only slow.
///
/// It is stalled while one task has been running, and no write has become durable, for longer than
/// its [StallTolerance]. Reads and probes prove nothing, because a frozen file system and the page
/// cache of a dead disk still serve them.
///
/// The detector works only on request. Writers ask when other origins have overtaken this one, so
/// no origin is stalled while the whole machine is slow.
final class WriteStallDetector {
  static final Duration CHECK_INTERVAL = Duration.ofMillis(250);
  static final Duration LOCAL_TOLERANCE = Duration.ofSeconds(2);
  static final Duration REMOTE_TOLERANCE = Duration.ofSeconds(3);

  private final RuntimeEnvironment env;
  private final LongSupplier oldestTaskNanos;
  private final Runnable onChanged;
  private final StallTolerance tolerance;
  private long lastDurableNanos;

  /// Null unless the origin is being watched, which lasts until it makes progress.
  private @Nullable Promise<Boolean> verdict;

  private boolean stalled;

  /// @param onChanged called when a stall begins or ends
  WriteStallDetector(
      RuntimeEnvironment env, OriginKind kind, LongSupplier oldestTaskNanos, Runnable onChanged) {
    this.env = env;
    this.oldestTaskNanos = oldestTaskNanos;
    this.onChanged = onChanged;
    tolerance = new StallTolerance(kind == OriginKind.LOCAL ? LOCAL_TOLERANCE : REMOTE_TOLERANCE);
    lastDurableNanos = env.nanos();
  }

  void recordTask(long durationNanos) {
    tolerance.recordTask(durationNanos, env.nanos());
  }

  void recordDurableWrite() {
    lastDurableNanos = env.nanos();
    tolerance.recordDurableWrite();
  }

  boolean isStalled() {
    return stalled;
  }

  /// Completes with true once the origin is stalled, and with false if it makes progress first.
  Future<Boolean> check() {
    if (verdict != null) {
      return verdict.future();
    }
    Promise<Boolean> started = Promise.promise();
    verdict = started;
    watch(started, env.nanos(), false);
    return started.future();
  }

  /// Requires two observations in a row, because after a pause of the process the timer may run
  /// before the I/O threads do.
  private void watch(Promise<Boolean> result, long sinceNanos, boolean wasOverdue) {
    long now = env.nanos();
    long blockedNanos = Math.min(oldestTaskNanos.getAsLong(), now - lastDurableNanos);
    if (blockedNanos <= now - sinceNanos) {
      verdict = null;
      setStalled(false);
      result.tryComplete(false);
      return;
    }
    boolean overdue = blockedNanos >= tolerance.nanos();
    if (overdue && wasOverdue) {
      setStalled(true);
      result.tryComplete(true);
    }
    env.after(CHECK_INTERVAL, () -> watch(result, sinceNanos, overdue));
  }

  private void setStalled(boolean value) {
    if (stalled != value) {
      stalled = value;
      onChanged.run();
    }
  }
}
