package io.kintsugi.s3.protocol;

import io.kintsugi.common.Digests;
import io.kintsugi.core.Pure;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;
import java.util.zip.Checksum;
import org.jspecify.annotations.Nullable;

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
      var bytes = ByteBuffer.allocate(Long.BYTES).putLong(crc.getValue()).array();
      return Arrays.copyOfRange(bytes, Long.BYTES - widthBytes, Long.BYTES);
    }
  }

  /// The algorithms of the `x-amz-checksum-<name>` headers.
  enum Algorithm {
    CRC32("crc32", 4),
    CRC32C("crc32c", 4),
    CRC64NVME("crc64nvme", 8),
    SHA1("sha1", 20),
    SHA256("sha256", 32);

    private final String headerSuffix;
    private final int widthBytes;

    Algorithm(String headerSuffix, int widthBytes) {
      this.headerSuffix = headerSuffix;
      this.widthBytes = widthBytes;
    }

    public String header() {
      return "x-amz-checksum-" + headerSuffix;
    }

    /// Returns null if the header does not name a supported checksum.
    public static @Nullable Algorithm fromHeader(String header) {
      for (var algorithm : values()) {
        if (algorithm.header().equalsIgnoreCase(header)) {
          return algorithm;
        }
      }
      return null;
    }

    public int widthBytes() {
      return widthBytes;
    }

    public RunningChecksum newChecksum() {
      return switch (this) {
        case CRC32 -> new Crc(new CRC32(), widthBytes);
        case CRC32C -> new Crc(new CRC32C(), widthBytes);
        case CRC64NVME -> new Crc(new Crc64Nvme(), widthBytes);
        case SHA1 -> new Digest(Digests.newDigest("SHA-1"));
        case SHA256 -> new Digest(Digests.newDigest("SHA-256"));
      };
    }
  }
}
