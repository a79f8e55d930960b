package io.kintsugi.storage.origin.shard;

import io.kintsugi.contract.origin.OriginGcContract.ListQuarantine;
import io.kintsugi.contract.origin.OriginGcContract.PathBatch;
import io.kintsugi.contract.origin.OriginGcContract.PathResult;
import io.kintsugi.contract.origin.OriginGcContract.PathResults;
import io.kintsugi.contract.origin.OriginGcContract.QuarantinePage;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.ShardOriginFiles;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.io.IoStream;
import io.kintsugi.storage.origin.io.IoTask;
import io.kintsugi.storage.origin.runtime.BallastFile;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Deletes, quarantines and restores shard files and packs for garbage collection. Every operation
/// is idempotent.
///
/// A batch processes its files, syncs their directories and rereads the marker before it responds.
/// A file reported as not found is therefore really absent, and not on an unmounted disk.
public final class ShardRemover {
  public static final String QUARANTINE = ShardOriginFiles.QUARANTINE;

  private static final Logger LOG = LoggerFactory.getLogger(ShardRemover.class);
  private static final int MAX_NAMES = 256;
  private static final long TASK_NANOS = 10_000_000;
  private static final int MAX_PAGE_SIZE = 1000;

  private final ShardOrigin origin;
  private final Predicate<String> isActivePack;
  private final Predicate<String> isActiveShard;
  private final Consumer<String> closeHandle;

  /// A blocking operation on one file.
  private interface PathAction {
    PathResult apply(StorageDriver driver, String name) throws DriverException;
  }

  /// @param closeHandle closes any cached handle of a quarantined file
  public ShardRemover(
      ShardOrigin origin,
      Predicate<String> isActivePack,
      Predicate<String> isActiveShard,
      Consumer<String> closeHandle) {
    this.origin = origin;
    this.isActivePack = isActivePack;
    this.isActiveShard = isActiveShard;
    this.closeHandle = closeHandle;
  }

  public Future<PathResults> remove(PathBatch request) {
    boolean quarantined = request.quarantined();
    request.names().forEach(name -> requireRemovable(name, quarantined));
    var directories = new TreeSet<String>();
    request.names().forEach(name -> directories.add(quarantined ? QUARANTINE : parent(name)));
    // The file of a failed write could otherwise appear after it was reported as absent.
    var activeShards = request.names().stream().filter(isActiveShard).collect(Collectors.toSet());
    return applyToAll(
            request,
            directories,
            (driver, name) -> {
              if (activeShards.contains(name)) {
                return new PathResult(name, false, false, 0, "the shard is being written");
              }
              var path = quarantined ? quarantinePath(name) : name;
              long size = sizeOf(driver, path);
              boolean found = size >= 0;
              if (found) {
                CrashPoint.CLEANUP_DELETING.hit();
              }
              driver.remove(path);
              if (found) {
                passRemovalCrashPoints(name);
              }
              return new PathResult(name, true, found, Math.max(0, size), null);
            })
        .compose(results ->
            origin
                .refreshFreeSpace(results.results().stream().mapToLong(PathResult::sizeBytes).sum())
                .map(results));
  }

  private static void passRemovalCrashPoints(String name) {
    CrashPoint.CLEANUP_DELETED.hit();
    if (PackName.parse(name).isPresent()) {
      CrashPoint.PACK_REMOVED.hit();
    }
  }

  public Future<PathResults> quarantine(PathBatch request) {
    request.names().forEach(ShardRemover::requireShardOrPack);
    var activePacks = request.names().stream().filter(isActivePack).collect(Collectors.toSet());
    return applyToAll(
            request,
            directoriesToSync(request),
            (driver, name) -> {
              if (activePacks.contains(name)) {
                return new PathResult(name, false, false, 0, "the pack is being written");
              }
              var duplicate = resolveDuplicate(driver, name, quarantinePath(name), name);
              return duplicate == null ? moveToQuarantine(driver, name) : duplicate;
            })
        .onComplete(_ -> request.names().forEach(closeHandle));
  }

  public Future<PathResults> restore(PathBatch request) {
    request.names().forEach(name -> requireRemovable(name, true));
    return applyToAll(
        request,
        directoriesToSync(request),
        (driver, name) -> {
          var duplicate = resolveDuplicate(driver, name, name, quarantinePath(name));
          return duplicate == null ? moveFromQuarantine(driver, name) : duplicate;
        });
  }

