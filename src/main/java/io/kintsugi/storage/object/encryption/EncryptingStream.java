package io.kintsugi.storage.object.encryption;

import com.google.crypto.tink.subtle.StreamSegmentEncrypter;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.encryption.CipherLayout;
import io.kintsugi.common.encryption.CipherLayout.ChunkRange;
import io.kintsugi.common.encryption.CipherLayout.Part;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.storage.object.support.OrderedComputeQueue;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.ArrayDeque;
import java.util.HexFormat;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Encrypts the body of one PUT or part. It regroups the bytes into batches of whole chunks,
/// encrypts them off the event loop and passes them on in order, with backpressure. Confined to its
/// verticle's context.
///
/// It also computes the ETag. With SSE-S3 that is the MD5 of the plaintext, as clients expect. With
/// SSE-C it must reveal nothing, so it is the MD5 of the ciphertext's header, whose salt is random.
public final class EncryptingStream {
  /// The ciphertext of a full batch fills one pooled block.
  private static final int BATCH_CHUNKS = BlockBufferPool.BLOCK_BYTES / CipherLayout.CHUNK_BYTES;

  private static final int MAX_BATCHES_IN_FLIGHT = 4;
  private static final byte[] EMPTY = new byte[0];

  private final Part part;
  private final Function<Buffer, Future<Void>> output;
  private final ArrayDeque<Future<Void>> inFlight = new ArrayDeque<>();
  private final DataKey key;
  private final OrderedComputeQueue cipherQueue;
  private final OrderedComputeQueue hashQueue;
  private final MessageDigest md5 = Digests.newDigest("MD5");
  private @Nullable StreamSegmentEncrypter encrypter;
  private Future<Void> tail = Future.succeededFuture();
  private byte[] input = EMPTY;
  private int filledBytes;
  private int nextChunk;

  /// @param partNumber 0 for an object from a single PUT
  /// @param output takes ownership of a buffer and completes when it can accept the next one
  public EncryptingStream(
      RuntimeEnvironment env,
      DataKey key,
      int partNumber,
      long sizeBytes,
      Function<Buffer, Future<Void>> output) {
    part = new Part(partNumber, 0, sizeBytes, 0);
    this.output = output;
    this.key = key;
    cipherQueue = new OrderedComputeQueue(env);
    hashQueue = new OrderedComputeQueue(env);
  }

  /// Estimates the peak memory use of a stream of this length: the input and output of every batch
  /// in flight and of the one being filled.
  public static long memoryBytes(long lengthBytes) {
    long maxBytes = (MAX_BATCHES_IN_FLIGHT + 1L) * BlockBufferPool.BLOCK_BYTES;
    return 2 * Math.min(2 * lengthBytes, maxBytes);
  }

  private boolean hashesPlaintext() {
    return key.mode() == EncryptionMode.SSE_S3;
  }

  /// Returns the ETag as 32 hex digits, once [#finish] has succeeded.
  public String etag() {
    return HexFormat.of().formatHex(md5.digest());
  }

  /// Copies the bytes. The caller must wait for the returned future before writing more.
  public Future<Void> write(Buffer bytes) {
    for (int position = 0; position < bytes.length() && !tail.failed(); ) {
      if (isComplete()) {
        return Future.failedFuture(wrongLength());
      }
      var batch = nextBatch();
      int batchBytes = (int) batch.sizeBytes();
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
  public Future<Void> whenDrained() {
    return tail;
  }

  /// Completes when the output has accepted everything.
  public Future<Void> finish() {
    if (!isComplete() && nextBatch().sizeBytes() == 0) {
      submit(nextBatch());
    }
    return isComplete() ? tail : tail.compose(_ -> Future.failedFuture(wrongLength()));
  }

  private boolean isComplete() {
    return nextChunk == part.chunkCount();
  }

  private ChunkRange nextBatch() {
    return new ChunkRange(part, nextChunk, Math.min(part.chunkCount(), nextChunk + BATCH_CHUNKS));
  }

  private void submit(ChunkRange batch) {
    nextChunk = batch.end();
    var filled = input;
    input = EMPTY;
    filledBytes = 0;
    var transformed = encryptAndHash(batch, filled).onSuccess(_ -> BlockBufferPool.release(filled));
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

  /// `batchInput` is reused once the returned future has succeeded.
  private Future<Buffer> encryptAndHash(ChunkRange batch, byte[] batchInput) {
    int lengthBytes = (int) batch.sizeBytes();
    var encrypted = cipherQueue.submit(lengthBytes, () -> encrypt(batch, batchInput));
    if (!hashesPlaintext()) {
      return encrypted;
    }
    return hashQueue
        .submit(
            lengthBytes,
            () -> {
              md5.update(batchInput, 0, lengthBytes);
              return null;
            })
        .compose(_ -> encrypted);
  }

  private Buffer encrypt(ChunkRange batch, byte[] batchInput) throws GeneralSecurityException {
    var ciphertext = ByteBuffer.wrap(BlockBufferPool.acquireAtLeast((int) batch.storedBytes()));
    if (encrypter == null) {
      encrypter = key.newEncrypter(part.number());
      ciphertext.put(encrypter.getHeader());
      if (!hashesPlaintext()) {
        md5.update(ciphertext.array(), 0, ciphertext.position());
      }
    }
    var plaintext = ByteBuffer.wrap(batchInput);
    for (int chunk = batch.first(); chunk < batch.end(); chunk++) {
      plaintext.limit((int) (part.chunkOffset(chunk + 1) - batch.offset()));
      encrypter.encryptSegment(plaintext, chunk == part.chunkCount() - 1, ciphertext);
    }
    return BlockBufferPool.lease(ciphertext.array(), 0, ciphertext.position());
  }
}
