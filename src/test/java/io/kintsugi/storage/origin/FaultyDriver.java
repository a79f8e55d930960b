package io.kintsugi.storage.origin;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.local.LocalDriver;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/// A local driver with injectable errors, delays and hangs, and counters for its calls.
final class FaultyDriver extends ForwardingDriver {
  volatile @Nullable DriverError onWrite;
  volatile @Nullable DriverError onRead;

  /// Unlike `onRead`, this spares listings and the marker, and therefore probes.
  volatile @Nullable DriverError onDataRead;

  volatile @Nullable DriverError onDirectoryFlush;
  volatile @Nullable CountDownLatch hangOnRead;
  volatile boolean readOnly;
  volatile long freeBytes = -1;
  volatile boolean appends = true;
  volatile @Nullable CountDownLatch hangOnFlush;

  /// Errors for the next pack flushes, one each.
  final Queue<DriverError> onFlush = new ConcurrentLinkedQueue<>();

  final AtomicInteger directoryFlushes = new AtomicInteger();
  volatile @Nullable CountDownLatch hangOnDirectoryFlush;

  /// Errors for the next directory flushes, one each.
  final Queue<DriverError> onDirectoryFlushes = new ConcurrentLinkedQueue<>();

  /// Errors for the next file flushes, one each.
  final Queue<DriverError> onFileFlush = new ConcurrentLinkedQueue<>();

  final AtomicInteger writtenFileBytes = new AtomicInteger();
  final AtomicInteger blockingWrites = new AtomicInteger();
  volatile boolean buffers;
  final AtomicInteger fileFlushes = new AtomicInteger();

  volatile @Nullable Runnable afterFileFlush;

  volatile Runnable afterPackFlush = () -> {};

  /// Blocks marker reads and free space queries, and therefore probes.
  volatile @Nullable CountDownLatch hangOnSmall;

  volatile long readDelayMillis;

  volatile long flushDelayMillis;

  /// Errors for the next listings, one each.
  final Queue<DriverError> onList = new ConcurrentLinkedQueue<>();

  final AtomicInteger lists = new AtomicInteger();

  /// Listing errors by directory.
  final Map<String, DriverError> onDirectory = new ConcurrentHashMap<>();

  final Set<String> namesWithoutAttributes = ConcurrentHashMap.newKeySet();

  private final AtomicInteger hanging = new AtomicInteger();

  private final AtomicInteger disconnects = new AtomicInteger();

  /// Reads that cover this offset fail in every file; -1 disables it.
  volatile long badSectorOffset = -1;

  /// The number of small files to create before one is cut off halfway; -1 disables it.
  final AtomicInteger smallFilesUntilTorn = new AtomicInteger(-1);

  final AtomicInteger flushes = new AtomicInteger();

  final AtomicInteger created = new AtomicInteger();
  final AtomicInteger closed = new AtomicInteger();
  final AtomicInteger opened = new AtomicInteger();
  final AtomicInteger reads = new AtomicInteger();

  final AtomicInteger closedReads = new AtomicInteger();

  final AtomicInteger closedDuringRead = new AtomicInteger();

  /// Positions on the disk by file name; 0 for all others.
  final Map<String, Long> deviceOffsets = new ConcurrentHashMap<>();

  FaultyDriver(Path root) {
    super(new LocalDriver(root));
  }

  private static void throwIfSet(@Nullable DriverError error) throws DriverException {
    if (error != null) {
      throw new DriverException(error);
    }
  }

  /// Invalidates all open read handles, like a server restart.
  void disconnect() {
    disconnects.incrementAndGet();
  }

  void awaitHanging() {
    awaitThat(() -> hanging.get() > 0);
  }

  void awaitClosedReads(int count) {
    awaitThat(() -> closedReads.get() >= count);
  }

  private static void awaitThat(Callable<Boolean> condition) {
    Awaitility.await().pollDelay(Duration.ZERO).pollInterval(Duration.ofMillis(1)).until(condition);
  }

  private void await(@Nullable CountDownLatch latch) {
    if (latch != null) {
      hanging.incrementAndGet();
      try {
        latch.await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      } finally {
        hanging.decrementAndGet();
      }
    }
  }

  @Override
  public List<String> list(String directory) throws DriverException {
    lists.incrementAndGet();
    throwIfSet(onRead);
    throwIfSet(onList.poll());
    throwIfSet(onDirectory.get(directory));
    return super.list(directory);
  }

  @Override
  public Page list(String directory, String after, int limit) throws DriverException {
    throwIfSet(onDirectory.get(directory));
    var page = super.list(directory, after, limit);
    return new Page(page.entries().stream().map(this::maskAttributes).toList(), page.next());
  }

  @Override
  public Map<String, FilePosition> locate(String directory, List<String> fileNames)
      throws DriverException {
    var positions = new HashMap<>(super.locate(directory, fileNames));
    positions.replaceAll(
        (name, real) -> new FilePosition(deviceOffsets.getOrDefault(name, 0L), real.sizeBytes()));
    return positions;
  }

