package io.kintsugi.object.read;

import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.contract.origin.OriginContract.ShardOpened;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.format.StripeLayout;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Streams consecutive blocks of one shard from its origin. It does not verify them.
final class ShardBlockStream {
  /// The greatest distance between stripes that are read concurrently.
  private static final int NEAR_BLOCKS = 4;

  private final StripeLayout striping;
  private final long shardBytes;
  private final int last;
  private final ByteStreamSource source;
  private final TreeMap<Integer, Promise<byte[]>> asked = new TreeMap<>();
  private final TreeMap<Integer, byte[]> arrived = new TreeMap<>();
  private int next;
  private byte @Nullable [] filling;
  private int filledBytes;
  private boolean paused;
  private boolean opened;
  private boolean ended;
  private @Nullable KintsugiException failed;

  /// An inclusive range of blocks.
  ///
  /// @param lastResort true if no other replica can supply them
  record Wanted(int first, int last, boolean lastResort) {}

  /// Starts reading the shard file `name`.
  ShardBlockStream(
      RuntimeEnvironment env,
      Segment segment,
      StripeLayout striping,
      ShardLocation at,
      String name,
      Wanted wanted) {
    this.striping = striping;
    last = wanted.last();
    shardBytes = segment.shardBytes();
    next = wanted.first();
    source = env.streams().await(StreamTransport.SHARD_WINDOW_BYTES);
    source.exceptionHandler(cause -> fail(KintsugiException.from(cause)));
    source.endHandler(_ -> ended());
    source.handler(this::take);
    long from = striping.blockOffset(next);
    long lengthBytes = striping.blockOffset(last) + striping.blockBytes(last) - from;
    var request =
        new ReadShard(
            name,
            at.incarnation(),
            from,
            lengthBytes,
            source.ticket(),
            at.packed(),
            false,
            wanted.lastResort());
    env.bus()
        .request(OriginContract.READ_SHARD.at(at.originId()), request)
        .onSuccess(this::opened)
        .onFailure(cause -> fail(KintsugiException.from(cause)));
  }

  private void opened(ShardOpened response) {
    if (response.sizeBytes() != shardBytes) {
      fail(
          KintsugiException.of(
              FailureCode.CORRUPT,
              "Shard has %d bytes, expected %d".formatted(response.sizeBytes(), shardBytes)));
    }
    opened = true;
    failIfShort();
  }

  /// Returns whether the block is buffered or will arrive soon.
  boolean covers(int block) {
    return arrived.containsKey(block)
        || (failed == null && block >= next && block <= Math.min(last, next + NEAR_BLOCKS));
  }

  /// Returns whether the stream has failed or the read has moved past it. Old blocks that another
  /// replica supplied are discarded first and do not count.
  boolean isBehind(int block) {
    arrived.headMap(block - NEAR_BLOCKS).clear();
    return failed != null || (asked.isEmpty() && firstAhead() < block - NEAR_BLOCKS);
  }

  int firstAhead() {
    return arrived.isEmpty() ? next : arrived.firstKey();
  }

  /// Returns a block, at most once. Fails with the origin's error, or `CORRUPT` on a size mismatch.
  Future<byte[]> block(int block) {
    var here = arrived.remove(block);
    if (here != null) {
      resumeIfWanted();
      return Future.succeededFuture(here);
    }
    if (failed != null) {
      return Future.failedFuture(failed);
    }
    Promise<byte[]> promise = Promise.promise();
    asked.put(block, promise);
    resumeIfWanted();
    return promise.future();
  }

  /// Cancels a block read. If it was the last pending one, closes the stream and returns true.
  boolean leave(int block) {
    boolean wasAsked = asked.remove(block) != null;
    if (!wasAsked || !asked.isEmpty()) {
      return false;
    }
    close();
    return true;
  }

  private void take(Buffer bytes) {
    int at = 0;
    while (at < bytes.length() && failed == null) {
      if (next > last) {
        fail(KintsugiException.of(FailureCode.CORRUPT, "The origin sent more shard data than requested"));
        return;
      }
      int blockBytes = striping.blockBytes(next);
      if (filling == null && bytes.length() - at >= blockBytes) {
        hand(BlockBufferPool.takeOver(bytes, at, at + blockBytes));
        at += blockBytes;
        continue;
      }
      var block = filling == null ? new byte[blockBytes] : filling;
      filling = block;
      int length = Math.min(bytes.length() - at, block.length - filledBytes);
      bytes.getBytes(at, at + length, block, filledBytes);
      at += length;
      filledBytes += length;
      if (filledBytes == block.length) {
        hand(block);
      }
    }
    pauseIfUnwanted();
  }

  private void hand(byte[] block) {
    int number = next++;
    filling = null;
    filledBytes = 0;
    var promise = asked.remove(number);
    if (promise == null) {
      arrived.put(number, block);
    } else {
      promise.complete(block);
    }
  }

  /// Limits read-ahead to one unrequested block.
  private void pauseIfUnwanted() {
    if (asked.isEmpty() && !arrived.isEmpty() && !paused) {
      paused = true;
      source.pause();
    }
  }

  private void resumeIfWanted() {
    if (paused && (!asked.isEmpty() || arrived.isEmpty())) {
      paused = false;
      source.resume();
    }
  }

  private void ended() {
    ended = true;
    failIfShort();
  }

  /// Waits for the origin's response, which distinguishes a truncated file from an interrupted
  /// stream.
  private void failIfShort() {
    if (ended && opened && next <= last) {
      fail(KintsugiException.of(FailureCode.UNAVAILABLE, "The shard stream ended prematurely"));
    }
  }

  private void fail(KintsugiException failure) {
    if (failed != null) {
      return;
    }
    failed = failure;
    source.cancel(failure);
    var waiting = new TreeMap<>(asked);
    asked.clear();
    waiting.values().forEach(promise -> promise.fail(failure));
  }

  void close() {
    fail(KintsugiException.of(FailureCode.CANCELLED, "The shard is no longer needed"));
  }
}
