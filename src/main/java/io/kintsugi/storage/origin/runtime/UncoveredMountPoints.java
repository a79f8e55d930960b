package io.kintsugi.storage.origin.runtime;

import static io.kintsugi.contract.tree.CatalogDirectoryTimeContract.GET_DIRECTORY_HISTORY;
import static io.kintsugi.contract.tree.CatalogDirectoryTimeContract.SAVE_SEEN_DIRECTORIES;

import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.tree.CatalogDirectoryTimeContract.DirectoryHistory;
import io.kintsugi.contract.tree.CatalogDirectoryTimeContract.GetDirectoryHistory;
import io.kintsugi.contract.tree.CatalogDirectoryTimeContract.SaveSeenDirectories;
import io.kintsugi.contract.tree.CatalogDirectoryTimeContract.SeenDirectory;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.driver.DirectoryWalker;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.PathValidator;
import io.kintsugi.storage.origin.io.IoTask;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Tells an emptied directory of a file server from the mount point that a lost disk has uncovered,
/// without any help from the server.
///
/// Removing an entry sets a directory's modification time to the server's present, whereas a mount
/// point keeps its old time. The times of directories with entries are therefore saved in the
/// background. A directory that is empty, with a time that no later removal can have given it, is
/// uncovered. Only the server's times are compared; this machine's clock merely discards doubtful
/// ones.
///
/// Methods that return no future are thread-safe, and those that throw [DriverException] block.
final class UncoveredMountPoints {
  private static final int MAX_CACHED = 20_000;
  private static final int BATCH_SIZE = 2_000;
  private static final Duration SAVE_PAUSE = Duration.ofMillis(500);
  private static final long CATALOG_TIMEOUT_MILLIS = 3_000;

  /// A more recent time may be in the current tick of the server's clock.
  private static final Duration SETTLING_TIME = Duration.ofMinutes(1);

  private final Context context;
  private final RuntimeEnvironment env;
  private final String originId;
  private final StorageDriver driver;

  /// This machine's mount table covers a local origin, and S3 has no directories.
  private final boolean enabled;

  /// The modification times that requests have come across.
  private final Map<String, Instant> times = newCache();

  private final Map<String, SeenDirectory> seen = newCache();
  private final Map<String, SeenDirectory> unsaved = new ConcurrentHashMap<>();

  /// The modification time of each uncovered mount point.
  private final Map<String, Instant> uncovered = new ConcurrentHashMap<>();

  private boolean saving;

  UncoveredMountPoints(AbstractOrigin origin, Context context) {
    this.context = context;
    env = origin.env();
    originId = origin.id();
    driver = origin.driver();
    enabled = origin.kind() != OriginKind.LOCAL && origin.kind() != OriginKind.S3;
  }

  /// Evicts by age alone. A cache that favors frequent keys would turn away those of a walk.
  private static <V> Map<String, V> newCache() {
    return Collections.synchronizedMap(
        new LinkedHashMap<String, V>(16, 0.75f, true) {
          @Override
          protected boolean removeEldestEntry(Map.Entry<String, V> eldest) {
            return size() > MAX_CACHED;
          }
        });
  }

  Set<String> paths() {
    return Collections.unmodifiableSet(uncovered.keySet());
  }

  void onDirectorySeen(String path, Instant modified) {
    times.put(path, modified);
  }

  /// No request comes across the root's time, so it is read again after each probe.
  void expireRootTime() {
    times.remove("");
  }

  /// Describes a directory and its parents for [#onEntriesSeen]. Call this before reading the
  /// directory, so that the time of its mount point is never paired with the entries of a disk.
  List<SeenDirectory> describe(String directory) throws DriverException {
    if (!enabled) {
      return List.of();
    }
    var now = env.clock().instant();
    var described = new ArrayList<SeenDirectory>();
    for (var path = directory; !path.isEmpty(); path = PathValidator.parent(path)) {
      var own = findCachedTime(path);
      var parent = findCachedTime(PathValidator.parent(path));
      if (own != null && !own.isAfter(now)) {
        boolean settled = parent != null && parent.isBefore(now.minus(SETTLING_TIME));
        described.add(new SeenDirectory(path, own, settled ? parent : null));
      }
    }
    return described;
  }

  void onEntriesSeen(List<SeenDirectory> directories) {
    for (var directory : directories) {
      if (!directory.equals(seen.get(directory.path())) && unsaved.size() < MAX_CACHED) {
        seen.put(directory.path(), directory);
        unsaved.put(directory.path(), directory);
      }
    }
  }

