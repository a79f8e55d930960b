package io.kintsugi.web.auth;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.github.bucket4j.Bucket;
import io.github.bucket4j.TimeMeter;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.shareddata.Shareable;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Map;
import java.util.function.LongSupplier;

/// Limits the requests of each token in one-minute windows. Thread-safe, because all gateways of a
/// node share one instance.
final class TokenRateLimiter implements Shareable {
  private static final Duration WINDOW = Duration.ofMinutes(1);
  private static final int MAX_BUCKETS = 100_000;

  private record Key(String credentialId, RateLimitClass limitClass) {}

  private final TimeMeter timeMeter;
  private final Cache<Key, Bucket> buckets;

  TokenRateLimiter(LongSupplier nanos) {
    timeMeter =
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
    buckets =
        Caffeine.newBuilder()
            .maximumSize(MAX_BUCKETS)
            .expireAfterAccess(WINDOW)
            .ticker(nanos::getAsLong)
            .executor(Runnable::run)
            .build();
  }

  /// Counts one request. Throws RATE_LIMIT_EXCEEDED if the current window has no requests left.
  void acquire(String credentialId, RateLimitClass limitClass, int perMinute, Instant now) {
    var probe =
        buckets
            .get(new Key(credentialId, limitClass), _ -> newBucket(perMinute))
            .tryConsumeAndReturnRemaining(1);
    if (!probe.isConsumed()) {
      long waitNanos = probe.getNanosToWaitForRefill();
      var resetAt = now.plusNanos(waitNanos + 999_999_999).truncatedTo(ChronoUnit.SECONDS);
      throw new KintsugiException(
          FailureCode.RATE_LIMIT_EXCEEDED,
          "Too many requests",
          Map.of(
              "limit", Integer.toString(perMinute),
              "window", "1m",
              "reset_at", resetAt.toString(),
              "retry_after", Long.toString(Math.ceilDiv(waitNanos, 1_000_000_000))));
    }
  }

  private Bucket newBucket(int perMinute) {
    return Bucket.builder()
        .addLimit(limit -> limit.capacity(perMinute).refillIntervally(perMinute, WINDOW))
        .withCustomTimePrecision(timeMeter)
        .build();
  }
}
