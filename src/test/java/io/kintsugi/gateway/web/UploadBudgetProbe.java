package io.kintsugi.gateway.web;

import io.kintsugi.core.MemoryBudgets;

/// Observes the process-wide upload budget. A gateway that an earlier test closed in the middle of
/// an upload still holds a part of it, so tests compare with what was free when they started.
public final class UploadBudgetProbe {
  private UploadBudgetProbe() {}

  public static boolean fits(long bytes) {
    return bytes <= freeBytes();
  }

  /// Reserves nothing, which would make the gateway refuse a request at that moment.
  public static long freeBytes() {
    return MemoryBudgets.PROCESS.gatewayBytes() - GatewayMemoryLimiter.SHARED.usedBytes();
  }
}
