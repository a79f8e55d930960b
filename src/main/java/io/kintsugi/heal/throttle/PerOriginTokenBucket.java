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
  static final long ACCESS_BYTES = 65_536;

  private static final double NANOS_PER_SECOND = 1e9;

  /// Bursts are small because all origins may burst at once and delay client requests.
  private static final double BURST_SECONDS = 0.05;

  private static final double BURST_BYTES_MAX = 512 << 10;

  /// Limits how long one large request can delay the others.
  private static final double DEBT_SECONDS = 5;

  private final RuntimeEnvironment env;
  private final Map<String, Bucket> buckets = new HashMap<>();
  private long bytesPerSecond = AdaptiveHealRate.UNBOUNDED;

  private record Waiter(long bytes, Promise<Void> turn) {}

  private static final class Bucket {
    final ArrayDeque<Waiter> waiting = new ArrayDeque<>();
    double bytes;
    long filledNanos;
    RuntimeEnvironment.@Nullable Timer timer;
  }

  PerOriginTokenBucket(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Changes the rate and reschedules the waiters.
  void setRate(long perSecond) {
    if (perSecond != bytesPerSecond) {
      buckets.values().forEach(this::fill);
      bytesPerSecond = perSecond;
      buckets.values().forEach(this::serve);
    }
  }

  @Override
  public long bytesPerSecond() {
    return bytesPerSecond == AdaptiveHealRate.UNBOUNDED ? 0 : bytesPerSecond;
  }

  @Override
  public Future<Void> take(String originId, long bytes) {
    if (bytesPerSecond == AdaptiveHealRate.UNBOUNDED) {
      return Future.succeededFuture();
    }
    var bucket = buckets.computeIfAbsent(originId, _ -> full());
    var turn = Promise.<Void>promise();
    bucket.waiting.add(new Waiter(Math.max(bytes, ACCESS_BYTES), turn));
    serve(bucket);
    return turn.future();
  }

  private Bucket full() {
    var bucket = new Bucket();
    bucket.bytes = capacity();
    bucket.filledNanos = env.nanos();
    return bucket;
  }

  private double capacity() {
    return Math.min(BURST_BYTES_MAX, BURST_SECONDS * bytesPerSecond);
  }

  private void fill(Bucket bucket) {
    long now = env.nanos();
    double came = (now - bucket.filledNanos) / NANOS_PER_SECOND * bytesPerSecond;
    bucket.bytes = Math.min(capacity(), bucket.bytes + came);
    bucket.filledNanos = now;
  }

  private void serve(Bucket bucket) {
    fill(bucket);
    while (!bucket.waiting.isEmpty()
        && (bucket.bytes > 0 || bytesPerSecond == AdaptiveHealRate.UNBOUNDED)) {
      var next = bucket.waiting.remove();
      bucket.bytes = Math.max(-DEBT_SECONDS * bytesPerSecond, bucket.bytes - next.bytes());
      next.turn().complete();
    }
    var timer = bucket.timer;
    if (timer != null) {
      timer.cancel();
      bucket.timer = null;
    }
    if (!bucket.waiting.isEmpty()) {
      long nanos = (long) (-bucket.bytes / bytesPerSecond * NANOS_PER_SECOND);
      bucket.timer =
          env.after(
              Duration.ofNanos(nanos).plusMillis(1),
              () -> {
                bucket.timer = null;
                serve(bucket);
              });
    }
  }
}
