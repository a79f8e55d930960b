package io.kintsugi.federation.maintenance;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Exponential retry backoff per key. When the table is full, the oldest key is evicted and may be
/// retried early.
final class PerKeyBackoff {
  static final Duration FIRST = Duration.ofMinutes(1);
  private static final int DOUBLINGS_MAX = 20;
  private static final int KEPT_MAX = 10_000;

  private record Rest(int tries, long untilNanos, String reason) {}

  private final LongSupplier nanos;
  private final Duration longest;
  private final Map<String, Rest> rests = new LinkedHashMap<>();

  PerKeyBackoff(LongSupplier nanos, Duration longest) {
    this.nanos = nanos;
    this.longest = longest;
  }

  /// Starts a delay twice as long as the previous one, up to the maximum.
  void begin(String id, String reason) {
    var before = rests.get(id);
    int tries = before == null ? 0 : Math.min(before.tries() + 1, DOUBLINGS_MAX);
    long millis = Math.min(FIRST.toMillis() << tries, longest.toMillis());
    long until = nanos.getAsLong() + Duration.ofMillis(millis).toNanos();
    if (before == null && rests.size() >= KEPT_MAX) {
      rests.remove(rests.keySet().iterator().next());
    }
    rests.put(id, new Rest(tries, until, reason));
  }

  Duration left(String id) {
    var rest = rests.get(id);
    long left = rest == null ? 0 : rest.untilNanos() - nanos.getAsLong();
    return Duration.ofNanos(Math.max(0, left));
  }

  boolean isOver(String id) {
    return left(id).isZero();
  }

  /// Returns the reason recorded with the last attempt, or null if there is none.
  @Nullable String reason(String id) {
    var rest = rests.get(id);
    return rest == null ? null : rest.reason();
  }

  void end(String id) {
    rests.remove(id);
  }

  void retain(Set<String> ids) {
    rests.keySet().retainAll(ids);
  }

  void clear() {
    rests.clear();
  }
}
