package io.kintsugi.heal.repair;

import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.heal.throttle.HealRateLimiter;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Reads a source shard's byte stream in chunks of known length, under the heal rate limit.
/// Backpressure limits buffering to the requested bytes plus one window.
final class SourceShardReader {
  private final ByteStreamSource source;
  private final HealRateLimiter turns;
  private final String originId;
  private final ArrayDeque<Buffer> held = new ArrayDeque<>();
  private int heldBytes;

  /// Read-ahead bytes that have already been charged to the rate limiter.
  private long aheadBytes;

  private List<Integer> wantedLengths = List.of();
  private boolean paused;
  private @Nullable Promise<List<Buffer>> wanted;
  private @Nullable KintsugiException failure;

  private SourceShardReader(ByteStreamSource source, HealRateLimiter turns, String originId) {
    this.source = source;
    this.turns = turns;
    this.originId = originId;
  }

  /// Requests a byte range. The first window is charged up front because the origin starts reading
  /// ahead immediately.
  static SourceShardReader open(
      RepairContext bench,
      ShardLocation from,
      String name,
      long offset,
      long lengthBytes,
      int windowBytes) {
    var env = bench.env();
    var bytes =
        new SourceShardReader(env.streams().await(windowBytes), bench.turns(), from.originId());
    bytes.listen();
    bytes.aheadBytes = Math.min(windowBytes, lengthBytes);
    var ticket = bytes.source.ticket();
    var request =
        new ReadShard(
            name, from.incarnation(), offset, lengthBytes, ticket, from.packed(), true, false);
    bench.turns().take(from.originId(), bytes.aheadBytes).onSuccess(_ -> bytes.ask(env, request));
    return bytes;
  }

  /// Opens a reader for the blocks of each shard, by index. Returns none for an empty segment.
  static Map<Integer, SourceShardReader> open(
      RepairContext bench,
      SegmentShardSet shards,
      ShardHeader header,
      List<Integer> indexes,
      int windowBytes) {
    var inputs = new HashMap<Integer, SourceShardReader>();
    for (int index : header.blocks() == 0 ? List.<Integer>of() : indexes) {
      var from = shards.get(index).location();
      inputs.put(
          index,
          open(
              bench,
              from,
              shards.name(from),
              header.striping().blockOffset(0),
              header.striping().shardBlocksBytes(),
              windowBytes));
    }
    return inputs;
  }

  private void ask(RuntimeEnvironment env, ReadShard request) {
    if (failure == null) {
      env.bus()
          .request(OriginContract.READ_SHARD.at(originId), request)
          .onFailure(cause -> {
            source.cancel(KintsugiException.from(cause));
            fail(KintsugiException.from(cause));
          });
    }
  }

  private void listen() {
    source.exceptionHandler(cause -> fail(KintsugiException.from(cause)));
    source.endHandler(
        _ -> fail(KintsugiException.of(FailureCode.CORRUPT, "Source shard is truncated")));
    source.handler(this::take);
  }

  Future<byte[]> next(int length) {
    return next(List.of(length)).map(pieces -> pieces.getFirst().getBytes());
  }

  /// Reads the next chunks. Only one read may be pending, and the caller must release the buffers.
  Future<List<Buffer>> next(List<Integer> lengths) {
    int length = sum(lengths);
    long unpaid = Math.max(0, length - aheadBytes);
    aheadBytes -= length - unpaid;
    return (unpaid == 0 ? Future.<Void>succeededFuture() : turns.take(originId, unpaid))
        .compose(_ -> {
          var promise = Promise.<List<Buffer>>promise();
          wanted = promise;
          wantedLengths = lengths;
          serve();
          if (paused && wanted != null) {
            paused = false;
            source.resume();
          }
          return promise.future();
        });
  }

  private static int sum(List<Integer> lengths) {
    return lengths.stream().mapToInt(Integer::intValue).sum();
  }

  boolean isWaitedFor() {
    return wanted != null;
  }

  void cancel() {
    var reason = KintsugiException.of(FailureCode.CANCELLED, "Source shard read was cancelled");
    source.cancel(reason);
    held.forEach(BufferLease::giveBack);
    held.clear();
    heldBytes = 0;
    fail(reason);
  }

  private void take(Buffer bytes) {
    held.add(bytes);
    heldBytes += bytes.length();
    serve();
    if (wanted == null && !paused) {
      paused = true;
      source.pause();
    }
  }

  private void fail(KintsugiException cause) {
    if (failure == null) {
      failure = cause;
    }
    serve();
  }

  private void serve() {
    var promise = wanted;
    if (promise == null) {
      return;
    }
    if (heldBytes >= sum(wantedLengths)) {
      wanted = null;
      promise.complete(wantedLengths.stream().map(this::cut).toList());
    } else if (failure != null) {
      wanted = null;
      promise.fail(failure);
    }
  }

  private Buffer cut(int length) {
    heldBytes -= length;
    if (!held.isEmpty() && held.getFirst().length() == length) {
      // Origins usually send one block per buffer, which needs no copy.
      return held.remove();
    }
    var piece = new byte[length];
    int filled = 0;
    while (filled < length) {
      var first = held.remove();
      int taken = Math.min(first.length(), length - filled);
      first.getBytes(0, taken, piece, filled);
      filled += taken;
      if (taken < first.length()) {
        held.addFirst(first.slice(taken, first.length()));
      }
    }
    return ZeroCopyBuffers.of(piece);
  }
}
