package io.kintsugi.storage.origin.watch;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.driver.StorageDriver.Change;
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
  static final Duration QUIET_PERIOD = Duration.ofMillis(200);

  /// Bounds the delay when events never stop.
  static final Duration MAX_DELAY = Duration.ofSeconds(2);

  /// Further paths are reported as an overflow.
  static final int MAX_NAMES = 2_000;

  private static final int BATCH_SIZE = 200;

  record ChangeBatch(List<String> changed, List<String> deleted, List<String> overflowed) {}

  private final RuntimeEnvironment env;
  private final SelfWriteFilter selfWrites;
  private final Consumer<ChangeBatch> listener;

  private final Map<String, Boolean> deletedByPath = new LinkedHashMap<>();

  private final Set<String> overflowed = new LinkedHashSet<>();
  private RuntimeEnvironment.Timer timer = () -> false;
  private long firstEventNanos;

  WatchEventDebouncer(
      RuntimeEnvironment env, SelfWriteFilter selfWrites, Consumer<ChangeBatch> listener) {
    this.env = env;
    this.selfWrites = selfWrites;
    this.listener = listener;
  }

  void add(Change change) {
    boolean idle = deletedByPath.isEmpty() && overflowed.isEmpty();
    if (!collect(change)) {
      return;
    }
    long now = env.nanos();
    if (idle) {
      firstEventNanos = now;
    }
    timer.cancel();
    long remainingNanos = MAX_DELAY.toNanos() - (now - firstEventNanos);
    timer =
        env.after(
            Duration.ofNanos(Math.clamp(remainingNanos, 1, QUIET_PERIOD.toNanos())), this::flush);
  }

  /// Returns false if the event is ignored.
  private boolean collect(Change change) {
    return switch (change) {
      case Change.Updated(var path, var directory) -> !directory && collect(path, false);
      case Change.Deleted(var path) -> collect(path, true);
      case Change.Overflowed(var directory) -> {
        overflowed.add(directory);
        yield true;
      }
      case Change.WatchFailed _ -> false;
    };
  }

  private boolean collect(String path, boolean deleted) {
    if (StoragePaths.parse(path).isEmpty() || selfWrites.isOwnChange(path, deleted)) {
      return false;
    }
    if (deletedByPath.size() >= MAX_NAMES && !deletedByPath.containsKey(path)) {
      overflowed.add(StoragePaths.OBJECTS);
    } else {
      deletedByPath.put(path, deleted);
    }
    return true;
  }

  private void flush() {
    var changed = new ArrayList<String>();
    var deleted = new ArrayList<String>();
    var overflowedDirectories = List.copyOf(overflowed);
    overflowed.clear();
    for (var entry : Map.copyOf(deletedByPath).entrySet()) {
      (entry.getValue() ? deleted : changed).add(entry.getKey());
      if (changed.size() + deleted.size() == BATCH_SIZE) {
        listener.accept(new ChangeBatch(List.copyOf(changed), List.copyOf(deleted), List.of()));
        changed.clear();
        deleted.clear();
      }
    }
    deletedByPath.clear();
    if (!changed.isEmpty() || !deleted.isEmpty() || !overflowedDirectories.isEmpty()) {
      listener.accept(new ChangeBatch(changed, deleted, overflowedDirectories));
    }
  }

  void close() {
    timer.cancel();
    deletedByPath.clear();
    overflowed.clear();
  }
}
