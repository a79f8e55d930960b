package io.kintsugi.origin.health;

import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;

/// Notifies a listener of state changes, either immediately or coalesced after a short delay.
final class OriginStatePublisher {
  /// The delay for changes of latency and free space.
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
