package io.kintsugi.origin.watch;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.driver.StorageDriver.Change;
import io.kintsugi.format.StoragePaths;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/// Collects watch events until a quiet period, then reports each shard path once with its latest
/// state. Drops changes made by this process.
final class WatchEventDebouncer {
  static final Duration QUIET = Duration.ofMillis(200);

  /// Bounds the delay when events never stop.
  static final Duration LONGEST = Duration.ofSeconds(2);

  /// Further paths are reported as an overflow.
  static final int NAMES_MAX = 2_000;

  private static final int NAMES_TOLD_AT_ONCE = 200;

  record News(List<String> changed, List<String> vanished, List<String> unsure) {}

  private final RuntimeEnvironment env;
  private final SelfWriteFilter own;
  private final Consumer<News> listener;

  private final Map<String, Boolean> names = new LinkedHashMap<>();

  private final Set<String> unsure = new LinkedHashSet<>();
  private RuntimeEnvironment.Timer timer = () -> false;
  private long firstNanos;

  WatchEventDebouncer(RuntimeEnvironment env, SelfWriteFilter own, Consumer<News> listener) {
    this.env = env;
    this.own = own;
    this.listener = listener;
  }

  void note(Change change) {
    boolean idle = names.isEmpty() && unsure.isEmpty();
    if (!gather(change)) {
      return;
    }
    long now = env.nanos();
    if (idle) {
      firstNanos = now;
    }
    timer.cancel();
    long left = LONGEST.toNanos() - (now - firstNanos);
    timer = env.after(Duration.ofNanos(Math.clamp(left, 1, QUIET.toNanos())), this::tell);
  }

  /// Returns false if the event is ignored.
  private boolean gather(Change change) {
    return switch (change) {
      case Change.Appeared(var path, var directory) -> !directory && gather(path, false);
      case Change.Vanished(var path) -> gather(path, true);
      case Change.Overflowed(var directory) -> {
        unsure.add(directory);
        yield true;
      }
      case Change.Ended _ -> false;
    };
  }

  private boolean gather(String path, boolean gone) {
    if (StoragePaths.parse(path).isEmpty() || own.did(path, gone)) {
      return false;
    }
    if (names.size() >= NAMES_MAX && !names.containsKey(path)) {
      unsure.add(StoragePaths.OBJECTS);
    } else {
      names.put(path, gone);
    }
    return true;
  }

  private void tell() {
    var changed = new ArrayList<String>();
    var vanished = new ArrayList<String>();
    var unclear = List.copyOf(unsure);
    unsure.clear();
    for (var entry : Map.copyOf(names).entrySet()) {
      (entry.getValue() ? vanished : changed).add(entry.getKey());
      if (changed.size() + vanished.size() == NAMES_TOLD_AT_ONCE) {
        listener.accept(new News(List.copyOf(changed), List.copyOf(vanished), List.of()));
        changed.clear();
        vanished.clear();
      }
    }
    names.clear();
    if (!changed.isEmpty() || !vanished.isEmpty() || !unclear.isEmpty()) {
      listener.accept(new News(changed, vanished, unclear));
    }
  }

  void close() {
    timer.cancel();
    names.clear();
    unsure.clear();
  }
}