  /// Handles a file that exists at both source and destination, which only external changes cause.
  /// Both come from one write, so the source is removed unless it is longer. Returns null if there
  /// is no duplicate.
  private static @Nullable PathResult resolveDuplicate(
      StorageDriver driver, String name, String destination, String source) throws DriverException {
    long destinationBytes = sizeOf(driver, destination);
    long sourceBytes = destinationBytes < 0 ? -1 : sizeOf(driver, source);
    if (sourceBytes < 0) {
      return null;
    }
    if (sourceBytes <= destinationBytes) {
      driver.remove(source);
    } else {
      LOG.warn("File also exists in quarantine with a different size path={}", name);
    }
    return new PathResult(name, true, true, destinationBytes, null);
  }

  /// Returns the directories on both sides of the moves. Quarantine sorts last, so a restored name
  /// is durable before its quarantine entry is gone.
  private static Set<String> directoriesToSync(PathBatch request) {
    var directories = new TreeSet<String>();
    request.names().forEach(name -> directories.add(parent(name)));
    directories.add(QUARANTINE);
    return directories;
  }

  private static PathResult moveToQuarantine(StorageDriver driver, String name)
      throws DriverException {
    CrashPoint.CLEANUP_QUARANTINING.hit();
    // Even a rename can need a new directory block.
    var moved =
        BallastFile.releaseIfFull(driver, () -> move(driver, name, name, quarantinePath(name)));
    if (moved.found()) {
      CrashPoint.CLEANUP_QUARANTINED.hit();
      if (PackName.parse(name).isPresent()) {
        CrashPoint.PACK_QUARANTINED.hit();
      }
    }
    return moved;
  }

  private static PathResult moveFromQuarantine(StorageDriver driver, String name)
      throws DriverException {
    var moved = move(driver, name, quarantinePath(name), name);
    if (moved.found()) {
      CrashPoint.CLEANUP_RESTORED.hit();
    }
    return moved;
  }

  private static PathResult move(StorageDriver driver, String name, String from, String to)
      throws DriverException {
    long size = sizeOf(driver, from);
    if (size >= 0) {
      driver.move(from, to);
      return new PathResult(name, true, true, size, null);
    }
    long destinationBytes = sizeOf(driver, to);
    return new PathResult(name, true, destinationBytes >= 0, Math.max(0, destinationBytes), null);
  }

  /// Returns -1 if the file does not exist.
  private static long sizeOf(StorageDriver driver, String path) throws DriverException {
    return IoTask.unlessMissing(() -> driver.sizeOf(path), -1L);
  }

  private void requireRemovable(String name, boolean allowPacks) {
    boolean valid =
        StoragePaths.parse(name).isPresent() || (allowPacks && PackName.parse(name).isPresent());
    if (!valid || isActivePack.test(name)) {
      throw notRemovable(name);
    }
  }

  private static void requireShardOrPack(String name) {
    if (StoragePaths.parse(name).isEmpty() && PackName.parse(name).isEmpty()) {
      throw notRemovable(name);
    }
  }

  private static KintsugiException notRemovable(String name) {
    return KintsugiException.invalid("Not a removable shard or pack: " + name);
  }

  private static String parent(String name) {
    return name.substring(0, name.lastIndexOf('/'));
  }

  private static String quarantinePath(String name) {
    return QUARANTINE + name.substring(name.lastIndexOf('/'));
  }

  private Future<PathResults> applyToAll(
      PathBatch request, Set<String> directories, PathAction action) {
    if (request.names().size() > MAX_NAMES) {
      throw KintsugiException.invalid("A request may contain at most " + MAX_NAMES + " paths");
    }
    origin.requireOwned(request.incarnation());
    origin.requireNotInSafeMode();
    var stream = origin.newStream(request.ioClass());
    var results = new ArrayList<PathResult>();
    var names = request.names();
    Future<Void> done =
        SequentialFutures.repeat(() ->
            applyToNext(stream, names.subList(results.size(), names.size()), action)
                .map(step -> results.addAll(step) && results.size() < names.size()));
    done = done.andThen(_ -> origin.invalidateListings());
    var unsynced = new HashSet<String>();
    for (var directory : directories) {
      done = done.compose(_ -> syncDirectory(stream, directory, unsynced));
    }
    return done.compose(
            _ -> {
              if (results.stream().anyMatch(PathResult::found)) {
                CrashPoint.CLEANUP_FLUSHED.hit();
              }
              return origin.verifyOwnership();
            })
        .map(markerVerified -> {
          if (!markerVerified) {
            throw origin.unavailable("cannot confirm the results: the marker did not verify");
          }
          origin.requireOwned(request.incarnation());
          return new PathResults(
              results.stream().map(name -> failIfUnsynced(name, unsynced)).toList());
        });
  }

