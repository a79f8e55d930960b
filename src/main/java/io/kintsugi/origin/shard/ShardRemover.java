package io.kintsugi.origin.shard;

import io.kintsugi.contract.origin.OriginGcContract.ListQuarantine;
import io.kintsugi.contract.origin.OriginGcContract.NameTreated;
import io.kintsugi.contract.origin.OriginGcContract.NamesTreated;
import io.kintsugi.contract.origin.OriginGcContract.Quarantine;
import io.kintsugi.contract.origin.OriginGcContract.TreatNames;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.PackName;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.DriverErrorMapper;
import io.kintsugi.origin.runtime.ShardOrigin;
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
/// is idempotent, and each file is a separate I/O task.
///
/// A batch processes its files, syncs their directories and rereads the marker before it responds.
/// A file reported as not found is therefore really absent, and not on an unmounted disk.
public final class ShardRemover {
  public static final String QUARANTINE = "quarantine";

  private static final Logger LOG = LoggerFactory.getLogger(ShardRemover.class);
  private static final int NAMES_MAX = 256;
  private static final int PAGE_MAX = 1000;

  private final ShardOrigin origin;
  private final Predicate<String> isOpen;
  private final Consumer<String> closing;

  /// A blocking operation on one file.
  private interface Treatment {
    NameTreated of(StorageDriver driver, String name) throws DriverException;
  }

  /// @param closeHandle closes any cached handle of a quarantined file
  public ShardRemover(ShardOrigin origin, Predicate<String> isOpen, Consumer<String> closing) {
    this.origin = origin;
    this.isOpen = isOpen;
    this.closing = closing;
  }

  public Future<NamesTreated> remove(TreatNames request) {
    boolean quarantined = request.quarantined();
    request.names().forEach(name -> requireName(name, quarantined));
    var directories = new TreeSet<String>();
    request.names().forEach(name -> directories.add(quarantined ? QUARANTINE : directory(name)));
    return treat(
        request,
        directories,
        (driver, name) -> {
          var path = quarantined ? inQuarantine(name) : name;
          long size = sizeOf(driver, path);
          boolean found = size >= 0;
          if (found) {
            CrashPoint.CLEAR_REMOVE.pass();
          }
          driver.remove(path);
          if (found) {
            passRemoved(name);
          }
          return new NameTreated(name, true, found, Math.max(0, size), null);
        });
  }

  private static void passRemoved(String name) {
    CrashPoint.CLEAR_REMOVED.pass();
    if (PackName.parse(name).isPresent()) {
      CrashPoint.PACK_REMOVED.pass();
    }
  }

  public Future<NamesTreated> quarantine(TreatNames request) {
    request.names().forEach(ShardRemover::requireKnown);
    var open = request.names().stream().filter(isOpen).collect(Collectors.toSet());
    return treat(
            request,
            directories(request),
            (driver, name) -> {
              if (open.contains(name)) {
                return new NameTreated(name, false, false, 0, "the pack is being written");
              }
              var spare = spare(driver, name, inQuarantine(name), name);
              return spare == null ? away(driver, name) : spare;
            })
        .onComplete(_ -> request.names().forEach(closing));
  }

  public Future<NamesTreated> restore(TreatNames request) {
    request.names().forEach(name -> requireName(name, true));
    return treat(
        request,
        directories(request),
        (driver, name) -> {
          var spare = spare(driver, name, name, inQuarantine(name));
          return spare == null ? back(driver, name) : spare;
        });
  }

  /// Handles a file that exists at both source and destination, which only external changes cause.
  /// Both come from one write, so the source is removed unless it is longer. Returns null if there
  /// is no duplicate.
  private static @Nullable NameTreated spare(
      StorageDriver driver, String name, String kept, String other) throws DriverException {
    long keptBytes = sizeOf(driver, kept);
    long otherBytes = keptBytes < 0 ? -1 : sizeOf(driver, other);
    if (otherBytes < 0) {
      return null;
    }
    if (otherBytes <= keptBytes) {
      driver.remove(other);
    } else {
      LOG.warn("File also exists in quarantine with a different size path={}", name);
    }
    return new NameTreated(name, true, true, keptBytes, null);
  }

  /// Returns the directories on both sides of the moves. Quarantine sorts last, so a restored name
  /// is durable before its quarantine entry is gone.
  private static Set<String> directories(TreatNames request) {
    var directories = new TreeSet<String>();
    request.names().forEach(name -> directories.add(directory(name)));
    directories.add(QUARANTINE);
    return directories;
  }

  private static NameTreated away(StorageDriver driver, String name) throws DriverException {
    CrashPoint.CLEAR_MOVE.pass();
    var moved = move(driver, name, name, inQuarantine(name));
    if (moved.found()) {
      CrashPoint.CLEAR_MOVED.pass();
      if (PackName.parse(name).isPresent()) {
        CrashPoint.PACK_QUARANTINED.pass();
      }
    }
    return moved;
  }

  private static NameTreated back(StorageDriver driver, String name) throws DriverException {
    var moved = move(driver, name, inQuarantine(name), name);
    if (moved.found()) {
      CrashPoint.CLEAR_RESTORED.pass();
    }
    return moved;
  }

