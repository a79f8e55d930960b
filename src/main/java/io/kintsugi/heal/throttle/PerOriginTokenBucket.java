package io.kintsugi.heal.throttle;

import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A first-come, first-served token bucket for each origin, all refilled at the same rate.
///
/// A request larger than the balance is granted and puts the bucket into debt, which delays later
/// requests. The number of waiters is bounded by the running heals times their shards.
final class PerOriginTokenBucket implements HealRateLimiter {
  /// Accounts for the fixed cost of an I/O operation.
  static final long MIN_COST_BYTES = 65_536;

  private static final double NANOS_PER_SECOND = 1e9;

  /// Bursts are small because all origins may burst at once and delay client requests.
  private static final double BURST_SECONDS = 0.05;

  private static final double MAX_BURST_BYTES = 512 << 10;

  /// Limits how long one large request can delay the others.
  private static final double MAX_DEBT_SECONDS = 5;

  private final RuntimeEnvironment env;
  private final Map<String, Bucket> buckets = new HashMap<>();
  private long bytesPerSecond = AdaptiveHealRate.UNBOUNDED;

  private record Waiter(long bytes, Promise<Void> permit) {}

  private static final class Bucket {
    final ArrayDeque<Waiter> waiting = new ArrayDeque<>();
    double tokens;
    long lastRefillNanos;
    RuntimeEnvironment.@Nullable Timer timer;
  }

  PerOriginTokenBucket(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Changes the rate and reschedules the waiters.
  void setRate(long newBytesPerSecond) {
    if (newBytesPerSecond != bytesPerSecond) {
      buckets.values().forEach(this::refill);
      bytesPerSecond = newBytesPerSecond;
      buckets.values().forEach(this::grantPermits);
    }
  }

  @Override
  public long bytesPerSecond() {
    return bytesPerSecond == AdaptiveHealRate.UNBOUNDED ? 0 : bytesPerSecond;
  }

  @Override
  public Future<Void> acquire(String originId, long bytes) {
    if (bytesPerSecond == AdaptiveHealRate.UNBOUNDED) {
      return Future.succeededFuture();
    }
    var bucket = buckets.computeIfAbsent(originId, _ -> newFullBucket());
    var permit = Promise.<Void>promise();
    bucket.waiting.add(new Waiter(Math.max(bytes, MIN_COST_BYTES), permit));
    grantPermits(bucket);
    return permit.future();
  }

  private Bucket newFullBucket() {
    var bucket = new Bucket();
    bucket.tokens = capacity();
    bucket.lastRefillNanos = env.nanos();
    return bucket;
  }

  private double capacity() {
    return Math.min(MAX_BURST_BYTES, BURST_SECONDS * bytesPerSecond);
  }

  private void refill(Bucket bucket) {
    long now = env.nanos();
    double added = (now - bucket.lastRefillNanos) / NANOS_PER_SECOND * bytesPerSecond;
    bucket.tokens = Math.min(capacity(), bucket.tokens + added);
    bucket.lastRefillNanos = now;
  }

  private void grantPermits(Bucket bucket) {
    refill(bucket);
    while (!bucket.waiting.isEmpty()
        && (bucket.tokens > 0 || bytesPerSecond == AdaptiveHealRate.UNBOUNDED)) {
      var next = bucket.waiting.remove();
      bucket.tokens = Math.max(-MAX_DEBT_SECONDS * bytesPerSecond, bucket.tokens - next.bytes());
      next.permit().complete();
    }
    var timer = bucket.timer;
    if (timer != null) {
      timer.cancel();
      bucket.timer = null;
    }
    if (!bucket.waiting.isEmpty()) {
      long nanos = (long) (-bucket.tokens / bytesPerSecond * NANOS_PER_SECOND);
      bucket.timer =
          env.after(
              Duration.ofNanos(nanos).plusMillis(1),
              () -> {
                bucket.timer = null;
                grantPermits(bucket);
              });
    }
  }
}
