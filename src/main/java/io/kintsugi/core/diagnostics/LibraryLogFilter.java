package io.kintsugi.core.diagnostics;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.turbo.TurboFilter;
import ch.qos.logback.core.spi.FilterReply;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.slf4j.Marker;

/// Limits the rate of the warnings and errors of each Netty and Vert.x logger. Malformed HTTP/2
/// frames from an anonymous client can make them log a stack trace.
public final class LibraryLogFilter extends TurboFilter {
  private final Map<String, LogThrottle> throttles = new ConcurrentHashMap<>();

  /// @param format null if the caller only asks whether the level is enabled
  @Override
  public FilterReply decide(
      @Nullable Marker marker,
      Logger logger,
      Level level,
      @Nullable String format,
      Object @Nullable [] arguments,
      @Nullable Throwable cause) {
    var name = logger.getName();
    if (format == null
        || !level.isGreaterOrEqual(Level.WARN)
        || !level.isGreaterOrEqual(logger.getEffectiveLevel())
        || !(name.startsWith("io.netty.") || name.startsWith("io.vertx."))) {
      return FilterReply.NEUTRAL;
    }
    var throttle =
        throttles.computeIfAbsent(
            name, _ -> new LogThrottle(LoggerFactory.getLogger(getClass()), System::nanoTime));
    synchronized (throttle) {
      return throttle.tryAcquire() ? FilterReply.NEUTRAL : FilterReply.DENY;
    }
  }
}
