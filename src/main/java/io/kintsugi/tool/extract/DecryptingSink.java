package io.kintsugi.tool.extract;

import com.google.crypto.tink.subtle.StreamSegmentDecrypter;
import io.kintsugi.common.encryption.CipherLayout;
import io.kintsugi.common.encryption.DataKey;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Decrypts all stored bytes of an object, and passes on each chunk once it is authenticated.
final class DecryptingSink implements SegmentDecoder.Sink {
  private final DataKey key;
  private final List<CipherLayout.Part> parts;
  private final SegmentDecoder.Sink output;
  private final ByteBuffer ciphertext = ByteBuffer.allocate(CipherLayout.CHUNK_BYTES);
  private final ByteBuffer plaintext = ByteBuffer.allocate(CipherLayout.CHUNK_BYTES);
  private @Nullable StreamSegmentDecrypter decrypter;
  private int partIndex;
  private int chunk;

  DecryptingSink(DataKey key, CipherLayout layout, SegmentDecoder.Sink output) {
    this.key = key;
    parts = layout.parts();
    this.output = output;
  }

  @Override
  public void write(byte[] bytes, int offset, int length) throws NotRestoredException {
    int done = 0;
    while (done < length) {
      var part = parts.get(partIndex);
      ciphertext.limit((int) (part.storedChunkOffset(chunk + 1) - part.storedChunkOffset(chunk)));
      int count = Math.min(ciphertext.remaining(), length - done);
      ciphertext.put(bytes, offset + done, count);
      done += count;
      if (!ciphertext.hasRemaining()) {
        decryptChunk(part);
      }
    }
  }

  private void decryptChunk(CipherLayout.Part part) throws NotRestoredException {
    boolean last = chunk == part.chunkCount() - 1;
    ciphertext.flip();
    try {
      if (decrypter == null || chunk == 0) {
        decrypter = key.newDecrypter(part.number(), ciphertext.slice(0, CipherLayout.HEADER_BYTES));
        ciphertext.position(CipherLayout.HEADER_BYTES);
      }
      decrypter.decryptSegment(ciphertext, chunk, last, plaintext.clear());
    } catch (GeneralSecurityException e) {
      throw new NotRestoredException(
          ExtractListener.Reason.DATA_MISSING,
          "the encrypted data near offset " + part.chunkOffset(chunk) + " was modified",
          e);
    }
    output.write(plaintext.array(), 0, plaintext.position());
    ciphertext.clear();
    chunk = last ? 0 : chunk + 1;
    partIndex += last ? 1 : 0;
  }
}
