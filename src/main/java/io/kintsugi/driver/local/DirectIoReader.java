package io.kintsugi.driver.local;

import static java.nio.file.StandardOpenOption.READ;

import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.support.ErrnoMapper;
import io.kintsugi.driver.support.OpenFileRegistry;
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
    implements StorageDriver.Reading {
  /// Alignment of offsets, lengths and addresses. Valid for any block size that divides it.
  static final int ALIGNMENT = 1 << 12;

  /// Null if this JDK lacks the optional module that defines the option.
  private static final @Nullable OpenOption PAST_CACHE = find();

  /// Returns null if direct I/O is not supported.
  static @Nullable DirectIoReader open(String name, Path path, OpenFileRegistry files)
      throws IOException, DriverException {
    if (PAST_CACHE == null) {
      return null;
    }
    try {
      return new DirectIoReader(
          name, files.add(name, FileChannel.open(path, READ, PAST_CACHE)), files);
    } catch (NoSuchFileException e) {
      throw e;
    } catch (IOException e) {
      // The caller falls back to a buffered open, which reports any real error.
      return null;
    }
  }

  private static @Nullable OpenOption find() {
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
    return ErrnoMapper.attempt(name, channel::size);
  }

  @Override
  public boolean favoursLargePieces() {
    return true;
  }

  @Override
  public int read(ByteBuffer target, long position) throws DriverException {
    return (int) read(List.of(target), position);
  }

  @Override
  public long read(List<ByteBuffer> targets, long position) throws DriverException {
    long wanted = targets.stream().mapToLong(ByteBuffer::remaining).sum();
    return ErrnoMapper.attempt(
        name,
        () -> {
          var filling = new ArrayDeque<>(targets);
          var buffer = HugePagePool.take();
          try {
            long read = 0;
            while (read < wanted) {
              var some = readSome(buffer, wanted - read, position + read);
              if (!some.hasRemaining()) {
                break;
              }
              read += some.remaining();
              spread(some, filling);
            }
            return read;
          } finally {
            HugePagePool.giveBack(buffer);
          }
        });
  }

  @Override
  public StorageDriver.@Nullable Lent lend(long position, int lengthBytes) throws DriverException {
    var page = position % ALIGNMENT + lengthBytes <= HugePages.BYTES ? HugePagePool.lend() : null;
    if (page == null) {
      return null;
    }
    StorageDriver.Lent lent = null;
    try {
      var bytes = ErrnoMapper.attempt(name, () -> readSome(page.bytes(), lengthBytes, position));
      // A read can also stop short at a bad sector. The fallback read then reports the error.
      if (bytes.remaining() == lengthBytes || position + bytes.remaining() >= sizeBytes()) {
        lent = new StorageDriver.Lent(bytes, page.giveBack());
      }
      return lent;
    } finally {
      if (lent == null) {
        page.giveBack().run();
      }
    }
  }

  /// Performs one read. Returns an empty buffer at the end of the file.
  private ByteBuffer readSome(ByteBuffer buffer, long wanted, long position) throws IOException {
    int skip = (int) (position % ALIGNMENT);
    long whole = Math.ceilDiv(skip + wanted, ALIGNMENT) * ALIGNMENT;
    buffer.clear().limit((int) Math.min(buffer.capacity(), whole));
    int read = channel.read(buffer, position - skip);
    return buffer.position(0).slice(skip, (int) Math.clamp(read - (long) skip, 0, wanted));
  }

  private static void spread(ByteBuffer some, ArrayDeque<ByteBuffer> filling) {
    while (some.hasRemaining()) {
      var target = filling.element();
      int length = Math.min(some.remaining(), target.remaining());
      target.put(some.slice(some.position(), length));
      some.position(some.position() + length);
      if (!target.hasRemaining()) {
        filling.remove();
      }
    }
  }

  @Override
  public void close() throws DriverException {
    files.close(name, channel);
  }
}
