package io.kintsugi.heal.queue;

import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Decides whether a claim should also search the queue for batchable small segments.
///
/// The search reads thousands of rows and costs about as much as one heal, so it pauses after an
/// empty result.
public final class BatchClaimPolicy {
  private static final int MAX = 512;

  private static final Duration PAUSE = Duration.ofSeconds(2);

  private final RuntimeEnvironment env;
  private boolean inVain;
  private long lastNanos;

  public BatchClaimPolicy(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Returns how many small segments to claim, or null to skip the search.
  public @Nullable Integer max() {
    return inVain && env.nanos() - lastNanos < PAUSE.toNanos() ? null : (Integer) MAX;
  }

  public void found(int segments) {
    inVain = segments == 0;
    lastNanos = env.nanos();
  }

  public void damageReported() {
    inVain = false;
  }
}
