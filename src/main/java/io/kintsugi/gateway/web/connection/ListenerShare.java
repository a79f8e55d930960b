package io.kintsugi.gateway.web.connection;

import com.sun.management.UnixOperatingSystemMXBean;
import io.kintsugi.core.MemoryBudgets;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.List;

/// Divides the connections, request memory and input buffers of a process among its listeners. The
/// shares are fixed, so that a flood on one port takes nothing from the others.
public enum ListenerShare {
  S3(8, 8, 10_000),
  REST(7, 6, 5_000),
  /// Has few connections, because one carries all calls of a client.
  GRPC(1, 2, 1_000);

  private static final int TOTAL_PARTS = 16;

  private final int connectionParts;
  private final int memoryParts;
  private final int defaultMaxConnections;

  ListenerShare(int connectionParts, int memoryParts, int defaultMaxConnections) {
    this.connectionParts = connectionParts;
    this.memoryParts = memoryParts;
    this.defaultMaxConnections = defaultMaxConnections;
  }

  /// Returns the default settings, with the listener's part of [MemoryBudgets#requestHeadBytes].
  public ListenerSettings settings(List<String> hosts, int port, List<String> trustedProxies) {
    long memoryBytes = memoryShare(MemoryBudgets.PROCESS.requestHeadBytes());
    long idleMillis = this == S3 ? 60_000 : 120_000;
    return new ListenerSettings(
        hosts, port, trustedProxies, defaultMaxConnections, memoryBytes, idleMillis);
  }

  /// Returns the limits of one of the listener's instances.
  public ConnectionLimiter.Limits limits(ListenerSettings settings, int instances) {
    long descriptors =
        ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean system
            ? system.getMaxFileDescriptorCount()
            : Integer.MAX_VALUE;
    long connections =
        Math.min(
            settings.maxConnections(), affordableConnections(descriptors, MemoryBudgets.PROCESS));
    return new ConnectionLimiter.Limits(
        (int) Math.ceilDiv(connections, instances),
        settings.requestMemoryBytes() / instances,
        memoryShare(MemoryBudgets.PROCESS.offHeapInputBytes()) / instances,
        Duration.ofMillis(settings.idleMillis()));
  }

  /// All listeners together get at most half of the file descriptors, so that origins and the
  /// database can still be opened.
  long affordableConnections(long descriptors, MemoryBudgets budgets) {
    return Math.min(descriptors / 2, budgets.maxConnections()) / TOTAL_PARTS * connectionParts;
  }

  private long memoryShare(long total) {
    return total / TOTAL_PARTS * memoryParts;
  }
}
