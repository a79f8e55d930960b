package io.kintsugi.web.connection;

import com.sun.management.UnixOperatingSystemMXBean;
import io.kintsugi.core.MemoryBudgets;
import io.vertx.core.json.JsonObject;
import java.lang.management.ManagementFactory;
import java.time.Duration;

/// Divides the connections, request memory and input buffers of a process among its listeners. The
/// shares are fixed, so that a flood on one port takes nothing from the others.
public enum ListenerShare {
  S3(4, 10_000),
  REST(3, 5_000),
  GRPC(1, 1_000);

  private static final int TOTAL_PARTS = 8;

  private static final long DEFAULT_IDLE_MILLIS = 120_000;

  private final int parts;
  private final int defaultMaxConnections;

  ListenerShare(int parts, int defaultMaxConnections) {
    this.parts = parts;
    this.defaultMaxConnections = defaultMaxConnections;
  }

  public int defaultMaxConnections() {
    return defaultMaxConnections;
  }

  /// Returns the listener's part of [MemoryBudgets#requestHeadBytes].
  public long requestMemoryBytes() {
    return share(MemoryBudgets.PROCESS.requestHeadBytes());
  }

  /// Reads `maxConnections`, `requestMemoryBytes` and `idleMillis` from a verticle's configuration.
  public ConnectionLimiter.Limits limits(JsonObject config, int instances) {
    return limits(
        config.getInteger("maxConnections", defaultMaxConnections),
        config.getLong("requestMemoryBytes", requestMemoryBytes()),
        Duration.ofMillis(config.getLong("idleMillis", DEFAULT_IDLE_MILLIS)),
        instances);
  }

  /// Returns the limits of one of the listener's instances.
  public ConnectionLimiter.Limits limits(
      int maxConnections, long requestMemoryBytes, Duration idleTimeout, int instances) {
    long descriptors =
        ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean system
            ? system.getMaxFileDescriptorCount()
            : Integer.MAX_VALUE;
    long connections =
        Math.min(maxConnections, affordableConnections(descriptors, MemoryBudgets.PROCESS));
    return new ConnectionLimiter.Limits(
        (int) Math.ceilDiv(connections, instances),
        requestMemoryBytes / instances,
        share(MemoryBudgets.PROCESS.offHeapInputBytes()) / instances,
        idleTimeout);
  }

  /// All listeners together get at most half of the file descriptors, so that origins and the
  /// database can still be opened.
  long affordableConnections(long descriptors, MemoryBudgets budgets) {
    return share(Math.min(descriptors / 2, budgets.maxConnections()));
  }

  private long share(long total) {
    return total / TOTAL_PARTS * parts;
  }
}
