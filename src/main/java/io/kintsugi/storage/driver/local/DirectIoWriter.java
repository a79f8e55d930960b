package io.kintsugi.storage.driver.local;

import static io.kintsugi.storage.driver.support.ErrnoMapper.runIo;
import static java.nio.file.StandardOpenOption.WRITE;

import io.kintsugi.core.stream.BorrowedBuffer;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;

/// Writes a large file with `O_DIRECT`, which saves allocating, clearing and writing back cache
/// pages. Data is collected in an aligned buffer and written in chunks.
///
/// The file is open twice. The buffered channel writes the unaligned end, and takes over if a
/// direct write fails: some file systems accept the flag but not the write, and a real error recurs
/// in the buffered write or in the flush. Direct I/O is not durable by itself, so [#flush] still
/// calls fsync.
final class DirectIoWriter implements StorageDriver.WriteHandle {
  /// Smaller files gain nothing from this class.
  static final int MIN_FILE_BYTES = 1 << 20;

  /// A hard disk loses a revolution whenever it waits for a chunk, so chunks fill the buffer.
  static final int CHUNK_BYTES = HugePages.BYTES;

  /// A shorter last chunk goes through the page cache, together with the unaligned end.
  static final int MIN_CHUNK_BYTES = 128 << 10;

  private final LocalFile.SequentialWriter buffered;
  private final FileChannel direct;
  private final Runnable releaseChunk;
  private final ByteBuffer chunk;
  private final long sizeBytes;
  private long chunkOffset;
  private long bufferedEnd;
  private volatile boolean directFailed;
  private boolean closed;

  /// Takes ownership of all arguments. `direct` must be registered like the buffered channel.
  DirectIoWriter(
      LocalFile.SequentialWriter buffered,
      FileChannel direct,
      BorrowedBuffer page,
      long sizeBytes) {
    this.buffered = buffered;
    this.direct = direct;
    releaseChunk = page.release();
    chunk = page.bytes().clear().slice(0, CHUNK_BYTES);
    this.sizeBytes = sizeBytes;
    beginChunk();
  }

  /// Returns `buffered` itself if direct I/O is not supported or no buffer is available.
  static StorageDriver.WriteHandle open(
      LocalFile.SequentialWriter buffered, Path path, long sizeBytes) throws DriverException {
    var option = DirectIoReader.DIRECT;
    var page = option == null ? null : HugePages.POOL.tryLease();
    if (page == null) {
      return buffered;
    }
    // Mapping a new huge page can wait for the kernel, which tryBuffer must not.
    page.bytes().clear().put(0, (byte) 0);
    try {
      var direct = buffered.files().add(buffered.name(), FileChannel.open(path, WRITE, option));
      return new DirectIoWriter(buffered, direct, page, sizeBytes);
    } catch (IOException _) {
      page.release().run();
      return buffered;
    }
  }

  @Override
  public synchronized void write(ByteBuffer bytes) throws DriverException {
    requireOpen();
    while (bytes.hasRemaining()) {
      int length = Math.min(bytes.remaining(), chunk.remaining());
      chunk.put(bytes.slice(bytes.position(), length));
      bytes.position(bytes.position() + length);
      if (!chunk.hasRemaining()) {
        runIo(buffered.name(), this::writeFullChunk);
        chunkOffset += chunk.limit();
        beginChunk();
      }
    }
  }

  @Override
  public synchronized boolean tryBuffer(ByteBuffer bytes) {
    if (closed || directFailed || bytes.remaining() >= chunk.remaining()) {
      return false;
    }
    chunk.put(bytes);
    return true;
  }

  private void beginChunk() {
    chunk.clear();
    long alignedBytes = (sizeBytes - chunkOffset) & -DirectIoReader.ALIGNMENT;
    if (alignedBytes >= MIN_CHUNK_BYTES && alignedBytes < CHUNK_BYTES) {
      chunk.limit((int) alignedBytes);
    }
  }

  private void writeFullChunk() throws IOException {
    if (!directFailed) {
      try {
        writeChunk(direct, chunk.limit());
        return;
      } catch (IOException _) {
        directFailed = true;
      }
    }
    writeChunk(buffered.channel(), chunk.limit());
  }

  private void writeChunk(FileChannel channel, int lengthBytes) throws IOException {
    var bytes = chunk.slice(0, lengthBytes);
    while (bytes.hasRemaining()) {
      channel.write(bytes, chunkOffset + bytes.position());
    }
  }

  /// Direct writes leave nothing to write back.
  @Override
  public void flushAhead() throws DriverException {
    if (directFailed) {
      buffered.flushAhead();
    }
  }

  @Override
  public synchronized void writeOut(boolean wait) throws DriverException {
    requireOpen();
    if (bufferedEnd < chunkOffset + chunk.position()) {
      runIo(buffered.name(), () -> writeChunk(buffered.channel(), chunk.position()));
      bufferedEnd = chunkOffset + chunk.position();
    }
  }

  @Override
  public synchronized void flush() throws DriverException {
    writeOut(false);
    buffered.flush();
  }

  private void requireOpen() throws DriverException {
    if (closed) {
      throw new DriverException(new DriverError.Disconnected(buffered.name(), "closed"));
    }
  }

  /// Waits for a write in progress, because the buffer must not be reused before it ends.
  @Override
  public synchronized void close() throws DriverException {
    if (closed) {
      return;
    }
    closed = true;
    releaseChunk.run();
    try (buffered) {
      buffered.files().close(buffered.name(), direct);
    }
  }
}
