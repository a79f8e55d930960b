package io.kintsugi.maintenance.heal.throttle;

import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.StreamTransport;

/// Sizes the transfer windows of concurrent heals from a memory budget. Larger windows cost less
/// CPU. When the budget is exhausted, a heal gets the minimum window instead of waiting.
public final class HealMemoryBudget {
  static final int MIN_BLOCKS = StreamTransport.SHARD_WINDOW_BYTES / StripeLayout.BLOCK_BYTES;

  /// Covers an entire shard of an 8 MiB object with a 6+2 layout.
  static final int MAX_BLOCKS = 6;

  /// One window is processed while the next is received.
  private static final int WINDOWS_PER_SHARD = 2;

  /// A window of 8 MiB, for a transfer that has its disks to itself.
  private static final int MAX_EXCLUSIVE_BLOCKS = 32;

  /// A hard disk writes this in 0.2 seconds, beside which one flush hardly counts.
  private static final long MAX_RUN_BYTES = 36 << 20;

  private final long runBytes;
  private long freeBytes;

  public HealMemoryBudget(long budgetBytes) {
    freeBytes = budgetBytes;
    runBytes = Math.min(MAX_RUN_BYTES, budgetBytes / 4);
  }

  /// Returns how many bytes of rebuilt blocks one run may hold.
  public long runBytes() {
    return runBytes;
  }

  public void reserveRun() {
    freeBytes -= runBytes;
  }

  public void releaseRun() {
    freeBytes += runBytes;
  }

  /// Memory for a window of `blocks` blocks on each of `shards` shards.
  public record Reservation(int shards, int blocks) {
    public int windowBytes() {
      return blocks * StripeLayout.BLOCK_BYTES;
    }

    /// Returns how many stripes to decode at once.
    public int stripesPerStep() {
      return Math.min(blocks, MAX_BLOCKS);
    }

    private long totalBytes() {
      return (long) shards * WINDOWS_PER_SHARD * windowBytes();
    }
  }

  /// The caller must [#release] the reservation when the transfer ends.
  ///
  /// @param exclusive whether the transfer has its disks to itself, which allows a larger window
  public Reservation reserve(int shards, boolean exclusive) {
    int maxBlocks = exclusive ? MAX_EXCLUSIVE_BLOCKS : MAX_BLOCKS;
    long blocks = freeBytes / new Reservation(shards, 1).totalBytes();
    var reservation = new Reservation(shards, Math.clamp(blocks, MIN_BLOCKS, maxBlocks));
    freeBytes -= reservation.totalBytes();
    return reservation;
  }

  public void release(Reservation reservation) {
    freeBytes += reservation.totalBytes();
  }
}
