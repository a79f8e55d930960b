package io.kintsugi.heal.queue;

import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// When to look in the queue for small segments that can be mended together. Each look goes through
/// thousands of rows, and finds none while only large ones wait: that would cost as much as mending
/// one of them.
public final class BatchClaimPolicy {
  /// So many are claimed at once.
  private static final int MAX = 512;

  private static final Duration PAUSE = Duration.ofSeconds(2);

  private final RuntimeEnvironment env;
  private boolean inVain;
  private long lastNanos;

  public BatchClaimPolicy(RuntimeEnvironment env) {
    this.env = env;
  }

  /// How many small segments to ask for now; null: do not look for any.
  public @Nullable Integer max() {
    return inVain && env.nanos() - lastNanos < PAUSE.toNanos() ? null : (Integer) MAX;
  }

  public void found(int segments) {
    inVain = segments == 0;
    lastNanos = env.nanos();
  }

  /// There may be some now.
  public void damageReported() {
    inVain = false;
  }
}
