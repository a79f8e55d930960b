package io.kintsugi.storage.object.read;

import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.contract.origin.OriginContract.ShardOpened;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Streams consecutive blocks of one shard from its origin. It does not verify them.
final class ShardBlockStream {
  /// The flow-control window. A local origin reads half of it per I/O task.
  static final int WINDOW_BLOCKS = MemoryBudgets.PROCESS.maxReadWindowBlocks();

  /// The greatest distance between stripes that are read concurrently.
  private static final int MAX_BLOCK_DISTANCE = 4;

  private final StripeLayout stripeLayout;
  private final long shardBytes;
  private final int lastBlock;
  private final ByteStreamSource source;
  private final RequestWaits.Stopwatch originWait;
  private final TreeMap<Integer, Promise<Buffer>> pendingReads = new TreeMap<>();
  private final TreeMap<Integer, Buffer> bufferedBlocks = new TreeMap<>();
  private int nextBlock;
  private @Nullable Buffer partialBlock;
  private boolean paused;
  private boolean opened;
  private boolean ended;
  private @Nullable KintsugiException failure;

  /// An inclusive range of blocks.
  ///
  /// @param lastResort true if no other replica can supply them
  record BlockRange(int firstBlock, int lastBlock, boolean lastResort) {}

  /// Starts reading the shard file `name`.
  ShardBlockStream(
      RuntimeEnvironment env,
      IoClass ioClass,
      Segment segment,
      StripeLayout stripeLayout,
      ShardLocation location,
      String name,
      BlockRange blocks) {
    this.stripeLayout = stripeLayout;
    lastBlock = blocks.lastBlock();
    shardBytes = segment.shardBytes();
    nextBlock = blocks.firstBlock();
    originWait = RequestWaits.atOrigin(location.originId());
    long from = stripeLayout.blockOffset(nextBlock);
    long lengthBytes =
        stripeLayout.blockOffset(lastBlock) + stripeLayout.blockBytes(lastBlock) - from;
    int windowBytes = WINDOW_BLOCKS * StripeLayout.BLOCK_BYTES;
    source = env.streams().listen(StreamTransport.windowFor(lengthBytes, windowBytes));
    source.exceptionHandler(cause -> fail(KintsugiException.from(cause)));
    source.endHandler(_ -> onEnd());
    source.handler(this::onData);
    var request =
        new ReadShard(
            name,
            location.incarnation(),
            from,
            lengthBytes,
            source.ticket(),
            location.packed(),
            ioClass != IoClass.CLIENT,
            blocks.lastResort(),
            ioClass);
    env.bus()
        .request(OriginContract.READ_SHARD.at(location.originId()), request)
        .onSuccess(this::onOpened)
        .onFailure(cause -> fail(KintsugiException.from(cause)));
  }

  private void onOpened(ShardOpened response) {
    if (response.sizeBytes() != shardBytes) {
      fail(
          KintsugiException.of(
              FailureCode.CORRUPT,
              "Shard has %d bytes, expected %d".formatted(response.sizeBytes(), shardBytes)));
    }
    opened = true;
    failIfTruncated();
  }

  /// Returns whether the block is buffered or will arrive soon.
  boolean covers(int block) {
    return bufferedBlocks.containsKey(block)
        || (failure == null
            && block >= nextBlock
            && block <= Math.min(lastBlock, nextBlock + MAX_BLOCK_DISTANCE));
  }

  /// Returns whether the stream has failed or the read has moved past it. Old blocks that another
  /// replica supplied are discarded first and do not count.
  boolean isBehind(int block) {
    bufferedBlocks.headMap(block - MAX_BLOCK_DISTANCE).clear();
    return failure != null
        || (pendingReads.isEmpty() && firstAvailableBlock() < block - MAX_BLOCK_DISTANCE);
  }

  int firstAvailableBlock() {
    return bufferedBlocks.isEmpty() ? nextBlock : bufferedBlocks.firstKey();
  }

  /// Returns a block, at most once. Fails with the origin's error, or `CORRUPT` on a size mismatch.
  Future<Buffer> readBlock(int block) {
    var buffered = bufferedBlocks.remove(block);
    if (buffered != null) {
      resumeIfNeeded();
      return Future.succeededFuture(buffered);
    }
    if (failure != null) {
      return Future.failedFuture(failure);
    }
    Promise<Buffer> promise = Promise.promise();
    pendingReads.put(block, promise);
    resumeIfNeeded();
    return originWait.during(promise.future());
  }

  /// Cancels a block read. If it was the last pending one, closes the stream and returns true.
  boolean cancelRead(int block) {
    boolean wasPending = pendingReads.remove(block) != null;
    if (wasPending) {
      originWait.end();
    }
    if (!wasPending || !pendingReads.isEmpty()) {
      return false;
    }
    close();
    return true;
  }

  private void onData(Buffer bytes) {
    int position = 0;
    while (position < bytes.length() && failure == null) {
      if (nextBlock > lastBlock) {
        fail(
            KintsugiException.of(
                FailureCode.CORRUPT, "The origin sent more shard data than requested"));
        return;
      }
      int blockBytes = stripeLayout.blockBytes(nextBlock);
      if (partialBlock == null && position == 0 && bytes.length() == blockBytes) {
        deliver(bytes);
        break;
      }
      var block = partialBlock == null ? Buffer.buffer(blockBytes) : partialBlock;
      partialBlock = block;
      int length = Math.min(bytes.length() - position, blockBytes - block.length());
      block.appendBuffer(bytes, position, length);
      position += length;
      if (block.length() == blockBytes) {
        deliver(block);
      }
    }
    pauseIfIdle();
  }

  private void deliver(Buffer block) {
    int number = nextBlock++;
    partialBlock = null;
    var promise = pendingReads.remove(number);
    if (promise == null) {
      bufferedBlocks.put(number, block);
    } else {
      promise.complete(block);
    }
  }

  /// Limits read-ahead to one unrequested block.
  private void pauseIfIdle() {
    if (pendingReads.isEmpty() && !bufferedBlocks.isEmpty() && !paused) {
      paused = true;
      source.pause();
    }
  }

  private void resumeIfNeeded() {
    if (paused && (!pendingReads.isEmpty() || bufferedBlocks.isEmpty())) {
      paused = false;
      source.resume();
    }
  }

  private void onEnd() {
    ended = true;
    failIfTruncated();
  }

  /// Waits for the origin's response, which distinguishes a truncated file from an interrupted
  /// stream.
  private void failIfTruncated() {
    if (ended && opened && nextBlock <= lastBlock) {
      fail(KintsugiException.unavailable("The shard stream ended prematurely"));
    }
  }

  private void fail(KintsugiException cause) {
    if (failure != null) {
      return;
    }
    failure = cause;
    source.cancel(cause);
    var waiting = new TreeMap<>(pendingReads);
    pendingReads.clear();
    waiting.values().forEach(promise -> promise.fail(cause));
  }

  void close() {
    fail(KintsugiException.cancelled("The shard is no longer needed"));
    bufferedBlocks.values().forEach(BufferLease::release);
    bufferedBlocks.clear();
    partialBlock = null;
  }
}
