package io.kintsugi.node;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.OperatingSystemMXBean;
import io.kintsugi.core.stream.IdleBuffers;
import io.vertx.core.Vertx;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Gives memory back to the operating system when the load that needed it has ended.
///
/// The buffer pools and the heap would otherwise stay at their peak, because the collector runs and
/// resizes only when the heap is full. The node counts as quiet by its CPU time, so that this also
/// works in a cluster, during a slow scan and under a trickle of requests.
final class IdleMemoryReleaser {
  private static final Logger LOG = LoggerFactory.getLogger(IdleMemoryReleaser.class);

  private static final Duration INTERVAL = Duration.ofMinutes(1);

  /// The CPU time per interval below which the node is quiet: a tenth of one core.
  private static final Duration QUIET_CPU_TIME = INTERVAL.dividedBy(10);

  /// Less is not worth the pause of a full collection.
  private static final long MIN_GROWTH_BYTES = 64 << 20;

  private static final String FREE_RATIO_OPTION = "MaxHeapFreeRatio";

  private long previousCpuNanos;
  private long lowestBytes;

  IdleMemoryReleaser(long heldBytes) {
    lowestBytes = heldBytes;
  }

  static void start(Vertx vertx) {
    var releaser = new IdleMemoryReleaser(heldBytes());
    vertx.setPeriodic(INTERVAL.toMillis(), _ -> vertx.executeBlocking(releaser::check));
  }

  private boolean check() {
    var system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    boolean due = isDue(system.getProcessCpuTime(), heldBytes());
    if (due) {
      release();
    }
    return due;
  }

  /// Decides once per interval. After a release, the next is due only when memory has grown again.
  ///
  /// @param cpuNanos the CPU time of the process since its start
  synchronized boolean isDue(long cpuNanos, long heldBytes) {
    boolean quiet = cpuNanos - previousCpuNanos < QUIET_CPU_TIME.toNanos();
    boolean due = quiet && heldBytes - lowestBytes >= MIN_GROWTH_BYTES;
    previousCpuNanos = cpuNanos;
    lowestBytes = due ? heldBytes : Math.min(lowestBytes, heldBytes);
    return due;
  }

  /// Returns the size of the heap and of the buffers off the heap, whether in use or not.
  static long heldBytes() {
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getCommitted()
        + ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class).stream()
            .mapToLong(BufferPoolMXBean::getMemoryUsed)
            .sum();
  }

  /// Needs `UseAdaptiveSizePolicyWithSystemGC` to shrink the heap, and `TrimNativeHeapInterval` to
  /// return the freed buffers. `bin/node.options` has both.
  static void release() {
    LOG.debug("Releasing memory heldBytes={}", heldBytes());
    IdleBuffers.dropAll();
    // As a permanent setting, this would also keep the young generation small under load.
    var jvm = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
    var freeRatio = jvm.getVMOption(FREE_RATIO_OPTION).getValue();
    jvm.setVMOption(FREE_RATIO_OPTION, "40");
    System.gc();
    jvm.setVMOption(FREE_RATIO_OPTION, freeRatio);
  }
}
