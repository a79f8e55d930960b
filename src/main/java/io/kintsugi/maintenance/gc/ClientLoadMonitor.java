package io.kintsugi.maintenance.gc;

import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.LoadReported;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;

/// Tells whether clients are busy, which is when garbage collection leaves them the catalog's time.
/// The schedulers of the devices cannot do that, because they do not see the database.
///
/// Clients are busy if the durations of their requests add up to half of the most recent [#WINDOW].
/// Load reports expire, so a lost event cannot slow it down for good. Confined to one event loop.
final class ClientLoadMonitor {
  private static final Duration WINDOW = Duration.ofSeconds(2);

  private final RuntimeEnvironment env;
  private long recentRequestMillis;

  ClientLoadMonitor(RuntimeEnvironment env) {
    this.env = env;
  }

  void start() {
    env.bus().subscribe(ObjectContract.LOAD_REPORTED, this::onLoadReported);
  }

  boolean isBusy() {
    return recentRequestMillis >= WINDOW.toMillis() / 2;
  }

  private void onLoadReported(LoadReported load) {
    recentRequestMillis += load.requestMillis();
    env.after(WINDOW, () -> recentRequestMillis -= load.requestMillis());
  }
}
