package io.kintsugi.core.format;

import static io.kintsugi.core.format.LibcryptoGmac.check;
import static java.lang.foreign.MemorySegment.NULL;

import io.kintsugi.core.format.LibcryptoGmac.Evp;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/// XTS-AES-256 (IEEE 1619, NIST SP 800-38E) from OpenSSL's libcrypto. The tweak is the number of a
/// sector of 4,096 bytes, as in Linux's fscrypt.
final class LibcryptoXts {
  static final int SECTOR_BYTES = 4096;

  private LibcryptoXts() {}

  /// Transforms whole blocks, possibly in place.
  ///
  /// @param key 64 bytes
  /// @param position where `input` starts in the file; a multiple of the block size
  static void crypt(
      byte[] key, boolean encrypt, MemorySegment input, MemorySegment output, long position) {
    var context = NULL;
    try {
      context = (MemorySegment) Evp.NEW.invokeExact();
      check(context.address() == 0 ? 0 : 1);
      var cipher = (MemorySegment) Evp.AES_256_XTS.invokeExact();
      init(context, cipher, MemorySegment.ofArray(key), NULL, encrypt ? 1 : 0);
      var tweak = ByteBuffer.allocate(FileCipher.BLOCK_BYTES).order(ByteOrder.LITTLE_ENDIAN);
      var tweakSegment = MemorySegment.ofBuffer(tweak);
      var written = MemorySegment.ofArray(new int[1]);
      for (long done = 0; done < input.byteSize(); ) {
        int skipped = (int) ((position + done) % SECTOR_BYTES);
        int length = (int) Math.min(SECTOR_BYTES - skipped, input.byteSize() - done);
        tweak.putLong(0, (position + done) / SECTOR_BYTES);
        init(context, NULL, NULL, tweakSegment, -1);
        var from = input.asSlice(done, length);
        var to = output.asSlice(done, length);
        if (skipped == 0) {
          update(context, from, to, written);
        } else {
          // The library starts at the sector's first block, but blocks do not affect each other.
          var sector = MemorySegment.ofArray(new byte[skipped + length]);
          sector.asSlice(skipped).copyFrom(from);
          update(context, sector, sector, written);
          to.copyFrom(sector.asSlice(skipped));
        }
        done += length;
      }
    } catch (Throwable e) {
      throw LibcryptoGmac.failure(e);
    } finally {
      LibcryptoGmac.free(context);
    }
  }

  /// @param direction 1 to encrypt, 0 to decrypt, -1 to leave it
  private static void init(
      MemorySegment context,
      MemorySegment cipher,
      MemorySegment key,
      MemorySegment tweak,
      int direction)
      throws Throwable {
    check((int) Evp.CIPHER_INIT.invokeExact(context, cipher, NULL, key, tweak, direction));
  }

  private static void update(
      MemorySegment context, MemorySegment from, MemorySegment to, MemorySegment written)
      throws Throwable {
    check((int) Evp.CIPHER_UPDATE.invokeExact(context, to, written, from, (int) from.byteSize()));
  }
}