  private @Nullable Instant findCachedTime(String directory) throws DriverException {
    var cached = times.get(directory);
    try {
      return cached != null ? cached : readTime(directory);
    } catch (DriverException e) {
      if (DirectoryWalker.isPathSpecific(e.error())) {
        return null;
      }
      throw e;
    }
  }

  private @Nullable Instant readTime(String directory) throws DriverException {
    var entry = IoTask.nullIfMissing(() -> driver.stat(directory));
    if (entry == null || entry.kind() != StorageDriver.Kind.DIRECTORY) {
      return null;
    }
    times.put(directory, entry.modified());
    return entry.modified();
  }

  /// Checks the nearest directory that exists above a missing path.
  void checkAbove(String path) throws DriverException {
    var parent = PathValidator.parent(path);
    if (enabled && !parent.isEmpty()) {
      var time = readTime(parent);
      if (time == null) {
        checkAbove(parent);
      } else {
        check(parent, time);
      }
    }
  }

  /// Finds out whether a directory is an uncovered mount point.
  boolean check(String directory) throws DriverException {
    return enabled && !directory.isEmpty() && check(directory, readTime(directory));
  }

  /// Lists the directory last, because that is slow if it is large.
  private boolean check(String directory, @Nullable Instant time) throws DriverException {
    if (time != null && (time.equals(uncovered.get(directory)) || isTooOld(directory, time))) {
      var described = describe(directory);
      if (isEmpty(directory)) {
        uncovered.put(directory, time);
        return true;
      }
      onEntriesSeen(described);
    }
    uncovered.remove(directory);
    return false;
  }

  /// A directory that may be entered but not listed counts as empty if it is already suspected.
  private boolean isEmpty(String directory) throws DriverException {
    try {
      return driver.list(directory, "", 1).entries().isEmpty();
    } catch (DriverException e) {
      if (e.isNotFound() || e.error() instanceof DriverError.AccessDenied) {
        return uncovered.containsKey(directory);
      }
      throw e;
    }
  }

  private boolean isTooOld(String directory, Instant time) {
    var last = seen.get(directory);
    if (last != null && last.modified().equals(time)) {
      return false;
    }
    return (last != null && last.rulesOutRemovalAt(time))
        || readHistory(directory).rulesOutRemovalAt(time);
  }

  private DirectoryHistory readHistory(String directory) {
    var request = new GetDirectoryHistory(originId, directory);
    var history = new CompletableFuture<DirectoryHistory>();
    context.runOnContext(_ ->
        env.bus()
            .request(GET_DIRECTORY_HISTORY, request, CATALOG_TIMEOUT_MILLIS)
            .onComplete(history::complete, history::completeExceptionally));
    try {
      // The context may have been closed.
      return history.orTimeout(2 * CATALOG_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS).join();
    } catch (CompletionException e) {
      throw KintsugiException.unavailable(
              "Cannot tell whether %s on origin %s has lost its disk: the catalog is unavailable"
                  .formatted(directory, originId),
              FailureReason.DIRECTORY_MISSING)
          .withCause(e);
    }
  }

  /// Saves what has been seen, in the background. What fails is left for the next call.
  void saveSeen() {
    if (saving || unsaved.isEmpty()) {
      return;
    }
    saving = true;
    var batch = unsaved.values().stream().limit(BATCH_SIZE).toList();
    save(batch)
        .onSuccess(_ -> batch.forEach(directory -> unsaved.remove(directory.path(), directory)))
        .onComplete(result ->
            (batch.size() == BATCH_SIZE && result.succeeded()
                    ? Future.<Void>succeededFuture()
                    : env.timer(SAVE_PAUSE))
                .onComplete(_ -> {
                  saving = false;
                  if (result.succeeded()) {
                    saveSeen();
                  }
                }));
  }

  /// Gives a rebuilt catalog what only this process still knows.
  void saveAgain() {
    synchronized (seen) {
      seen.forEach(unsaved::putIfAbsent);
    }
  }

  /// Accepts that the uncovered mount points are ordinary empty directories.
  Future<?> acceptAll() {
    var accepted =
        uncovered.entrySet().stream()
            .map(entry -> new SeenDirectory(entry.getKey(), entry.getValue(), null))
            .toList();
    if (accepted.isEmpty()) {
      return Future.succeededFuture();
    }
    return save(accepted)
        .onSuccess(_ -> {
          for (var directory : accepted) {
            seen.put(directory.path(), directory);
            // Supersedes an older state that is still on its way to the catalog.
            unsaved.put(directory.path(), directory);
            uncovered.remove(directory.path());
          }
        });
  }

  private Future<?> save(List<SeenDirectory> directories) {
    return env.bus().request(SAVE_SEEN_DIRECTORIES, new SaveSeenDirectories(originId, directories));
  }
}
