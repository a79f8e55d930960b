package io.kintsugi.storage.importer.move;

import io.kintsugi.contract.importer.ImportContract.BucketMovePlan;
import io.kintsugi.contract.importer.ImportContract.MovePlan;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.storage.importer.source.SourceVersion;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.Map;

/// Plays a move through in the order of the listing, to find its peak space and its times.
///
/// Each version first takes its space here and then frees its space at the source, old versions
/// before current ones. The memory needed grows only with the number of buckets.
@Pure
public final class MovePlanner {
  /// What the times assume, unless a lower limit is set.
  private static final long BYTES_PER_SECOND = 100_000_000;

  private static final double VERSIONS_PER_SECOND = 200;

  /// A version that was copied ahead is only read back.
  private static final double READ_BACK_SPEEDUP = 3;

  /// How often MinIO empties its trash.
  private static final double TRASH_SECONDS = 300;

  private static final class Stage {
    private double growthBytes;
    private double peakBytes;
  }

  /// Versions that are copied in the same way.
  private static final class Work {
    private double diskBytes;
    private double seconds;
  }

  private static final class BucketSums {
    private long oldBytes;
    private long currentBytes;
    private long lockedBytes;
    private final Work canGoAhead = new Work();
    private final Work mustWait = new Work();
    private double readBackSeconds;
  }

  private final ErasureLayout layout;
  private final SharedDisks shared;
  private final long roomBytes;
  private final long bytesPerSecond;
  private final Stage old = new Stage();
  private final Stage current = new Stage();
  private final Work oldWork = new Work();
  private final Map<String, BucketSums> buckets = new LinkedHashMap<>();

  /// The finish begins by freeing the versions that were copied ahead.
  private double freedFirstBytes;

  /// @param freeBytes what the pool can take, or `Long.MAX_VALUE`
  /// @param limit of the downloads, in bytes per second; 0 for none
  public MovePlanner(ErasureLayout layout, SharedDisks shared, long freeBytes, long limit) {
    this.layout = layout;
    this.shared = shared;
    roomBytes = Math.min(freeBytes, shared.roomBytes());
    bytesPerSecond = limit == 0 ? BYTES_PER_SECOND : Math.min(limit, BYTES_PER_SECOND);
  }

  /// Adds the next version of the listing.
  ///
  /// @param copied whether it is here already
  /// @param stays whether a lock keeps it at the source
  public void add(
      String bucket, SourceVersion version, boolean isCurrent, boolean copied, boolean stays) {
    long size = version.sizeBytes();
    int shards = size <= ErasureGeometry.SMALL_SEGMENT_BYTES ? layout.m() + 1 : layout.shards();
    double shardBytes = copied || version.isMarker() ? 0 : SharedDisks.shardBytes(size, layout);
    var stage = isCurrent ? current : old;
    // The room counts all origins, and each must be able to take a shard.
    stage.peakBytes =
        Math.max(
            stage.peakBytes, stage.growthBytes + shardBytes * Math.max(shards, shared.origins()));
    double freedBytes = stays ? 0 : size * shared.freedPerByte();
    if (isCurrent && copied) {
      freedFirstBytes += freedBytes;
    } else {
      stage.growthBytes += shardBytes * shards - freedBytes;
    }

    var sums = buckets.computeIfAbsent(bucket, _ -> new BucketSums());
    sums.lockedBytes += stays ? size : 0;
    double seconds = (double) size / bytesPerSecond + 1 / VERSIONS_PER_SECOND;
    var work = oldWork;
    if (isCurrent && !version.isMarker()) {
      sums.currentBytes += size;
      work = version.id().equals(SourceVersion.NULL_ID) ? sums.mustWait : sums.canGoAhead;
      sums.readBackSeconds += copied ? seconds / READ_BACK_SPEEDUP : 0;
    } else {
      sums.oldBytes += size;
    }
    work.diskBytes += shardBytes * shards;
    work.seconds += copied ? 0 : seconds;
  }

  public MovePlan plan() {
    double peakBytes =
        Math.max(old.peakBytes, old.growthBytes - freedFirstBytes + current.peakBytes);
    double seconds = withTrash(oldWork.seconds, 0, oldWork.diskBytes, (double) roomBytes);
    double laterRoomBytes = roomBytes - old.growthBytes;
    double spareBytes = Math.max(0, laterRoomBytes - shared.reserveBytes());
    double takenBytes = 0;
    var plans = new ArrayList<BucketMovePlan>();
    for (var entry : buckets.entrySet()) {
      var sums = entry.getValue();
      var ahead = sums.canGoAhead;
      double share = ahead.diskBytes == 0 ? 0 : Math.min(1, spareBytes / ahead.diskBytes);
      spareBytes -= share * ahead.diskBytes;
      double unavailable =
          withTrash(
              sums.readBackSeconds
                  + sums.mustWait.seconds
                  + ahead.seconds * (1 - share + share / READ_BACK_SPEEDUP),
              takenBytes,
              sums.mustWait.diskBytes + ahead.diskBytes,
              laterRoomBytes);
      takenBytes += sums.mustWait.diskBytes + ahead.diskBytes;
      seconds += share * ahead.seconds + unavailable;
      plans.add(
          new BucketMovePlan(
              entry.getKey(),
              sums.oldBytes,
              sums.currentBytes,
              sums.lockedBytes,
              (long) Math.ceil(unavailable)));
    }
    return new MovePlan(
        (long) Math.ceil(peakBytes),
        roomBytes == Long.MAX_VALUE ? null : Long.valueOf(roomBytes),
        shared.reserveBytes(),
        bytesPerSecond,
        (long) Math.ceil(seconds),
        plans);
  }

  /// Each time the room is used up, the move waits for the source's trash.
  private double withTrash(double seconds, double takenBytes, double diskBytes, double room) {
    return shared.disks().isEmpty() || room <= 0
        ? seconds
        : Math.max(
            seconds,
            (Math.floor((takenBytes + diskBytes) / room) - Math.floor(takenBytes / room))
                * TRASH_SECONDS);
  }
}
