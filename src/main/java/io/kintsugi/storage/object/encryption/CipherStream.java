package io.kintsugi.storage.object.encryption;

import io.kintsugi.common.encryption.CipherLayout;
import io.kintsugi.common.encryption.CipherLayout.ChunkRange;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.BlockBufferPool;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.function.Function;

/// Regroups a byte stream into batches of whole chunks, transforms them off the event loop and
/// passes the results on in order, with backpressure. Confined to its verticle's context.
public abstract sealed class CipherStream permits EncryptingStream, DecryptingStream {
  /// The ciphertext of a full batch fills one pooled block.
  private static final int BATCH_CHUNKS = BlockBufferPool.BLOCK_BYTES / CipherLayout.CHUNK_BYTES;

  private static final int MAX_BATCHES_IN_FLIGHT = 4;
  private static final byte[] EMPTY = new byte[0];

  private final ArrayDeque<ChunkRange> remaining;
  private final Function<Buffer, Future<Void>> output;
  private final ArrayDeque<Future<Void>> inFlight = new ArrayDeque<>();
  private Future<Void> tail = Future.succeededFuture();
  private byte[] input = EMPTY;
  private int filledBytes;

  /// @param output takes ownership of a buffer and completes when it can accept the next one
  CipherStream(List<ChunkRange> chunks, Function<Buffer, Future<Void>> output) {
    remaining = new ArrayDeque<>(chunks);
    this.output = output;
  }

  /// Estimates the peak memory use of a stream of this length: the input and output of every batch
  /// in flight and of the one being filled.
  public static long memoryBytes(long lengthBytes) {
    long maxBytes = (MAX_BATCHES_IN_FLIGHT + 1L) * BlockBufferPool.BLOCK_BYTES;
    return 2 * Math.min(2 * lengthBytes, maxBytes);
  }

  /// Returns how many input bytes the next batch consumes.
  abstract int inputBytes(ChunkRange batch);

  /// Transforms the next batch. `input` is reused once the returned future has succeeded.
  abstract Future<Buffer> transform(ChunkRange batch, byte[] input);

  /// Copies the bytes. The caller must wait for the returned future before writing more.
  public final Future<Void> write(Buffer bytes) {
    for (int position = 0; position < bytes.length() && !tail.failed(); ) {
      if (remaining.isEmpty()) {
        return Future.failedFuture(wrongLength());
      }
      var batch = nextBatch();
      int batchBytes = inputBytes(batch);
      if (filledBytes == 0) {
        input = BlockBufferPool.acquireAtLeast(batchBytes);
      }
      int length = Math.min(bytes.length() - position, batchBytes - filledBytes);
      bytes.getBytes(position, position + length, input, filledBytes);
      position += length;
      filledBytes += length;
      if (filledBytes == batchBytes) {
        submit(batch);
      }
    }
    return whenWritable();
  }

  /// Completes when the output has accepted all complete batches.
  public final Future<Void> whenDrained() {
    return tail;
  }

  /// Completes when the output has accepted everything.
  public final Future<Void> finish() {
    if (!remaining.isEmpty() && inputBytes(nextBatch()) == 0) {
      submit(nextBatch());
    }
    return remaining.isEmpty() ? tail : tail.compose(_ -> Future.failedFuture(wrongLength()));
  }

  private ChunkRange nextBatch() {
    var next = remaining.getFirst();
    return new ChunkRange(
        next.part(), next.first(), Math.min(next.end(), next.first() + BATCH_CHUNKS));
  }

  private void submit(ChunkRange batch) {
    var current = remaining.removeFirst();
    if (batch.end() < current.end()) {
      remaining.addFirst(new ChunkRange(current.part(), batch.end(), current.end()));
    }
    var filled = input;
    input = EMPTY;
    filledBytes = 0;
    var transformed = transform(batch, filled).onSuccess(_ -> BlockBufferPool.release(filled));
    tail = tail.compose(_ -> transformed).compose(output);
    inFlight.add(tail);
  }

  private Future<Void> whenWritable() {
    while (!inFlight.isEmpty() && inFlight.getFirst().succeeded()) {
      inFlight.removeFirst();
    }
    return inFlight.size() < MAX_BATCHES_IN_FLIGHT && !tail.failed()
        ? Future.succeededFuture()
        : inFlight.getFirst().compose(_ -> whenWritable());
  }

  private static KintsugiException wrongLength() {
    return KintsugiException.of(
        FailureCode.INTERNAL_ERROR,
        "The input of a cipher stream does not have its planned length");
  }
}
