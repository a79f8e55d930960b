package io.kintsugi.tool.cli.demo;

import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.support.CliException;
import java.io.PrintStream;
import java.time.Duration;

/// Slows the demo down so that it can be followed in the dashboard.
///
/// @param pause the time to look at one step; zero runs the demo at full speed
record DemoPacer(PrintStream out, Duration pause) {
  /// Pauses in which the wiped origin stays down, long enough for its alert to fire.
  static final int OUTAGE_PAUSES = 5;

  private static final double BYTES_PER_MEGABYTE = 1e6;

  /// Limits scans so that one takes a few pauses, and heals to one at a time.
  void throttle(AdminApiClient api, long bytes) {
    if (pause.isZero()) {
      return;
    }
    long rate = (long) Math.ceil(bytes / BYTES_PER_MEGABYTE / pause.toSeconds());
    var scan = AdminApiClient.object().put("bandwidth_limit_mbps", Math.max(1, rate));
    api.put("/admin/policy/scan", scan, null);
    api.put("/admin/policy/heal", AdminApiClient.object().put("max_concurrent_heals", 1), null);
  }

  /// Says what to look at, and waits.
  void watch(String hint, int pauses) {
    if (pause.isZero()) {
      return;
    }
    var duration = pause.multipliedBy(pauses);
    out.printf("  > %s (continuing in %d s)%n", hint, duration.toSeconds());
    try {
      Thread.sleep(duration);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CliException("FAILED", "interrupted", e);
    }
  }
}
