package io.kintsugi.storage.cache;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.zip.CRC32C;

/// The file format of a cache entry: a header with the version id and size, then 64 KiB blocks,
/// each preceded by a CRC32C of its index and data. Files are never flushed, because a torn write
/// only fails verification and is discarded.
final class CacheFile implements AutoCloseable {
  static final int BLOCK_BYTES = 1 << 16;

  private static final byte[] MAGIC = "KGCOPY1\n".getBytes(StandardCharsets.US_ASCII);
  private static final int ID_BYTES = 32;
  private static final int HEADER_BYTES = 64;
  private static final int HEADER_CHECKSUM_OFFSET = MAGIC.length + Long.BYTES + ID_BYTES;

  /// The file is corrupt or belongs to another version.
  static final class CorruptEntryException extends IOException {
    private static final long serialVersionUID = 1;

    CorruptEntryException(String message) {
      super(message);
    }
  }

  private final FileChannel channel;
  private final long sizeBytes;

  private CacheFile(FileChannel channel, long sizeBytes) {
    this.channel = channel;
    this.sizeBytes = sizeBytes;
  }

  /// Returns the file size for an object of the given size.
  static long fileBytes(long sizeBytes) {
    return HEADER_BYTES + sizeBytes + Math.ceilDiv(sizeBytes, BLOCK_BYTES) * Integer.BYTES;
  }

  static CacheFile create(Path path, String versionId, long sizeBytes) throws IOException {
    var channel = FileChannel.open(path, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
    var file = new CacheFile(channel, sizeBytes);
    try {
      file.writeAll(encodeHeader(versionId, sizeBytes), 0);
      return file;
    } catch (IOException e) {
      channel.close();
      throw e;
    }
  }

  /// Opens a file and verifies its header and size.
  static CacheFile open(Path path, String versionId) throws IOException {
    var channel = FileChannel.open(path, StandardOpenOption.READ);
    try {
      var storedHeader = ByteBuffer.allocate(HEADER_BYTES);
      readAll(channel, storedHeader, 0);
      long sizeBytes = storedHeader.getLong(MAGIC.length);
      if (sizeBytes < 0
          || !storedHeader.equals(encodeHeader(versionId, sizeBytes))
          || channel.size() != fileBytes(sizeBytes)) {
        throw new CorruptEntryException("header or file size does not match version " + versionId);
      }
      return new CacheFile(channel, sizeBytes);
    } catch (IOException e) {
      channel.close();
      throw e;
    }
  }

  private static ByteBuffer encodeHeader(String versionId, long sizeBytes) {
    var header = ByteBuffer.allocate(HEADER_BYTES);
    header.put(MAGIC).putLong(sizeBytes).put(versionId.getBytes(StandardCharsets.US_ASCII));
    var checksum = new CRC32C();
    checksum.update(header.array(), 0, HEADER_CHECKSUM_OFFSET);
    header.putInt((int) checksum.getValue());
    return header.clear();
  }

  long sizeBytes() {
    return sizeBytes;
  }

  int blockBytes(long blockIndex) {
    return (int) Math.min(BLOCK_BYTES, sizeBytes - blockIndex * BLOCK_BYTES);
  }

  void write(long blockIndex, ByteBuffer bytes) throws IOException {
    if (bytes.remaining() != blockBytes(blockIndex)) {
      throw new IOException(
          "block " + blockIndex + " has the wrong length: " + bytes.remaining() + " bytes");
    }
    var block = ByteBuffer.allocate(Integer.BYTES + bytes.remaining());
    block.putInt(checksum(blockIndex, bytes.duplicate())).put(bytes).flip();
    writeAll(block, position(blockIndex));
  }

  /// Reads and verifies a block.
  ByteBuffer read(long blockIndex) throws IOException {
    var block = ByteBuffer.allocate(Integer.BYTES + blockBytes(blockIndex));
    readAll(channel, block, position(blockIndex));
    int checksum = block.getInt();
    if (checksum != checksum(blockIndex, block.duplicate())) {
      throw new CorruptEntryException("checksum mismatch in block " + blockIndex);
    }
    return block;
  }

  private static long position(long blockIndex) {
    return HEADER_BYTES + blockIndex * (Integer.BYTES + BLOCK_BYTES);
  }

  private static int checksum(long blockIndex, ByteBuffer bytes) {
    var checksum = new CRC32C();
    checksum.update(ByteBuffer.allocate(Long.BYTES).putLong(blockIndex).flip());
    checksum.update(bytes);
    return (int) checksum.getValue();
  }

  private void writeAll(ByteBuffer bytes, long position) throws IOException {
    long offset = position;
    while (bytes.hasRemaining()) {
      offset += channel.write(bytes, offset);
    }
  }

  /// Fills the buffer and flips it.
  private static void readAll(FileChannel channel, ByteBuffer buffer, long position)
      throws IOException {
    long offset = position;
    while (buffer.hasRemaining()) {
      int read = channel.read(buffer, offset);
      if (read < 0) {
        throw new EOFException("unexpected end of file");
      }
      offset += read;
    }
    buffer.flip();
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
