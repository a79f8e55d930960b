package io.kintsugi.storage.object.encryption;

import com.google.crypto.tink.subtle.StreamSegmentDecrypter;
import io.kintsugi.common.encryption.CipherLayout;
import io.kintsugi.common.encryption.CipherLayout.ChunkRange;
import io.kintsugi.common.encryption.CipherLayout.ReadPlan;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.BorrowedBuffer;
import io.kintsugi.core.stream.BufferLease;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Decrypts a range of an object. Its input is the plan's header, if any, followed by its body. It
/// emits only authenticated plaintext, and fails with `CORRUPT` at the first invalid chunk. Calls
/// may come from any thread, but must not overlap.
///
/// Implementation note: the JDK's cipher works on arrays, so each chunk passes through two that
/// stay in the processor's cache. The plaintext is collected off the heap in blocks of the usual
/// length, which a download's window does not split and a socket takes without a copy.
final class DecryptingStream {
  private final DataKey key;
  private final ArrayDeque<ChunkRange> remaining;
  private final long endOffset;
  private final byte[] ciphertext;
  private final byte[] plaintext;
  private @Nullable StreamSegmentDecrypter decrypter;
  private @Nullable BorrowedBuffer output;
  private int filledBytes;

  /// The position in the object's plaintext of the next byte to emit.
  private long offset;

  DecryptingStream(DataKey key, ReadPlan plan) {
    this.key = key;
    remaining = new ArrayDeque<>(plan.chunks());
    offset = plan.plaintext().offset();
    endOffset = offset + plan.plaintext().lengthBytes();
    long storedBytes = plan.chunks().stream().mapToLong(ChunkRange::storedBytes).sum();
    int chunkBytes = (int) Math.min(CipherLayout.CHUNK_BYTES, storedBytes);
    ciphertext = new byte[CipherLayout.HEADER_BYTES + chunkBytes];
    plaintext = new byte[chunkBytes];
  }

  /// Estimates the peak memory use for a range of this length: two chunks, and the plaintext of a
  /// stripe. Each block of ciphertext is released as soon as it is decrypted.
  static long memoryBytes(long lengthBytes) {
    return 2L * CipherLayout.CHUNK_BYTES + Math.min(2 * lengthBytes, 8L * StripeLayout.BLOCK_BYTES);
  }

  /// Takes over the next buffers of the input, and returns the blocks that they complete.
  List<Buffer> update(List<Buffer> input) {
    var blocks = new ArrayList<Buffer>();
    try {
      for (var bytes : input) {
        consume(bytes, blocks);
        BufferLease.release(bytes);
      }
      return blocks;
    } catch (KintsugiException e) {
      input.forEach(BufferLease::release);
      blocks.forEach(BufferLease::release);
      close();
      throw e;
    }
  }

  /// Throws unless all planned chunks have been authenticated.
  void finish() {
    if (!remaining.isEmpty()) {
      throw wrongLength();
    }
  }

  void close() {
    if (output != null) {
      output.release().run();
      output = null;
    }
  }

  private void consume(Buffer bytes, List<Buffer> blocks) {
    for (int position = 0; position < bytes.length(); ) {
      var rest = remaining.peekFirst();
      if (rest == null) {
        throw wrongLength();
      }
      var chunk = new ChunkRange(rest.part(), rest.first(), rest.first() + 1);
      // A read that starts in the middle of a part receives the header before its first chunk.
      int headerBytes = decrypter == null && chunk.first() > 0 ? CipherLayout.HEADER_BYTES : 0;
      int inputBytes = headerBytes + (int) chunk.storedBytes();
      int length = Math.min(bytes.length() - position, inputBytes - filledBytes);
      bytes.getBytes(position, position + length, ciphertext, filledBytes);
      position += length;
      filledBytes += length;
      if (filledBytes == inputBytes) {
        decrypt(chunk);
        emit(chunk, blocks);
        filledBytes = 0;
        remaining.removeFirst();
        if (chunk.end() < rest.end()) {
          remaining.addFirst(new ChunkRange(rest.part(), chunk.end(), rest.end()));
        }
      }
    }
  }

  private void decrypt(ChunkRange chunk) {
    var part = chunk.part();
    var input = ByteBuffer.wrap(ciphertext, 0, filledBytes);
    try {
      if (decrypter == null || chunk.first() == 0) {
        decrypter = key.newDecrypter(part.number(), input.slice(0, CipherLayout.HEADER_BYTES));
        input.position(CipherLayout.HEADER_BYTES);
      }
      boolean last = chunk.end() == part.chunkCount();
      decrypter.decryptSegment(input, chunk.first(), last, ByteBuffer.wrap(plaintext));
    } catch (GeneralSecurityException e) {
      throw KintsugiException.of(
              FailureCode.CORRUPT,
              "The encrypted data near offset %d was modified on an origin: authentication failed"
                  .formatted(chunk.offset()))
          .withCause(e);
    }
  }

  /// Appends the part of a decrypted chunk that lies in the requested range to the output.
  private void emit(ChunkRange chunk, List<Buffer> blocks) {
    long end = Math.min(endOffset, chunk.offset() + chunk.sizeBytes());
    while (offset < end) {
      if (output == null) {
        int blockBytes = (int) Math.min(StripeLayout.PAYLOAD_BYTES, endOffset - offset);
        output = BlockBufferPool.borrowForOutput(blockBytes);
      }
      var block = output.bytes();
      int length = (int) Math.min(end - offset, block.remaining());
      block.put(plaintext, (int) (offset - chunk.offset()), length);
      offset += length;
      if (!block.hasRemaining()) {
        block.flip();
        blocks.add(output.toBuffer());
        output = null;
      }
    }
  }

  private static KintsugiException wrongLength() {
    return KintsugiException.of(
        FailureCode.INTERNAL_ERROR, "The ciphertext does not have its planned length");
  }
}
