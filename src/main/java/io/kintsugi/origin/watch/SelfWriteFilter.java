package io.kintsugi.origin.watch;

import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/// Tracks the paths that this process is modifying or just modified, so that their watch events are
/// not mistaken for external changes.
public final class SelfWriteFilter {
  /// The longest expected delay of a watch event.
  static final Duration LINGER = Duration.ofSeconds(2);

  /// Events for evicted paths are treated as external.
  private static final int NAMES_MAX = 20_000;

  private final RuntimeEnvironment env;
  private final Touched written = new Touched();
  private final Touched cleared = new Touched();

  public SelfWriteFilter(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Suppresses modification events for the path. Its deletion is still reported.
  public <T> Future<T> writing(String name, Supplier<Future<T>> work) {
    return written.during(List.of(name), work);
  }

  /// Suppresses all events for paths that are being moved or removed.
  public <T> Future<T> clearing(Collection<String> names, Supplier<Future<T>> work) {
    return cleared.during(names, work);
  }

  boolean did(String name, boolean gone) {
    return cleared.has(name) || (!gone && written.has(name));
  }

  private final class Touched {
    private final Map<String, Integer> busy = new HashMap<>();

    /// Completion times in nanoseconds, oldest first.
    private final Map<String, Long> done = new LinkedHashMap<>();

    <T> Future<T> during(Collection<String> names, Supplier<Future<T>> work) {
      names.forEach(name -> busy.merge(name, 1, Integer::sum));
      Future<T> running;
      try {
        running = work.get();
      } catch (RuntimeException e) {
        names.forEach(this::end);
        throw e;
      }
      return running.onComplete(_ -> names.forEach(this::end));
    }

    private void end(String name) {
      busy.computeIfPresent(name, (_, count) -> count == 1 ? null : count - 1);
      done.remove(name);
      done.put(name, env.nanos());
      forget();
    }

    boolean has(String name) {
      forget();
      return busy.containsKey(name) || done.containsKey(name);
    }

    private void forget() {
      long horizon = env.nanos() - LINGER.toNanos();
      var oldest = done.entrySet().iterator();
      while (oldest.hasNext()) {
        if (oldest.next().getValue() > horizon && done.size() <= NAMES_MAX) {
          return;
        }
        oldest.remove();
      }
    }
  }
}
