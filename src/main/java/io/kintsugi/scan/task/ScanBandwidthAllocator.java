package io.kintsugi.scan.task;

import io.kintsugi.core.Pure;

/// Divides the scan bandwidth limit among concurrent scan tasks.
@Pure
public final class ScanBandwidthAllocator {
  public static final long UNLIMITED = 0;

  /// No bandwidth is available until a running task ends.
  public static final long NONE = -1;

  /// A task does not start while less than 1/64 of the limit is available.
  private static final int MIN_SHARE_DIVISOR = 64;

  private ScanBandwidthAllocator() {}

  /// Returns the bytes per second for the next task, [#UNLIMITED] or [#NONE].
  ///
  /// @param limitBytes bytes per second for all tasks, or 0 for no limit
  /// @param allocatedBytes bytes per second held by running tasks
  /// @param freeSlots tasks that may still start, including this one
  /// @param pendingUnits units that have not started, including this one
  public static long allocate(
      long limitBytes, long allocatedBytes, int freeSlots, int pendingUnits) {
    if (limitBytes == 0) {
      return UNLIMITED;
    }
    long available = limitBytes - allocatedBytes;
    if (available < Math.max(1, limitBytes / MIN_SHARE_DIVISOR)) {
      return NONE;
    }
    return Math.max(1, available / Math.max(1, Math.min(freeSlots, pendingUnits)));
  }

  /// Splits a task's share evenly across origins.
  static long perOrigin(long shareBytes, int origins) {
    return shareBytes == UNLIMITED ? UNLIMITED : Math.max(1, shareBytes / Math.max(1, origins));
  }
}
