package io.kintsugi.metadata.access;

import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;

/// Stores values in batches, at most once per [#DELAY] however fast they change. Keeps them while
/// the database is down. Confined to one event loop.
final class DelayedBatchWriter<T> {
  static final Duration DELAY = Duration.ofSeconds(2);

  private static final int MAX_UNSTORED = 10_000;

  private final RuntimeEnvironment env;
  private final Function<List<T>, Future<?>> store;
  private final Set<Supplier<T>> unstored = new LinkedHashSet<>();
  private boolean storeScheduled;

  /// @param store adds values, or replaces those with the same id
  DelayedBatchWriter(RuntimeEnvironment env, Function<List<T>, Future<?>> store) {
    this.env = env;
    this.store = store;
  }

  void storeLater(Supplier<T> value) {
    if (unstored.size() < MAX_UNSTORED) {
      unstored.add(value);
    }
    if (!storeScheduled) {
      storeScheduled = true;
      env.after(DELAY, this::storeChanged);
    }
  }

  private void storeChanged() {
    var batch = List.copyOf(unstored);
    unstored.clear();
    store
        .apply(batch.stream().map(Supplier::get).toList())
        .onComplete(result -> {
          storeScheduled = false;
          List.copyOf(unstored).forEach(this::storeLater);
          if (result.failed()) {
            batch.forEach(this::storeLater);
          }
        });
  }
}
