package io.kintsugi.storage.origin.shard;

import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.core.stream.StreamTransport;
import java.util.concurrent.Semaphore;

/// The flow-control window of one shard that is being written.
///
/// A disk write of 2 MiB pauses the stream. A shard from another node gets a window of that size
/// while the node's budget lasts, so that the network keeps working meanwhile.
///
/// @param release must be run once, when the stream has ended
record ShardWindow(int bytes, Runnable release) {
  private static final int WIDE_BYTES = 2 << 20;

  private static final Semaphore WIDE_WINDOWS =
      new Semaphore((int) (MemoryBudgets.PROCESS.offHeapShardWindowBytes() / WIDE_BYTES));

  static ShardWindow acquire(long shardBytes, boolean fromOtherNode) {
    if (fromOtherNode && shardBytes > WIDE_BYTES && WIDE_WINDOWS.tryAcquire()) {
      return new ShardWindow(WIDE_BYTES, WIDE_WINDOWS::release);
    }
    return new ShardWindow(
        StreamTransport.windowFor(shardBytes, StreamTransport.SHARD_WINDOW_BYTES), () -> {});
  }
}
