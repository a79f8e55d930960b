package io.kintsugi.heal.throttle;

import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.format.StripeLayout;

/// Sizes the transfer windows of concurrent heals from a budget of one sixth of the heap. Larger
/// windows cost less CPU. When the budget is exhausted, a heal gets the minimum window instead of
/// waiting.
public final class HealMemoryBudget {
  static final int LEAST_BLOCKS = StreamTransport.SHARD_WINDOW_BYTES / StripeLayout.BLOCK_BYTES;

  /// Covers an entire shard of an 8 MiB object with a 6+2 layout.
  static final int MOST_BLOCKS = 6;

  /// One window is processed while the next is received.
  private static final int AT_ONCE = 2;

  private long freeBytes;

  public HealMemoryBudget(long heapBytes) {
    freeBytes = heapBytes / 6;
  }

  /// Memory for a window of `blocks` blocks on each of `shards` shards.
  public record Portion(int shards, int blocks) {
    public int windowBytes() {
      return blocks * StripeLayout.BLOCK_BYTES;
    }

    private long heldBytes() {
      return (long) shards * AT_ONCE * windowBytes();
    }
  }

  /// The caller must [#release] the reservation when the transfer ends.
  public Portion take(int shards) {
    long blocks = freeBytes / new Portion(shards, 1).heldBytes();
    var portion = new Portion(shards, Math.clamp(blocks, LEAST_BLOCKS, MOST_BLOCKS));
    freeBytes -= portion.heldBytes();
    return portion;
  }

  public void giveBack(Portion portion) {
    freeBytes += portion.heldBytes();
  }
}
