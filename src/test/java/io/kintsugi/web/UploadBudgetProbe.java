package io.kintsugi.web;

import io.kintsugi.core.MemoryBudgets;
import io.vertx.core.Future;

/// Observes the process-wide upload budget. A gateway that an earlier test closed in the middle of
/// an upload still holds a part of it, so tests compare with what was free when they started.
public final class UploadBudgetProbe {
  private UploadBudgetProbe() {}

  public static boolean fits(long bytes) {
    return GatewayMemoryLimiter.SHARED.runUrgent(bytes, Future::succeededFuture).succeeded();
  }

  public static long freeBytes() {
    long free = 0;
    for (long step = Long.highestOneBit(MemoryBudgets.PROCESS.gatewayBytes());
        step > 0;
        step /= 2) {
      if (fits(free + step)) {
        free += step;
      }
    }
    return free;
  }
}