  private static NameTreated move(StorageDriver driver, String name, String from, String to)
      throws DriverException {
    long size = sizeOf(driver, from);
    if (size >= 0) {
      driver.move(from, to);
      return new NameTreated(name, true, true, size, null);
    }
    long moved = sizeOf(driver, to);
    return new NameTreated(name, true, moved >= 0, Math.max(0, moved), null);
  }

  /// Returns -1 if the file does not exist.
  private static long sizeOf(StorageDriver driver, String path) throws DriverException {
    try {
      return driver.sizeOf(path);
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return -1;
      }
      throw e;
    }
  }

  private void requireName(String name, boolean packToo) {
    boolean known =
        StoragePaths.parse(name).isPresent() || (packToo && PackName.parse(name).isPresent());
    if (!known || isOpen.test(name)) {
      throw notToBeCleared(name);
    }
  }

  private static void requireKnown(String name) {
    if (StoragePaths.parse(name).isEmpty() && PackName.parse(name).isEmpty()) {
      throw notToBeCleared(name);
    }
  }

  private static KintsugiException notToBeCleared(String name) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, "Not a removable shard or pack: " + name);
  }

  private static String directory(String name) {
    return name.substring(0, name.lastIndexOf('/'));
  }

  private static String inQuarantine(String name) {
    return QUARANTINE + name.substring(name.lastIndexOf('/'));
  }

  private Future<NamesTreated> treat(
      TreatNames request, Set<String> directories, Treatment treatment) {
    if (request.names().size() > NAMES_MAX) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "A request may contain at most " + NAMES_MAX + " paths");
    }
    origin.requireOurs(request.incarnation());
    origin.requireUnbraked();
    var treated = new ArrayList<NameTreated>();
    Future<Void> done = Future.succeededFuture();
    for (var name : request.names()) {
      done =
          done.compose(_ -> treat(name, treatment))
              .map(outcome -> {
                treated.add(outcome);
                return null;
              });
    }
    var unsafe = new HashSet<String>();
    for (var directory : directories) {
      done = done.compose(_ -> flush(directory, unsafe));
    }
    return done.compose(
            _ -> {
              if (treated.stream().anyMatch(NameTreated::found)) {
                CrashPoint.CLEAR_FLUSHED.pass();
              }
              return origin.isStillOurs();
            })
        .map(ours -> {
          if (!ours) {
            throw origin.unavailable("cannot confirm the results: the marker did not verify");
          }
          origin.requireOurs(request.incarnation());
          return new NamesTreated(treated.stream().map(name -> lasting(name, unsafe)).toList());
        });
  }

  private Future<NameTreated> treat(String name, Treatment treatment) {
    return origin
        .open(() -> treatment.of(origin.driver(), name), _ -> {})
        .recover(cause -> {
          var failure = origin.fail(IoOperationType.WRITE, cause);
          // A driver error fails only this path. A timeout or shutdown fails the batch.
          return DriverErrorMapper.fault(cause) == null
              ? Future.failedFuture(failure)
              : Future.succeededFuture(new NameTreated(name, false, false, 0, failure.text()));
        });
  }

  /// A missing directory needs no sync.
  private Future<Void> flush(String directory, Set<String> unsafe) {
    return origin
        .open(
            () -> {
              try {
                origin.driver().flushDirectory(directory);
                if (directory.equals(QUARANTINE)) {
                  origin.driver().flushDirectory("");
                }
              } catch (DriverException e) {
                if (!(e.fault() instanceof DriverError.NotFound)) {
                  throw e;
                }
              }
              return true;
            },
            _ -> {})
        .recover(cause -> {
          LOG.warn("Failed to sync directory origin={} directory={}", origin.id(), directory);
          origin.loseFlush(cause);
          origin.fail(IoOperationType.WRITE, cause);
          unsafe.add(directory);
          return Future.succeededFuture();
        })
        .mapEmpty();
  }

  private static NameTreated lasting(NameTreated name, Set<String> unsafe) {
    boolean lasts = !unsafe.contains(QUARANTINE) && !unsafe.contains(directory(name.name()));
    return lasts || !name.done()
        ? name
        : new NameTreated(name.name(), false, name.found(), 0, "the directory could not be synced");
  }

  public Future<Quarantine> list(ListQuarantine request) {
    if (request.max() < 1 || request.max() > PAGE_MAX) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "max must be 1 to " + PAGE_MAX);
    }
    origin.requireOurs(request.incarnation());
    return origin
        .open(() -> names(origin.driver()), _ -> {})
        .recover(cause -> Future.failedFuture(origin.fail(IoOperationType.WRITE, cause)))
        .map(all -> {
          var after = request.after();
          var page =
              all.stream()
                  .filter(name -> after == null || name.compareTo(after) > 0)
                  .sorted()
                  .limit(request.max() + 1L)
                  .toList();
          return page.size() <= request.max()
              ? new Quarantine(page, null)
              : new Quarantine(page.subList(0, request.max()), page.get(request.max() - 1));
        });
  }

  /// Ignores files that are neither shards nor packs.
  private static List<String> names(StorageDriver driver) throws DriverException {
    try {
      return driver.list(QUARANTINE).stream()
          .map(ShardRemover::before)
          .flatMap(Optional::stream)
          .toList();
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return List.of();
      }
      throw e;
    }
  }

  private static Optional<String> before(String fileName) {
    var shard = StoragePaths.parseFileName(fileName).map(StoragePaths.ShardName::path);
    return shard.isPresent() ? shard : PackName.parseFileName(fileName).map(PackName::path);
  }
}
