package io.kintsugi.storage.driver.local;

import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.storage.driver.SizedIdentity;
import java.io.IOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Identifies a mergerfs pool by its branches, so that a missing disk is noticed. The pool's source
/// would not do: that of `/mnt/disk1:/mnt/disk2` is `1:2`, whether the disks are mounted or not.
///
/// A container does not see the mounts of its host, so there the pool's capacity counts too.
final class MergerfsPools {
  private static final long TIMEOUT_SECONDS = 5;

  private static final Executor READERS =
      Executors.newCachedThreadPool(Thread.ofPlatform().daemon().name("mergerfs-", 0).factory());

  /// The reads that have not returned, so that a pool that hangs holds only one thread.
  private static final Map<Path, CompletableFuture<Pool>> READS = new ConcurrentHashMap<>();

  /// What a pool tells about itself.
  ///
  /// @param branches such as `/mnt/disk1=RW:/mnt/disk2=NC`; empty if unknown
  /// @param visibleBranches the real paths of those that exist for this process
  /// @param capacityBytes 0 if unknown
  record Pool(String branches, List<Path> visibleBranches, long capacityBytes) {
    private static final Pool UNKNOWN = new Pool("", List.of(), 0);

    boolean hasHiddenBranches() {
      return visibleBranches.isEmpty() || visibleBranches.size() < pathsOf(branches).count();
    }
  }

  private MergerfsPools() {}

  static boolean isPool(MountTable.Entry entry) {
    return entry.mount().type().equals("fuse.mergerfs");
  }

  /// Returns a key for a directory, or nothing unless its mount is a pool that names its branches.
  static Optional<String> findKey(
      MountTable.Entry holder, Path directory, List<MountTable.Entry> table) {
    var branches = isPool(holder) ? read(holder, table).branches() : "";
    var path = Path.of(holder.mount().root()).resolve(holder.mountPoint().relativize(directory));
    return branches.isEmpty()
        ? Optional.empty()
        : Optional.of("mergerfs=" + describeBranches(branches, table) + ",path=" + path);
  }

  /// Returns the prefix of a [SizedIdentity] if the mount is a pool, and the table cannot show
  /// whether its disks are mounted. A container's bind mount of a branch is there either way.
  static Optional<String> findCapacity(MountTable.Entry holder, List<MountTable.Entry> table) {
    if (!isPool(holder)) {
      return Optional.empty();
    }
    var pool = read(holder, table);
    var top = MountTable.findHolder(Path.of("/"), table);
    boolean inContainer = top != null && top.mount().isOverlay();
    return pool.capacityBytes() > 0 && (inContainer || pool.hasHiddenBranches())
        ? Optional.of(SizedIdentity.prefixOf(pool.capacityBytes()))
        : Optional.empty();
  }

  /// A bind mount of a subdirectory names no branches, unless the whole pool is mounted too.
  static Pool read(MountTable.Entry holder, List<MountTable.Entry> table) {
    return table.stream()
        .filter(entry -> entry.device().equals(holder.device()) && entry.mount().root().equals("/"))
        .map(MergerfsPools::readAt)
        .filter(pool -> !pool.branches().isEmpty())
        .findFirst()
        .orElseGet(() -> holder.mount().root().equals("/") ? Pool.UNKNOWN : readAt(holder));
  }

  private static Pool readAt(MountTable.Entry mount) {
    return READS.computeIfAbsent(mount.mountPoint(), MergerfsPools::startReading).join();
  }

  private static CompletableFuture<Pool> startReading(Path mountPoint) {
    var result = new CompletableFuture<Pool>();
    READERS.execute(() -> {
      var branches =
          ExtendedAttributes.readText(mountPoint.resolve(".mergerfs"), "user.mergerfs.branches");
      var visible = pathsOf(branches).flatMap(MergerfsPools::findRealPath).toList();
      var pool = new Pool(branches, visible, mountPoint.toFile().getTotalSpace());
      READS.remove(mountPoint);
      result.complete(pool);
    });
    return result.completeOnTimeout(Pool.UNKNOWN, TIMEOUT_SECONDS, TimeUnit.SECONDS);
  }

  private static Stream<Path> findRealPath(String branch) {
    try {
      return branch.startsWith("/") ? Stream.of(Path.of(branch).toRealPath()) : Stream.empty();
    } catch (IOException | InvalidPathException _) {
      return Stream.empty();
    }
  }

  private static Stream<String> pathsOf(String branches) {
    return Arrays.stream(branches.split(":", -1)).map(branch -> branch.replaceFirst("=[^=]*$", ""));
  }

  /// Names each branch with its mount point.
  ///
  /// @param branches such as `/mnt/disk1=RW:/mnt/disk2=NC`
  static String describeBranches(String branches, List<MountTable.Entry> table) {
    return pathsOf(branches)
        .sorted()
        .map(branch -> {
          var holder = MountTable.findHolder(Path.of(branch), table);
          return holder == null ? branch : branch + " on " + holder.mountPoint();
        })
        .collect(Collectors.joining(":"));
  }
}
