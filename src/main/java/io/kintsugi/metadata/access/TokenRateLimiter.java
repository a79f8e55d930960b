package io.kintsugi.metadata.access;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.github.bucket4j.Bucket;
import io.github.bucket4j.TimeMeter;
import io.kintsugi.contract.access.AccessContract.CountTokenRequest;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.Map;
import java.util.function.LongSupplier;

/// Limits the requests of each token in one-minute windows. Every node has its own limit, which all
/// of its gateways share.
public final class TokenRateLimiter {
  private static final Duration WINDOW = Duration.ofMinutes(1);
  private static final int MAX_BUCKETS = 100_000;

  private record Key(String node, String credentialId, String limitClass) {}

  private final InstantSource clock;
  private final TimeMeter timeMeter;
  private final Cache<Key, Bucket> buckets;

  public TokenRateLimiter(InstantSource clock, LongSupplier nanos) {
    this(clock, nanos, MAX_BUCKETS);
  }

  TokenRateLimiter(InstantSource clock, LongSupplier nanos, int maxBuckets) {
    this.clock = clock;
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
            .maximumSize(maxBuckets)
            .expireAfterAccess(WINDOW)
            .ticker(nanos::getAsLong)
            .executor(Runnable::run)
            .build();
  }

  /// Counts one request. Fails with RATE_LIMIT_EXCEEDED if the current window has no requests left.
  public Future<EmptyResponse> count(CountTokenRequest request) {
    int perMinute = request.perMinute();
    var probe =
        buckets
            .get(
                new Key(request.node(), request.credentialId(), request.limitClass()),
                _ -> newBucket(perMinute))
            .tryConsumeAndReturnRemaining(1);
    if (!probe.isConsumed()) {
      long waitNanos = probe.getNanosToWaitForRefill();
      var resetAt =
          clock.instant().plusNanos(waitNanos + 999_999_999).truncatedTo(ChronoUnit.SECONDS);
      return Future.failedFuture(
          new KintsugiException(
              FailureCode.RATE_LIMIT_EXCEEDED,
              "Too many requests",
              Map.of(
                  "limit", Integer.toString(perMinute),
                  "window", "1m",
                  "reset_at", resetAt.toString(),
                  "retry_after", Long.toString(Math.ceilDiv(waitNanos, 1_000_000_000)))));
    }
    return Future.succeededFuture(new EmptyResponse());
  }

  private Bucket newBucket(int perMinute) {
    return Bucket.builder()
        .addLimit(limit -> limit.capacity(perMinute).refillIntervally(perMinute, WINDOW))
        .withCustomTimePrecision(timeMeter)
        .build();
  }
}
