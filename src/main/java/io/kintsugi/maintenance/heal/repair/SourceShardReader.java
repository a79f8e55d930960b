package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.contract.origin.OriginContract.ShardOpened;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Reads a source shard's byte stream in chunks of known length. Backpressure limits buffering to
/// the requested bytes plus one window.
final class SourceShardReader {
  private final ByteStreamSource source;
  private final String originId;
  private final ArrayDeque<Buffer> buffered = new ArrayDeque<>();
  private final Promise<Long> fileBytes = Promise.promise();
  private int bufferedBytes;

  private List<Integer> pendingLengths = List.of();
  private boolean paused;
  private @Nullable Promise<List<Buffer>> pendingRead;
  private @Nullable KintsugiException failure;

  private SourceShardReader(ByteStreamSource source, String originId) {
    this.source = source;
    this.originId = originId;
  }

  /// Requests a byte range.
  static SourceShardReader open(
      RuntimeEnvironment env,
      SegmentShardSet shards,
      ShardLocation location,
      long offset,
      long lengthBytes,
      int windowBytes) {
    var reader = new SourceShardReader(env.streams().listen(windowBytes), location.originId());
    reader.attachHandlers();
    var ticket = reader.source.ticket();
    var request =
        new ReadShard(
            shards.shardName(location),
            location.incarnation(),
            offset,
            lengthBytes,
            ticket,
            location.packed(),
            true,
            false,
            shards.ioClass());
    reader.sendRequest(env, request);
    return reader;
  }

  /// Opens a reader for the blocks of each shard, by index. Returns none for an empty segment.
  static Map<Integer, SourceShardReader> openAll(
      RuntimeEnvironment env,
      SegmentShardSet shards,
      ShardHeader header,
      List<Integer> indexes,
      int windowBytes,
      boolean withFooter) {
    var readers = new HashMap<Integer, SourceShardReader>();
    for (int index : header.blocks() == 0 ? List.<Integer>of() : indexes) {
      var location = shards.get(index).location();
      readers.put(
          index,
          open(
              env,
              shards,
              location,
              header.layout().blockOffset(0),
              withFooter
                  ? header.fileBytes() - header.layout().blockOffset(0)
                  : header.layout().shardBlocksBytes(),
              windowBytes));
    }
    return readers;
  }

  private void sendRequest(RuntimeEnvironment env, ReadShard request) {
    env.bus()
        .request(OriginContract.READ_SHARD.at(originId), request)
        .map(ShardOpened::sizeBytes)
        .onComplete(fileBytes)
        .onFailure(cause -> {
          source.cancel(KintsugiException.from(cause));
          fail(KintsugiException.from(cause));
        });
  }

  private void attachHandlers() {
    source.exceptionHandler(cause -> fail(KintsugiException.from(cause)));
    source.endHandler(
        _ -> fail(KintsugiException.of(FailureCode.CORRUPT, "Source shard is truncated")));
    source.handler(this::onData);
  }

  Future<byte[]> read(int length) {
    return read(List.of(length))
        .map(chunks -> {
          var bytes = chunks.getFirst().getBytes();
          BufferLease.release(chunks.getFirst());
          return bytes;
        });
  }

  /// Reads the next chunks. Only one read may be pending, and the caller must release the buffers.
  Future<List<Buffer>> read(List<Integer> lengths) {
    var promise = Promise.<List<Buffer>>promise();
    pendingRead = promise;
    pendingLengths = lengths;
    completePendingRead();
    if (paused && pendingRead != null) {
      paused = false;
      source.resume();
    }
    return promise.future();
  }

  private static int sum(List<Integer> lengths) {
    return lengths.stream().mapToInt(Integer::intValue).sum();
  }

  Future<Long> fileBytes() {
    return fileBytes.future();
  }

  String originId() {
    return originId;
  }

  boolean hasPendingRead() {
    return pendingRead != null;
  }

  void cancel() {
    var reason = KintsugiException.cancelled("Source shard read was cancelled");
    source.cancel(reason);
    buffered.forEach(BufferLease::release);
    buffered.clear();
    bufferedBytes = 0;
    fail(reason);
  }

  private void onData(Buffer bytes) {
    buffered.add(bytes);
    bufferedBytes += bytes.length();
    completePendingRead();
    if (pendingRead == null && !paused) {
      paused = true;
      source.pause();
    }
  }

  private void fail(KintsugiException cause) {
    if (failure == null) {
      failure = cause;
    }
    completePendingRead();
  }

  private void completePendingRead() {
    var promise = pendingRead;
    if (promise == null) {
      return;
    }
    if (bufferedBytes >= sum(pendingLengths)) {
      pendingRead = null;
      promise.complete(pendingLengths.stream().map(this::takeBuffered).toList());
    } else if (failure != null) {
      pendingRead = null;
      promise.fail(failure);
    }
  }

  private Buffer takeBuffered(int length) {
    bufferedBytes -= length;
    if (!buffered.isEmpty() && buffered.getFirst().length() == length) {
      // Origins usually send one block per buffer, which needs no copy.
      return buffered.remove();
    }
    var chunk = new byte[length];
    int filled = 0;
    while (filled < length) {
      var first = buffered.remove();
      int taken = Math.min(first.length(), length - filled);
      first.getBytes(0, taken, chunk, filled);
      filled += taken;
      if (taken < first.length()) {
        buffered.addFirst(BufferLease.narrow(first, taken, first.length()));
      } else {
        BufferLease.release(first);
      }
    }
    return ZeroCopyBuffers.wrap(chunk);
  }
}
