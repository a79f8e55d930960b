package io.kintsugi.tool.cli.command.bucket;

import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.UUID;

/// Reads the version ids from the file `xl.meta`, which MinIO keeps for each object.
///
/// In format 1.3, a magic number is followed by a MessagePack byte string. That holds two format
/// numbers, the number of versions, and for each version a header and a body as byte strings.
final class MinioObjectMetadata {
  static final String FILE_NAME = "xl.meta";

  /// `XL2 `, then 1 and 3 in little-endian order.
  private static final long MAGIC = 0x584c3220_0100_0300L;

  private static final int BIN32 = 0xc6;
  private static final int PREFIX_BYTES = 13;
  private static final int MAX_BYTES = 64 << 20;
  private static final UUID NULL_VERSION = new UUID(0, 0);

  private MinioObjectMetadata() {}

  /// Returns the modification time in nanoseconds by version id, the oldest first. It is empty if
  /// the file is damaged or has another format.
  static SequencedMap<String, Long> readVersions(Path file) throws IOException {
    var versions = new LinkedHashMap<String, Long>();
    try (var input = Files.newInputStream(file)) {
      var prefix = ByteBuffer.wrap(input.readNBytes(PREFIX_BYTES));
      require(prefix.getLong() == MAGIC && Byte.toUnsignedInt(prefix.get()) == BIN32);
      int length = prefix.getInt();
      require(length <= MAX_BYTES);

      var index = ByteBuffer.wrap(input.readNBytes(length));
      readNumber(index);
      readNumber(index);
      for (long remaining = readNumber(index); remaining > 0; remaining--) {
        var header = readBytes(index);
        readBytes(index);
        // The header is a short array that starts with the id and the time.
        require((header.get() & 0xf0) == 0x90);
        var bytes = readBytes(header);
        var id = new UUID(bytes.getLong(), bytes.getLong());
        versions.putFirst(id.equals(NULL_VERSION) ? "null" : id.toString(), readNumber(header));
      }
    } catch (BufferUnderflowException | IllegalArgumentException _) {
      versions.clear();
    }
    return versions;
  }

  private static long readNumber(ByteBuffer input) {
    int type = Byte.toUnsignedInt(input.get());
    if (type < 0x80) {
      return type;
    }
    // These are the unsigned, then the signed integers of 1, 2, 4 and 8 bytes.
    require(type >= 0xcc && type <= 0xd3);
    return readUnsigned(input, 1 << (type & 3));
  }

  private static ByteBuffer readBytes(ByteBuffer input) {
    int type = Byte.toUnsignedInt(input.get());
    require(type >= 0xc4 && type <= BIN32);
    long length = readUnsigned(input, 1 << (type & 3));
    require(length <= input.remaining());
    var bytes = input.slice(input.position(), (int) length);
    input.position(input.position() + (int) length);
    return bytes;
  }

  private static long readUnsigned(ByteBuffer input, int lengthBytes) {
    long value = 0;
    for (int i = 0; i < lengthBytes; i++) {
      value = (value << 8) | Byte.toUnsignedInt(input.get());
    }
    return value;
  }

  private static void require(boolean condition) {
    if (!condition) {
      throw new IllegalArgumentException("Not in format 1.3");
    }
  }
}
