package io.kintsugi.storage.driver.local;

import static java.nio.file.StandardOpenOption.READ;

import io.kintsugi.core.stream.BorrowedBuffer;
import io.kintsugi.core.stream.OffHeapPool;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.ErrnoMapper;
import io.kintsugi.storage.driver.support.OpenFileRegistry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reads a file with `O_DIRECT`, so that checks see what is on disk and do not evict other data
/// from the page cache.
record DirectIoReader(String name, FileChannel channel, OpenFileRegistry files)
    implements StorageDriver.ReadHandle {
  /// Alignment of offsets, lengths and addresses. Valid for any block size that divides it.
  static final int ALIGNMENT = OffHeapPool.ALIGNMENT;

  /// Null if this JDK lacks the optional module that defines the option.
  static final @Nullable OpenOption DIRECT = findDirectOption();

  /// Returns null if direct I/O is not supported.
  static @Nullable DirectIoReader open(String name, Path path, OpenFileRegistry files)
      throws IOException, DriverException {
    if (DIRECT == null) {
      return null;
    }
    try {
      return new DirectIoReader(name, files.add(name, FileChannel.open(path, READ, DIRECT)), files);
    } catch (NoSuchFileException e) {
      throw e;
    } catch (IOException e) {
      // The caller falls back to a buffered open, which reports any real error.
      return null;
    }
  }

  private static @Nullable OpenOption findDirectOption() {
    try {
      for (var option : Class.forName("com.sun.nio.file.ExtendedOpenOption").getEnumConstants()) {
        if (option.toString().equals("DIRECT")) {
          return (OpenOption) option;
        }
      }
      return null;
    } catch (ClassNotFoundException e) {
      return null;
    }
  }

  @Override
  public long sizeBytes() throws DriverException {
    return ErrnoMapper.callIo(name, channel::size);
  }

  @Override
  public boolean prefersLargeReads() {
    return true;
  }

  @Override
  public int read(ByteBuffer target, long position) throws DriverException {
    return (int) read(List.of(target), position);
  }

  @Override
  public long read(List<ByteBuffer> targets, long position) throws DriverException {
    long requestedBytes = targets.stream().mapToLong(ByteBuffer::remaining).sum();
    return ErrnoMapper.callIo(
        name,
        () -> {
          var pending = new ArrayDeque<>(targets);
          var page = HugePages.POOL.tryLease();
          var buffer = page == null ? OffHeapPool.BLOCKS.acquire() : page.bytes();
          try {
            long read = 0;
            while (read < requestedBytes) {
              var chunk = readAligned(buffer, requestedBytes - read, position + read);
              if (!chunk.hasRemaining()) {
                break;
              }
              read += chunk.remaining();
              scatter(chunk, pending);
            }
            return read;
          } finally {
            if (page == null) {
              OffHeapPool.BLOCKS.release(buffer);
            } else {
              page.release().run();
            }
          }
        });
  }

  @Override
  public @Nullable BorrowedBuffer readPooled(long position, int lengthBytes)
      throws DriverException {
    var page =
        position % ALIGNMENT + lengthBytes <= HugePages.BYTES ? HugePages.POOL.tryLease() : null;
    if (page == null) {
      return null;
    }
    BorrowedBuffer lease = null;
    try {
      var bytes = ErrnoMapper.callIo(name, () -> readAligned(page.bytes(), lengthBytes, position));
      // A read can also stop short at a bad sector. The fallback read then reports the error.
      if (bytes.remaining() == lengthBytes || position + bytes.remaining() >= sizeBytes()) {
        lease = new BorrowedBuffer(bytes, page.release());
      }
      return lease;
    } finally {
      if (lease == null) {
        page.release().run();
      }
    }
  }

  /// Performs one read. Returns an empty buffer at the end of the file.
  private ByteBuffer readAligned(ByteBuffer buffer, long requestedBytes, long position)
      throws IOException {
    int skip = (int) (position % ALIGNMENT);
    long alignedBytes = Math.ceilDiv(skip + requestedBytes, ALIGNMENT) * ALIGNMENT;
    buffer.clear().limit((int) Math.min(buffer.capacity(), alignedBytes));
    int read = channel.read(buffer, position - skip);
    return buffer.position(0).slice(skip, (int) Math.clamp(read - (long) skip, 0, requestedBytes));
  }

  private static void scatter(ByteBuffer chunk, ArrayDeque<ByteBuffer> pending) {
    while (chunk.hasRemaining()) {
      var target = pending.element();
      int length = Math.min(chunk.remaining(), target.remaining());
      target.put(chunk.slice(chunk.position(), length));
      chunk.position(chunk.position() + length);
      if (!target.hasRemaining()) {
        pending.remove();
      }
    }
  }

  @Override
  public void close() throws DriverException {
    files.close(name, channel);
  }
}
