package io.kintsugi.origin.health;

import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;

/// Tells how an origin is: at once where it matters, else a moment later and together.
final class OriginStatePublisher {
  /// Changes of latency and room are told this much later.
  private static final Duration DELAY = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final Runnable listener;
  private boolean due;

  OriginStatePublisher(RuntimeEnvironment env, Runnable listener) {
    this.env = env;
    this.listener = listener;
  }

  void tellSoon() {
    if (!due) {
      due = true;
      env.after(DELAY, this::tell);
    }
  }

  void tell() {
    due = false;
    listener.run();
  }
}
