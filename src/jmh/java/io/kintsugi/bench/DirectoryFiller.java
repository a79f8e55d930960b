package io.kintsugi.bench;

import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;

/// Makes partition directories as large and as scattered as on a disk full of 1 MiB objects.
///
/// The entries are named like shards with an impossible index, so the node ignores them. To save
/// time, a batch of entries links to one file that occupies the space of all of them.
final class DirectoryFiller {
  private static final long SHARD_BYTES = 264 << 10;
  private static final int ENTRIES =
      (int) (EmulatedDisk.CAPACITY_BYTES / SHARD_BYTES / StoragePaths.PARTITIONS);
  private static final String INDEX = ".99.";
  private static final int IDS_PER_PARTITION = 256;

  /// Fewer than a directory block holds, so that file data separates any two blocks.
  private static final int BATCH_SIZE = 32;

  private final List<EmulatedDisk> disks;
  private final Set<String> partitions = new TreeSet<>();

  DirectoryFiller(List<EmulatedDisk> disks) {
    this.disks = disks;
  }

  static boolean isFiller(String name) {
    return name.startsWith(INDEX, WriteId.TEXT_CHARS);
  }

  /// Fills the partitions of these shards and of the writes that will follow them, on all disks.
  void fill(Collection<Path> shards, int followingWrites) throws Exception {
    // A write takes one id for itself and one for each shard.
    int followingIds = followingWrites * (1 + disks.size());
    for (var shard : shards) {
      int first = Integer.parseInt(shard.getParent().getFileName().toString(), 16);
      for (int i = 0; i <= Math.ceilDiv(followingIds, IDS_PER_PARTITION); i++) {
        partitions.add(StoragePaths.partition((first + i) % StoragePaths.PARTITIONS));
      }
    }
    forEachDirectory(DirectoryFiller::fillDirectory);
  }

  private static void fillDirectory(Path directory) throws IOException {
    if (Files.exists(entry(directory, 0))) {
      return;
    }
    Files.createDirectories(directory);
    for (int first = 0; first < ENTRIES; first += BATCH_SIZE) {
      var file = Files.createFile(entry(directory, first));
      if (!DiskSyscalls.allocate(file, BATCH_SIZE * SHARD_BYTES)) {
        throw new IOException("Cannot allocate space for " + file);
      }
      for (int number = first + 1; number < Math.min(ENTRIES, first + BATCH_SIZE); number++) {
        Files.createLink(entry(directory, number), file);
      }
    }
  }

  /// Reads the entries and the hash index of each directory into the cache.
  void preload() throws Exception {
    forEachDirectory(directory -> {
      if (directory.toFile().list() != null) {
        for (int number = 0; number < ENTRIES; number += BATCH_SIZE - 1) {
          Files.size(entry(directory, number));
        }
      }
    });
  }

  /// Returns the part of the cost of [#preload()] that falls on this many shards per disk.
  double shareOf(double shards) {
    return shards / ((double) partitions.size() * ENTRIES);
  }

  /// Keeps evicting the directories' contents until the cleanup. Their inodes stay cached.
  void keepCold(CleanupStack cleanup) throws Exception {
    forEachDirectory(directory -> cleanup.push(FileChannel.open(directory)::close));
    BenchCommands.dropInodeCaches();
    var stopped = new CountDownLatch(1);
    var eviction =
        new FutureTask<Void>(() -> {
          while (!stopped.await(100, TimeUnit.MILLISECONDS)) {
            BenchCommands.dropInodeCaches();
          }
          return null;
        });
    Thread.ofPlatform().start(eviction);
    cleanup.push(eviction::get);
    cleanup.push(stopped::countDown);
  }

  private void forEachDirectory(BenchTasks.Action<Path> action) throws Exception {
    BenchTasks.forEach(
        disks,
        disk -> {
          for (var partition : partitions) {
            if (Thread.interrupted()) {
              throw new InterruptedException();
            }
            action.accept(disk.store().resolve(StoragePaths.partitionPath(partition)));
          }
        });
  }

  private static Path entry(Path directory, int number) {
    long run = number / IDS_PER_PARTITION;
    long counter =
        (run * IDS_PER_PARTITION * StoragePaths.PARTITIONS) + (number % IDS_PER_PARTITION);
    var id = "0".repeat(WriteId.TEXT_CHARS - 16) + HexFormat.of().toHexDigits(counter);
    return directory.resolve(id + INDEX + id);
  }
}