  private Entry maskAttributes(Entry entry) {
    return namesWithoutAttributes.contains(entry.name())
        ? new Entry(entry.name(), Kind.UNREADABLE, 0, Instant.EPOCH, null)
        : entry;
  }

  @Override
  public WriteHandle createNew(String name, long sizeBytes) throws DriverException {
    var file = super.createNew(name, sizeBytes);
    return new WriteHandle() {
      @Override
      public void write(ByteBuffer bytes) throws DriverException {
        throwIfSet(onWrite);
        int length = bytes.remaining();
        file.write(bytes);
        writtenFileBytes.addAndGet(length);
        blockingWrites.incrementAndGet();
      }

      @Override
      public boolean tryBuffer(ByteBuffer bytes) {
        return buffers && file.tryBuffer(bytes);
      }

      @Override
      public void flushAhead() throws DriverException {
        flush();
      }

      @Override
      public void flush() throws DriverException {
        fileFlushes.incrementAndGet();
        delay(flushDelayMillis);
        throwIfSet(onWrite);
        throwIfSet(onFileFlush.poll());
        file.flush();
        var after = afterFileFlush;
        if (after != null) {
          after.run();
        }
      }

      @Override
      public void close() throws DriverException {
        file.close();
      }
    };
  }

  @Override
  public boolean canAppend() {
    return appends;
  }

  @Override
  public AppendHandle createAppending(String name) throws DriverException {
    throwIfSet(onWrite);
    var file = super.createAppending(name);
    created.incrementAndGet();
    return new AppendHandle() {
      @Override
      public void write(ByteBuffer bytes, long position) throws DriverException {
        throwIfSet(onWrite);
        file.write(bytes, position);
      }

      @Override
      public void flush() throws DriverException {
        await(hangOnFlush);
        flushes.incrementAndGet();
        throwIfSet(onWrite);
        throwIfSet(onFlush.poll());
        file.flush();
        afterPackFlush.run();
      }

      @Override
      public void close() throws DriverException {
        closed.incrementAndGet();
        file.close();
      }
    };
  }

  @Override
  public ReadHandle openRead(String name) throws DriverException {
    return open(name, () -> super.openRead(name));
  }

  @Override
  public ReadHandle openUncached(String name) throws DriverException {
    return open(name, () -> super.openUncached(name));
  }

  private static void delay(long millis) {
    long until = System.nanoTime() + millis * 1_000_000;
    while (System.nanoTime() - until < 0) {
      Thread.onSpinWait();
    }
  }

  private interface Opener {
    ReadHandle call() throws DriverException;
  }

  private ReadHandle open(String name, Opener opener) throws DriverException {
    throwIfSet(onRead);
    opened.incrementAndGet();
    var file = opener.call();
    var activeReads = new AtomicInteger();
    int openedAt = disconnects.get();
    return new ReadHandle() {
      @Override
      public long sizeBytes() throws DriverException {
        return file.sizeBytes();
      }

      @Override
      public int read(ByteBuffer target, long position) throws DriverException {
        reads.incrementAndGet();
        activeReads.incrementAndGet();
        try {
          await(hangOnRead);
          delay(readDelayMillis);
          throwIfSet(onDataRead);
          throwIfSet(onRead);
          throwIfSet(
              disconnects.get() == openedAt ? null : new DriverError.Disconnected(name, "closed"));
          if (badSectorOffset >= position && badSectorOffset < position + target.remaining()) {
            throwIfSet(new DriverError.Io(name, "Input/output error"));
          }
          return file.read(target, position);
        } finally {
          activeReads.decrementAndGet();
        }
      }

      @Override
      public void close() throws DriverException {
        if (activeReads.get() > 0) {
          closedDuringRead.incrementAndGet();
        }
        file.close();
        closedReads.incrementAndGet();
      }
    };
  }

  @Override
  public void flushDirectory(String directory) throws DriverException {
    directoryFlushes.incrementAndGet();
    await(hangOnDirectoryFlush);
    throwIfSet(onDirectoryFlushes.poll());
    throwIfSet(onDirectoryFlush);
    super.flushDirectory(directory);
  }

  @Override
  public byte[] readSmall(String name, int maxBytes) throws DriverException {
    await(hangOnSmall);
    throwIfSet(onRead);
    return super.readSmall(name, maxBytes);
  }

  @Override
  public void createSmall(String name, byte[] content) throws DriverException {
    throwIfSet(onWrite);
    if (smallFilesUntilTorn.getAndUpdate(count -> Math.max(-1, count - 1)) == 0) {
      super.createSmall(name, Arrays.copyOf(content, content.length / 2));
      throw new DriverException(new DriverError.AlreadyExists(name));
    }
    super.createSmall(name, content);
  }

  @Override
  public void remove(String name) throws DriverException {
    throwIfSet(onWrite);
    super.remove(name);
  }

  @Override
  public Space space() throws DriverException {
    await(hangOnSmall);
    var space = super.space();
    return freeBytes < 0 ? space : new Space(space.totalBytes(), freeBytes, space.freeInodes());
  }

  @Override
  public boolean isWritable(String directory) throws DriverException {
    return !readOnly && super.isWritable(directory);
  }
}
