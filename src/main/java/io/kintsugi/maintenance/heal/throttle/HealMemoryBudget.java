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

  private long freeBytes;

  public HealMemoryBudget(long budgetBytes) {
    freeBytes = budgetBytes;
  }

  /// Memory for a window of `blocks` blocks on each of `shards` shards.
  public record Reservation(int shards, int blocks) {
    public int windowBytes() {
      return blocks * StripeLayout.BLOCK_BYTES;
    }

    private long totalBytes() {
      return (long) shards * WINDOWS_PER_SHARD * windowBytes();
    }
  }

  /// The caller must [#release] the reservation when the transfer ends.
  public Reservation reserve(int shards) {
    long blocks = freeBytes / new Reservation(shards, 1).totalBytes();
    var reservation = new Reservation(shards, Math.clamp(blocks, MIN_BLOCKS, MAX_BLOCKS));
    freeBytes -= reservation.totalBytes();
    return reservation;
  }

  public void release(Reservation reservation) {
    freeBytes += reservation.totalBytes();
  }
}
