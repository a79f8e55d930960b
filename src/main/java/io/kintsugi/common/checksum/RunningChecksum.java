package io.kintsugi.common.checksum;

import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.core.Pure;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;
import java.util.zip.Checksum;

/// A common interface for incrementally computed CRCs and message digests.
@Pure
public sealed interface RunningChecksum {
  void update(byte[] bytes, int from, int length);

  /// Returns the big-endian checksum. Call it only once.
  byte[] value();

  record Digest(MessageDigest digest) implements RunningChecksum {
    @Override
    public void update(byte[] bytes, int from, int length) {
      digest.update(bytes, from, length);
    }

    @Override
    public byte[] value() {
      return digest.digest();
    }
  }

  record Crc(Checksum crc, int widthBytes) implements RunningChecksum {
    @Override
    public void update(byte[] bytes, int from, int length) {
      crc.update(bytes, from, length);
    }

    @Override
    public byte[] value() {
      return toBytes(crc.getValue(), widthBytes);
    }

    static byte[] toBytes(long value, int widthBytes) {
      var bytes = ByteBuffer.allocate(Long.BYTES).putLong(value).array();
      return Arrays.copyOfRange(bytes, Long.BYTES - widthBytes, Long.BYTES);
    }
  }

  static RunningChecksum of(ChecksumAlgorithm algorithm) {
    return switch (algorithm) {
      case CRC32 -> new Crc(new CRC32(), algorithm.widthBytes());
      case CRC32C -> new Crc(new CRC32C(), algorithm.widthBytes());
      case CRC64NVME -> new Crc(new Crc64Nvme(), algorithm.widthBytes());
      case MD5 -> new Digest(Digests.newDigest("MD5"));
      case SHA1 -> new Digest(Digests.newDigest("SHA-1"));
      case SHA256 -> new Digest(Digests.newDigest("SHA-256"));
      case SHA512 -> new Digest(Digests.newDigest("SHA-512"));
    };
  }
}
