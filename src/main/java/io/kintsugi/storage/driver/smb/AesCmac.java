package io.kintsugi.storage.driver.smb;

import com.hierynomus.security.Mac;
import com.hierynomus.security.SecurityException;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import javax.crypto.Cipher;
import javax.crypto.ShortBufferException;
import javax.crypto.spec.IvParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/// AES-CMAC (RFC 4493) for SMB 3 message signing, built on the JDK's hardware-accelerated AES. The
/// pure-Java implementation that SMBJ uses is several times slower than a disk.
final class AesCmac implements Mac {
  private static final int BLOCK_BYTES = 16;

  /// Size of the scratch buffer for discarded intermediate CBC output.
  private static final int SINK_BYTES = 16 << 10;

  /// The constant Rb used in subkey generation.
  private static final int POLYNOMIAL = 0x87;

  private static final int PADDING = 0x80;

  private final Cipher cipher;
  private final byte[] sink = new byte[SINK_BYTES];

  /// Holds back the latest block, because the final one is processed differently.
  private final byte[] lastBlock = new byte[BLOCK_BYTES];

  private int lastBytes;
  private byte[] fullBlockKey = new byte[BLOCK_BYTES];
  private byte[] paddedBlockKey = new byte[BLOCK_BYTES];

  AesCmac() throws SecurityException {
    try {
      cipher = Cipher.getInstance("AES/CBC/NoPadding");
    } catch (GeneralSecurityException e) {
      throw new SecurityException(e);
    }
  }

  @Override
  public void init(byte[] key) throws SecurityException {
    try {
      var zeros = new byte[BLOCK_BYTES];
      cipher.init(Cipher.ENCRYPT_MODE, new SecretKeySpec(key, "AES"), new IvParameterSpec(zeros));
      fullBlockKey = nextSubkey(cipher.doFinal(zeros));
      paddedBlockKey = nextSubkey(fullBlockKey);
      lastBytes = 0;
    } catch (GeneralSecurityException e) {
      throw new SecurityException(e);
    }
  }

  private static byte[] nextSubkey(byte[] value) {
    var result = new byte[BLOCK_BYTES];
    int carry = 0;
    for (int i = BLOCK_BYTES - 1; i >= 0; i--) {
      int shifted = (value[i] & 0xFF) << 1 | carry;
      result[i] = (byte) shifted;
      carry = shifted >> 8;
    }
    if (carry != 0) {
      result[BLOCK_BYTES - 1] ^= (byte) POLYNOMIAL;
    }
    return result;
  }

  @Override
  public void update(byte b) {
    update(new byte[] {b}, 0, 1);
  }

  @Override
  public void update(byte[] array) {
    update(array, 0, array.length);
  }

  @Override
  public void update(byte[] array, int offset, int length) {
    int copied = Math.min(BLOCK_BYTES - lastBytes, length);
    System.arraycopy(array, offset, lastBlock, lastBytes, copied);
    lastBytes += copied;
    int remaining = length - copied;
    if (remaining == 0) {
      return;
    }
    chain(lastBlock, 0, BLOCK_BYTES);
    // Keep at least one byte for the final block.
    int alignedBytes = (remaining - 1) / BLOCK_BYTES * BLOCK_BYTES;
    chain(array, offset + copied, alignedBytes);
    lastBytes = remaining - alignedBytes;
    System.arraycopy(array, offset + copied + alignedBytes, lastBlock, 0, lastBytes);
  }

  private void chain(byte[] array, int offset, int length) {
    try {
      for (int pos = 0; pos < length; pos += SINK_BYTES) {
        cipher.update(array, offset + pos, Math.min(SINK_BYTES, length - pos), sink, 0);
      }
    } catch (ShortBufferException e) {
      throw new IllegalStateException(e);
    }
  }

  @Override
  public byte[] doFinal() {
    var key = fullBlockKey;
    if (lastBytes < BLOCK_BYTES) {
      key = paddedBlockKey;
      lastBlock[lastBytes] = (byte) PADDING;
      Arrays.fill(lastBlock, lastBytes + 1, BLOCK_BYTES, (byte) 0);
    }
    for (int i = 0; i < BLOCK_BYTES; i++) {
      lastBlock[i] ^= key[i];
    }
    lastBytes = 0;
    try {
      // doFinal also resets the cipher.
      return cipher.doFinal(lastBlock);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  @Override
  public void reset() {
    try {
      cipher.doFinal();
      lastBytes = 0;
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }
}
