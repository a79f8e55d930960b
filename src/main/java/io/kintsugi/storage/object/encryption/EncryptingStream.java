package io.kintsugi.storage.object.encryption;

import com.google.crypto.tink.subtle.StreamSegmentEncrypter;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.encryption.CipherLayout.ChunkRange;
import io.kintsugi.common.encryption.CipherLayout.Part;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.storage.object.support.OrderedComputeQueue;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Encrypts the body of one PUT or part.
///
/// With SSE-S3 it also computes the MD5 of the plaintext, which clients expect as the ETag. The
/// ETag of an SSE-C object is the MD5 of its ciphertext, which reveals nothing.
public final class EncryptingStream extends CipherStream {
  private final DataKey key;
  private final OrderedComputeQueue cipherQueue;
  private final OrderedComputeQueue hashQueue;
  private final MessageDigest md5 = Digests.newDigest("MD5");
  private @Nullable StreamSegmentEncrypter encrypter;

  /// @param partNumber 0 for an object from a single PUT
  public EncryptingStream(
      RuntimeEnvironment env,
      DataKey key,
      int partNumber,
      long sizeBytes,
      Function<Buffer, Future<Void>> output) {
    var part = new Part(partNumber, 0, sizeBytes, 0);
    super(List.of(new ChunkRange(part, 0, part.chunkCount())), output);
    this.key = key;
    cipherQueue = new OrderedComputeQueue(env);
    hashQueue = new OrderedComputeQueue(env);
  }

  public boolean hashesPlaintext() {
    return key.mode() == EncryptionMode.SSE_S3;
  }

  /// Returns the hex MD5 of the plaintext, once [#finish] has succeeded.
  public String plaintextMd5() {
    return HexFormat.of().formatHex(md5.digest());
  }

  @Override
  int inputBytes(ChunkRange batch) {
    return (int) batch.sizeBytes();
  }

  @Override
  Future<Buffer> transform(ChunkRange batch, byte[] input) {
    int lengthBytes = inputBytes(batch);
    var encrypted = cipherQueue.submit(lengthBytes, () -> encrypt(batch, input));
    if (!hashesPlaintext()) {
      return encrypted;
    }
    return hashQueue
        .submit(
            lengthBytes,
            () -> {
              md5.update(input, 0, lengthBytes);
              return null;
            })
        .compose(_ -> encrypted);
  }

  private Buffer encrypt(ChunkRange batch, byte[] input) throws GeneralSecurityException {
    var part = batch.part();
    var ciphertext = ByteBuffer.wrap(BlockBufferPool.acquireAtLeast((int) batch.storedBytes()));
    if (encrypter == null) {
      encrypter = key.newEncrypter(part.number());
      ciphertext.put(encrypter.getHeader());
    }
    var plaintext = ByteBuffer.wrap(input);
    for (int chunk = batch.first(); chunk < batch.end(); chunk++) {
      plaintext.limit((int) (part.chunkOffset(chunk + 1) - batch.offset()));
      encrypter.encryptSegment(plaintext, chunk == part.chunkCount() - 1, ciphertext);
    }
    return BlockBufferPool.lease(ciphertext.array(), 0, ciphertext.position());
  }
}
