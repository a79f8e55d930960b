package io.kintsugi.driver.smb;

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
  private static final int BLOCK = 16;

  /// Size of the scratch buffer for discarded intermediate CBC output.
  private static final int SINK_BYTES = 16 << 10;

  /// The constant Rb used in subkey generation.
  private static final int POLYNOMIAL = 0x87;

  private static final int PADDING = 0x80;

  private final Cipher cipher;
  private final byte[] sink = new byte[SINK_BYTES];

  /// Holds back the latest block, because the final one is processed differently.
  private final byte[] last = new byte[BLOCK];

  private int lastBytes;
  private byte[] wholeKey = new byte[BLOCK];
  private byte[] partKey = new byte[BLOCK];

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
      var zeros = new byte[BLOCK];
      cipher.init(Cipher.ENCRYPT_MODE, new SecretKeySpec(key, "AES"), new IvParameterSpec(zeros));
      wholeKey = doubled(cipher.doFinal(zeros));
      partKey = doubled(wholeKey);
      lastBytes = 0;
    } catch (GeneralSecurityException e) {
      throw new SecurityException(e);
    }
  }

  private static byte[] doubled(byte[] value) {
    var result = new byte[BLOCK];
    int carry = 0;
    for (int i = BLOCK - 1; i >= 0; i--) {
      int shifted = (value[i] & 0xFF) << 1 | carry;
      result[i] = (byte) shifted;
      carry = shifted >> 8;
    }
    if (carry != 0) {
      result[BLOCK - 1] ^= (byte) POLYNOMIAL;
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
    int taken = Math.min(BLOCK - lastBytes, length);
    System.arraycopy(array, offset, last, lastBytes, taken);
    lastBytes += taken;
    int left = length - taken;
    if (left == 0) {
      return;
    }
    chain(last, 0, BLOCK);
    // Keep at least one byte for the final block.
    int whole = (left - 1) / BLOCK * BLOCK;
    chain(array, offset + taken, whole);
    lastBytes = left - whole;
    System.arraycopy(array, offset + taken + whole, last, 0, lastBytes);
  }

  private void chain(byte[] array, int offset, int length) {
    try {
      for (int at = 0; at < length; at += SINK_BYTES) {
        cipher.update(array, offset + at, Math.min(SINK_BYTES, length - at), sink, 0);
      }
    } catch (ShortBufferException e) {
      throw new IllegalStateException(e);
    }
  }

  @Override
  public byte[] doFinal() {
    var key = wholeKey;
    if (lastBytes < BLOCK) {
      key = partKey;
      last[lastBytes] = (byte) PADDING;
      Arrays.fill(last, lastBytes + 1, BLOCK, (byte) 0);
    }
    for (int i = 0; i < BLOCK; i++) {
      last[i] ^= key[i];
    }
    lastBytes = 0;
    try {
      // doFinal also resets the cipher.
      return cipher.doFinal(last);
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
