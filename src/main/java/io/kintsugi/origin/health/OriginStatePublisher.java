package io.kintsugi.origin.health;

import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;

/// Notifies a listener of state changes, either immediately or coalesced after a short delay.
final class OriginStatePublisher {
  /// The delay for changes of latency and free space.
  private static final Duration DELAY = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final Runnable listener;
  private boolean scheduled;

  OriginStatePublisher(RuntimeEnvironment env, Runnable listener) {
    this.env = env;
    this.listener = listener;
  }

  void publishLater() {
    if (!scheduled) {
      scheduled = true;
      env.after(DELAY, this::publish);
    }
  }

  void publish() {
    scheduled = false;
    listener.run();
  }
}
