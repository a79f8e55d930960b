package io.kintsugi.common.throttle;

import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.LoadReported;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;

/// Tells whether clients are busy, which is when heals and scans are throttled.
///
/// Clients are busy if the durations of their requests add up to half of the most recent [#WINDOW].
/// Load reports expire, so a lost event cannot leave the throttle on. Confined to one event loop.
public final class ClientLoadMonitor {
  private static final Duration WINDOW = Duration.ofSeconds(2);

  private final RuntimeEnvironment env;
  private long recentRequestMillis;

  public ClientLoadMonitor(RuntimeEnvironment env) {
    this.env = env;
  }

  public void start() {
    env.bus().subscribe(ObjectContract.LOAD_REPORTED, this::onLoadReported);
  }

  public boolean isBusy() {
    return recentRequestMillis >= WINDOW.toMillis() / 2;
  }

  private void onLoadReported(LoadReported load) {
    recentRequestMillis += load.requestMillis();
    env.after(WINDOW, () -> recentRequestMillis -= load.requestMillis());
  }
}
