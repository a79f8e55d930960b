package io.kintsugi.storage.object.encryption;

import com.google.crypto.tink.subtle.StreamSegmentDecrypter;
import io.kintsugi.common.encryption.CipherLayout;
import io.kintsugi.common.encryption.CipherLayout.ChunkRange;
import io.kintsugi.common.encryption.CipherLayout.ReadPlan;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.storage.object.support.OrderedComputeQueue;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Decrypts a range of an object. Its input is the plan's header, if any, followed by its body. It
/// emits only authenticated plaintext, and fails with `CORRUPT` at the first invalid chunk.
final class DecryptingStream extends CipherStream {
  private final DataKey key;
  private final ReadPlan plan;
  private final OrderedComputeQueue queue;
  private @Nullable StreamSegmentDecrypter decrypter;

  DecryptingStream(
      RuntimeEnvironment env, DataKey key, ReadPlan plan, Function<Buffer, Future<Void>> output) {
    super(plan.chunks(), output);
    this.key = key;
    this.plan = plan;
    queue = new OrderedComputeQueue(env);
  }

  @Override
  int inputBytes(ChunkRange batch) {
    return (int) batch.storedBytes() + separateHeaderBytes(batch);
  }

  /// A read that starts in the middle of a part receives the header before its first batch.
  private int separateHeaderBytes(ChunkRange batch) {
    boolean startsRead = batch.storedOffset() == plan.chunks().getFirst().storedOffset();
    return startsRead && batch.first() > 0 ? CipherLayout.HEADER_BYTES : 0;
  }

  @Override
  Future<Buffer> transform(ChunkRange batch, byte[] input) {
    return queue.submit(inputBytes(batch), () -> trim(batch, decrypt(batch, input)));
  }

  private byte[] decrypt(ChunkRange batch, byte[] input) {
    var part = batch.part();
    var ciphertext = ByteBuffer.wrap(input);
    var plaintext = ByteBuffer.wrap(BlockBufferPool.acquireAtLeast((int) batch.sizeBytes()));
    long inputOffset = batch.storedOffset() - separateHeaderBytes(batch);
    try {
      if (decrypter == null || batch.first() == 0) {
        decrypter = key.newDecrypter(part.number(), ciphertext.slice(0, CipherLayout.HEADER_BYTES));
        ciphertext.position(CipherLayout.HEADER_BYTES);
      }
      for (int chunk = batch.first(); chunk < batch.end(); chunk++) {
        ciphertext.limit((int) (part.storedChunkOffset(chunk + 1) - inputOffset));
        decrypter.decryptSegment(ciphertext, chunk, chunk == part.chunkCount() - 1, plaintext);
      }
    } catch (GeneralSecurityException e) {
      throw KintsugiException.of(
              FailureCode.CORRUPT,
              "The encrypted data near offset %d was modified on an origin: authentication failed"
                  .formatted(batch.offset()))
          .withCause(e);
    }
    return plaintext.array();
  }

  /// Drops the parts of the first and last chunk that lie outside the requested range.
  private Buffer trim(ChunkRange batch, byte[] plaintext) {
    var range = plan.plaintext();
    long from = Math.max(range.offset() - batch.offset(), 0);
    long to = Math.min(range.offset() + range.lengthBytes() - batch.offset(), batch.sizeBytes());
    return BufferLease.narrow(
        BlockBufferPool.lease(plaintext, 0, plaintext.length), (int) from, (int) to);
  }
}