  /// Processes the first names in one task, until its time is up or one of them fails.
  private Future<List<PathResult>> applyToNext(
      IoStream stream, List<String> names, PathAction action) {
    if (names.isEmpty()) {
      return Future.succeededFuture(List.of());
    }
    var results = new ArrayList<PathResult>();
    IoTask<List<PathResult>> task =
        () -> {
          long startNanos = origin.env().nanos();
          do {
            results.add(action.apply(origin.driver(), names.get(results.size())));
          } while (results.size() < names.size() && origin.env().nanos() - startNanos < TASK_NANOS);
          return results;
        };
    return stream
        .run(0, origin.checked(task))
        .recover(cause -> {
          var failure = origin.recordRemovalFailure(cause);
          // A driver error fails only this path. A timeout or shutdown fails the batch.
          if (DriverErrorMapper.driverError(cause) == null) {
            return Future.failedFuture(failure);
          }
          results.add(new PathResult(names.get(results.size()), false, false, 0, failure.text()));
          return Future.succeededFuture(results);
        });
  }

  /// A missing directory needs no sync.
  private Future<Void> syncDirectory(IoStream stream, String directory, Set<String> unsynced) {
    return stream
        .run(
            0,
            origin.checked(() -> {
              try {
                origin.driver().flushDirectory(directory);
                if (directory.equals(QUARANTINE)) {
                  origin.driver().flushDirectory("");
                }
              } catch (DriverException e) {
                if (!e.isNotFound()) {
                  throw e;
                }
              }
              return true;
            }))
        .recover(cause -> {
          LOG.warn("Failed to sync directory origin={} directory={}", origin.id(), directory);
          origin.onDirectorySyncFailed(cause);
          origin.recordFailure(IoOperationType.WRITE, cause);
          unsynced.add(directory);
          return Future.succeededFuture();
        })
        .mapEmpty();
  }

  private static PathResult failIfUnsynced(PathResult result, Set<String> unsynced) {
    boolean durable = !unsynced.contains(QUARANTINE) && !unsynced.contains(parent(result.name()));
    return durable || !result.done()
        ? result
        : new PathResult(
            result.name(), false, result.found(), 0, "the directory could not be synced");
  }

  public Future<QuarantinePage> list(ListQuarantine request) {
    if (request.max() < 1 || request.max() > MAX_PAGE_SIZE) {
      throw KintsugiException.invalid("max must be 1 to " + MAX_PAGE_SIZE);
    }
    origin.requireOwned(request.incarnation());
    return origin
        .runChecked(() -> listQuarantined(origin.driver()))
        .recover(cause -> Future.failedFuture(origin.recordFailure(IoOperationType.WRITE, cause)))
        .map(all -> {
          var after = request.after();
          var page =
              all.stream()
                  .filter(name -> after == null || name.compareTo(after) > 0)
                  .sorted()
                  .limit(request.max() + 1L)
                  .toList();
          return page.size() <= request.max()
              ? new QuarantinePage(page, null)
              : new QuarantinePage(page.subList(0, request.max()), page.get(request.max() - 1));
        });
  }

  /// Ignores files that are neither shards nor packs.
  private static List<String> listQuarantined(StorageDriver driver) throws DriverException {
    return IoTask.unlessMissing(
        () ->
            driver.list(QUARANTINE).stream()
                .map(ShardRemover::originalPath)
                .flatMap(Optional::stream)
                .toList(),
        List.of());
  }

  private static Optional<String> originalPath(String fileName) {
    var shard = StoragePaths.parseFileName(fileName).map(StoragePaths.ShardName::path);
    return shard.isPresent() ? shard : PackName.parseFileName(fileName).map(PackName::path);
  }
}
