package io.kintsugi.heal.throttle;

import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.format.StripeLayout;

/// How much of each shard a heal moves at once. Large portions cost the least effort, so they are
/// as large as a share of the heap allows, for all heals together; whoever comes when it is used up
/// gets the least.
public final class HealMemoryBudget {
  static final int LEAST_BLOCKS = StreamTransport.SHARD_WINDOW_BYTES / StripeLayout.BLOCK_BYTES;

  /// All of a shard of an object of 8 MiB at 6+2.
  static final int MOST_BLOCKS = 6;

  /// One portion is worked on while the next one comes.
  private static final int AT_ONCE = 2;

  private long freeBytes;

  /// @param heapBytes the most that the heap may hold
  public HealMemoryBudget(long heapBytes) {
    freeBytes = heapBytes / 6;
  }

  /// A portion of each of so many shards.
  ///
  /// @param blocks of each shard
  public record Portion(int shards, int blocks) {
    public int windowBytes() {
      return blocks * StripeLayout.BLOCK_BYTES;
    }

    private long heldBytes() {
      return (long) shards * AT_ONCE * windowBytes();
    }
  }

  /// To be given back when the heal has ended.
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
