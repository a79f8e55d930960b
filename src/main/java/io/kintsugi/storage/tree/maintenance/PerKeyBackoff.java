package io.kintsugi.storage.tree.maintenance;

import io.kintsugi.core.RetryPolicy;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Exponential retry backoff per key. When the table is full, the oldest key is evicted and may be
/// retried early.
final class PerKeyBackoff {
  static final Duration INITIAL_DELAY = Duration.ofMinutes(1);
  private static final int MAX_ENTRIES = 10_000;

  private record State(int doublings, long untilNanos, String reason) {}

  private final LongSupplier nanos;
  private final Duration maxDelay;
  private final Map<String, State> states = new LinkedHashMap<>();

  PerKeyBackoff(LongSupplier nanos, Duration maxDelay) {
    this.nanos = nanos;
    this.maxDelay = maxDelay;
  }

  /// Starts a delay twice as long as the previous one, up to the maximum.
  void recordAttempt(String id, String reason) {
    var previous = states.get(id);
    int doublings = previous == null ? 0 : previous.doublings() + 1;
    long until =
        nanos.getAsLong()
            + RetryPolicy.exponentialDelay(INITIAL_DELAY, doublings, maxDelay).toNanos();
    if (previous == null && states.size() >= MAX_ENTRIES) {
      states.remove(states.keySet().iterator().next());
    }
    states.put(id, new State(doublings, until, reason));
  }

  Duration remaining(String id) {
    var state = states.get(id);
    long remainingNanos = state == null ? 0 : state.untilNanos() - nanos.getAsLong();
    return Duration.ofNanos(Math.max(0, remainingNanos));
  }

  boolean isExpired(String id) {
    return remaining(id).isZero();
  }

  /// Returns the reason recorded with the last attempt, or null if there is none.
  @Nullable String reason(String id) {
    var state = states.get(id);
    return state == null ? null : state.reason();
  }

  void reset(String id) {
    states.remove(id);
  }

  void retain(Set<String> ids) {
    states.keySet().retainAll(ids);
  }

  void clear() {
    states.clear();
  }
}
