package io.kintsugi.core;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Delays a batch so that it can fill up, like Kafka's `linger.ms`. Confined to one Vert.x context.
public final class LingerTimer {
  private final RuntimeEnvironment env;
  private final Runnable flushBatch;
  private RuntimeEnvironment.@Nullable Timer timer;

  public LingerTimer(RuntimeEnvironment env, Runnable flushBatch) {
    this.env = env;
    this.flushBatch = flushBatch;
  }

  /// Schedules a flush after `timeout`, unless one is already scheduled.
  public void flushWithin(Duration timeout) {
    if (timer == null) {
      timer = env.after(timeout, this::flushNow);
    }
  }

  public void flushNow() {
    if (timer != null) {
      timer.cancel();
      timer = null;
    }
    flushBatch.run();
  }
}
