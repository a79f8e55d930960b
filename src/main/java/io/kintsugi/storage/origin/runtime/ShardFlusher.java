package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver.WriteHandle;
import io.kintsugi.storage.origin.io.IoAction;
import io.kintsugi.storage.origin.io.IoStream;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Makes new shard files and their names durable, with one flush for all that are waiting (group
/// commit). Confined to the origin's context.
///
/// Sixteen uploads end while a flush is running, and form the next group. Its files are first
/// written to the disk one after the other. Then all of them and their directories are synced at
/// the same time, so that the file system commits its log once and the kernel merges the cache
/// flushes. Each file still gets its own fsync, and any failure fails the whole group.
///
/// On other than local origins, only the sync of the directories is shared.
public final class ShardFlusher {
  /// Background work writes its files out in steps, between which clients get the disk.
  private static final int FILES_PER_STEP = 8;

  /// A completely written file, which must stay open until its flush has ended.
  ///
  /// @param syncEpoch [ShardOrigin#syncEpoch] before the file was created
  public record NewFile(WriteHandle file, String partition, int syncEpoch) {}

  private static final class Group {
    final List<WriteHandle> files = new ArrayList<>();
    final Set<String> directories = new LinkedHashSet<>();
    final SortedSet<IoClass> ioClasses = new TreeSet<>();
    final Promise<Void> flushed = Promise.promise();
    volatile @Nullable DriverException directoryFailure;
  }

  private final ShardOrigin origin;

  /// Directories whose own entry is durable. A crashed process may have created one without syncing
  /// its parent, so the first use also syncs the parent.
  private final Set<String> durableDirectories = new HashSet<>();

  private Group next = new Group();
  private boolean flushing;

  ShardFlusher(ShardOrigin origin) {
    this.origin = origin;
  }

  /// Recreates the parent of all partitions after it was deleted.
  Future<Void> createObjectsDirectory() {
    durableDirectories.clear();
    return origin
        .runChecked(() -> {
          origin.driver().createDirectory(StoragePaths.OBJECTS);
          origin.driver().flushDirectory("");
          return true;
        })
        .mapEmpty();
  }

  Future<Void> flush(List<NewFile> newFiles, IoStream stream) {
    var files = newFiles.stream().map(NewFile::file).toList();
    if (origin.kind() != OriginKind.LOCAL) {
      return Future.join(files.stream().map(file -> stream.execute(0, file::flush)).toList())
          .compose(_ -> join(List.of(), newFiles, stream.ioClass()));
    }
    if (stream.ioClass() == IoClass.CLIENT) {
      return join(files, newFiles, stream.ioClass());
    }
    return SequentialFutures.forEach(
            SequentialFutures.partition(files, FILES_PER_STEP),
            step -> stream.execute(0, () -> writeOut(step)))
        .compose(_ -> join(files, newFiles, stream.ioClass()));
  }

  private Future<Void> join(List<WriteHandle> unflushed, List<NewFile> newFiles, IoClass ioClass) {
    var group = next;
    group.ioClasses.add(ioClass);
    group.files.addAll(unflushed);
    newFiles.forEach(file -> group.directories.add(StoragePaths.partitionPath(file.partition())));
    if (!flushing) {
      flushNext();
    }
    return group.flushed.future();
  }

  private void flushNext() {
    var group = next;
    next = new Group();
    flushing = !group.directories.isEmpty();
    if (!flushing) {
      group.flushed.complete();
      return;
    }
    if (!durableDirectories.containsAll(group.directories)) {
      group.directories.add(StoragePaths.OBJECTS);
    }
    var stillSameDisk = origin.checked(() -> true);
    var task =
        origin.checked(() -> {
          sync(group);
          return stillSameDisk.call();
        });
    // Not queued as background work, because the next group may have clients.
    origin
        .ioExecutor()
        .run(group.ioClasses.first(), task)
        .onComplete(result -> {
          var directoryFailure = group.directoryFailure;
          if (result.succeeded()) {
            durableDirectories.addAll(group.directories);
          } else if (KintsugiException.from(result.cause()).is(FailureCode.TIMEOUT)) {
            origin.onDirectorySyncFailed(result.cause());
          } else if (directoryFailure != null) {
            origin.onDirectorySyncFailed(directoryFailure);
          }
          flushNext();
          group.flushed.handle(result.mapEmpty());
        });
  }

  /// Blocks.
  private void sync(Group group) throws DriverException {
    var syncs = new ArrayList<IoAction>();
    group.files.forEach(file -> syncs.add(file::flush));
    group.directories.forEach(directory -> syncs.add(() -> syncDirectory(group, directory)));
    if (group.files.size() > 1) {
      writeOut(group.files);
      // Directories first: new files keep changing them, so a late sync needs another commit.
      origin.ioExecutor().callConcurrently(syncs.reversed());
    } else {
      for (var sync : syncs) {
        sync.call();
      }
    }
  }

  private void syncDirectory(Group group, String directory) throws DriverException {
    CrashPoint.SHARD_FLUSHED.hit();
    try {
      origin.driver().flushDirectory(directory);
    } catch (DriverException e) {
      if (!e.isNotFound()) {
        group.directoryFailure = e;
      }
      throw e;
    }
  }

  private static void writeOut(List<WriteHandle> files) throws DriverException {
    for (var file : files) {
      file.writeOut(false);
    }
    for (var file : files) {
      file.writeOut(true);
    }
  }
}
