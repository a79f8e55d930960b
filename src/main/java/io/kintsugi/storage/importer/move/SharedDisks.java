package io.kintsugi.storage.importer.move;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ErasureGeometry;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The file systems that hold both origins and drives of the source, and the room on them.
///
/// Paths and device numbers differ between containers, so a shared file system is recognized by its
/// size and free space.
///
/// @param origins the number of all origins that take shards
/// @param freedPerByte the space that deleting one byte at the source frees on these disks
@Pure
public record SharedDisks(List<Disk> disks, int origins, double freedPerByte) {
  public static final SharedDisks NONE = new SharedDisks(List.of(), 0, 0);

  /// MinIO refuses writes to the last hundredth of a drive. The reserve adds four, up to this much.
  private static final long MAX_HEADROOM_BYTES = 20L << 30;

  /// How far two readings of one file system may be apart while it is being written to.
  private static final long SAME_SIZE_DRIFT_BYTES = 2L << 30;

  /// The same for readings of different sizes, as the datasets of one ZFS pool have.
  private static final long OTHER_SIZE_DRIFT_BYTES = 64L << 20;

  /// What a version takes on an origin besides its data.
  private static final long OVERHEAD_BYTES = 4 << 10;

  /// A file system with origins.
  ///
  /// @param floorBytes the free space that these origins leave anyway
  public record Disk(String id, long totalBytes, long freeBytes, long floorBytes, int origins) {
    public long reserveBytes() {
      return Math.max(floorBytes, totalBytes / 100 + Math.min(totalBytes / 25, MAX_HEADROOM_BYTES));
    }

    /// Returns the most that a version can take on this file system.
    public long costOf(long sizeBytes, ErasureLayout layout) {
      return shardBytes(sizeBytes, layout) * Math.min(origins, layout.shards());
    }

    private boolean holds(Drive drive) {
      long driftBytes =
          drive.totalBytes() == totalBytes ? SAME_SIZE_DRIFT_BYTES : OTHER_SIZE_DRIFT_BYTES;
      return Math.abs(drive.freeBytes() - freeBytes) <= driftBytes;
    }
  }

  public record Drive(long totalBytes, long freeBytes) {}

  /// The drives of the source.
  ///
  /// @param expansion the space that it takes for one byte, with parity
  public record SourceStorage(List<Drive> drives, double expansion) {}

  /// Picks the disks that hold a drive of the source.
  ///
  /// @param known the disks that were found to be shared earlier, which stay so
  /// @param source null if it does not tell; every disk then counts as shared
  public static SharedDisks find(
      List<Disk> all, int origins, Set<String> known, @Nullable SourceStorage source) {
    if (source == null) {
      return new SharedDisks(all, origins, 1);
    }
    var shared =
        all.stream()
            .filter(
                disk -> known.contains(disk.id()) || source.drives().stream().anyMatch(disk::holds))
            .toList();
    long drives =
        source.drives().stream()
            .filter(drive -> shared.stream().anyMatch(disk -> disk.holds(drive)))
            .count();
    // Equal disks cannot be told apart, so count one drive on each unless all origins share one.
    long counted = all.size() == 1 ? drives : Math.min(drives, shared.size());
    return new SharedDisks(
        shared, origins, source.expansion() * counted / Math.max(1, source.drives().size()));
  }

  /// Small versions are stored as whole copies.
  static long shardBytes(long sizeBytes, ErasureLayout layout) {
    return OVERHEAD_BYTES
        + (sizeBytes <= ErasureGeometry.SMALL_SEGMENT_BYTES ? sizeBytes : sizeBytes / layout.k());
  }

  /// Returns how much the whole pool can take, spread evenly, until one of these is at its reserve.
  public long roomBytes() {
    return disks.stream()
        .mapToLong(
            disk -> Math.max(0, disk.freeBytes() - disk.reserveBytes()) / disk.origins() * origins)
        .min()
        .orElse(Long.MAX_VALUE);
  }

  public long reserveBytes() {
    return disks.stream().mapToLong(Disk::reserveBytes).sum();
  }
}
