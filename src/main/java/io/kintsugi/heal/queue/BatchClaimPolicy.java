package io.kintsugi.heal.queue;

import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Decides whether a claim should also search the queue for batchable small segments.
///
/// The search reads thousands of rows and costs about as much as one heal, so it pauses after an
/// empty result.
public final class BatchClaimPolicy {
  private static final int MAX_BATCH_SIZE = 512;

  private static final Duration PAUSE = Duration.ofSeconds(2);

  private final RuntimeEnvironment env;
  private boolean lastSearchEmpty;
  private long lastSearchNanos;

  public BatchClaimPolicy(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Returns how many small segments to claim, or null to skip the search.
  public @Nullable Integer maxBatchSize() {
    return lastSearchEmpty && env.nanos() - lastSearchNanos < PAUSE.toNanos()
        ? null
        : (Integer) MAX_BATCH_SIZE;
  }

  public void recordSearch(int segments) {
    lastSearchEmpty = segments == 0;
    lastSearchNanos = env.nanos();
  }

  public void onDamageReported() {
    lastSearchEmpty = false;
  }
}
