package io.kintsugi.core.diagnostics;

import io.github.bucket4j.Bucket;
import io.github.bucket4j.TimeMeter;
import java.time.Duration;
import java.util.function.LongSupplier;
import org.slf4j.Logger;

/// Limits the log lines that clients can cause: a burst of 100, and then one per second. The next
/// line that passes is preceded by the number of omitted ones. Not thread-safe.
public final class LogThrottle {
  private static final int BURST_LINES = 100;
  private static final int MAX_TEXT_CHARS = 1_024;

  private final Logger log;
  private final Bucket lines;
  private long omitted;

  public LogThrottle(Logger log, LongSupplier nanos) {
    this.log = log;
    var time =
        new TimeMeter() {
          @Override
          public long currentTimeNanos() {
            return nanos.getAsLong();
          }

          @Override
          public boolean isWallClockBased() {
            return false;
          }
        };
    lines =
        Bucket.builder()
            .addLimit(limit -> limit.capacity(BURST_LINES).refillGreedy(1, Duration.ofSeconds(1)))
            .withCustomTimePrecision(time)
            .build();
  }

  /// Returns whether the caller may write a line.
  public boolean tryAcquire() {
    if (!lines.tryConsume(1)) {
      omitted++;
      return false;
    }
    if (omitted > 0) {
      log.warn("Omitted similar log lines count={}", omitted);
      omitted = 0;
    }
    return true;
  }

  /// Shortens a text that a client may have chosen.
  public static String truncate(String text) {
    return text.length() <= MAX_TEXT_CHARS ? text : text.substring(0, MAX_TEXT_CHARS) + "...";
  }
}
