package io.kintsugi.storage.driver.support;

import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/// Reads a remote file with several chunk requests in flight. After a sequential-read hint it also
/// keeps prefetching between reads.
///
/// @param <Q> the handle of a pending read request
public final class ReadAheadBuffer<Q> implements StorageDriver.ReadHandle {
  /// The maximum number of prefetching readers per driver. Others request only what they read.
  public static final int MAX_STREAMS = 16;

  /// A shorter part of a read does not count as progress.
  private static final int MIN_RESPONSE_BYTES = 512;

  /// Asynchronous reads of one remote file.
  public interface AsyncSource<Q> extends StorageDriver.Handle {
    long sizeBytes() throws DriverException;

    Q sendRead(long position, int lengthBytes) throws DriverException;

    /// Returns the data of a read. Short reads can occur anywhere; empty means end of file.
    ByteBuffer awaitRead(Q request) throws DriverException;

    /// Discards the response to a pending read.
    ///
    /// @return false if the remaining requests need not be discarded
    boolean discard(Q request);
  }

  /// The size and number of concurrent requests.
  public record Window(int chunkBytes, int maxInFlight) {}

  private record RangeHint(long from, long to) {}

  private record PendingRead<Q>(Q request, long position, int lengthBytes) {}

  private final String name;
  private final AsyncSource<Q> source;
  private final Window window;
  private final Semaphore permits;
  private final ReentrantLock lock = new ReentrantLock();
  private @Nullable ReadStream stream;
  private @Nullable RangeHint pendingHint;

  /// @param permits limits the prefetching readers across all files of a driver
  public ReadAheadBuffer(String name, AsyncSource<Q> source, Window window, Semaphore permits) {
    this.name = name;
    this.source = source;
    this.window = window;
    this.permits = permits;
  }

  /// Hints that `[from, to)` will be read in order. Does not block; prefetching starts with the
  /// first read.
  @Override
  public void adviseSequentialRead(long from, long to) {
    if (!lock.tryLock()) {
      return;
    }
    try {
      boolean worthPrefetching = to - from > window.chunkBytes();
      var previous = stream;
      if (previous != null) {
        pendingHint = worthPrefetching ? new RangeHint(from, to) : null;
      } else if (worthPrefetching && permits.tryAcquire()) {
        stream = new ReadStream(from, to);
      }
    } finally {
      lock.unlock();
    }
  }

  /// Applies a hint that arrived while another stream was active.
  private @Nullable ReadStream currentStream() {
    var next = pendingHint;
    if (next != null) {
      pendingHint = null;
      cancel();
      if (permits.tryAcquire()) {
        stream = new ReadStream(next.from(), next.to());
      }
    }
    return stream;
  }

  /// Fills the buffer. A short read means end of file.
  @Override
  public int read(ByteBuffer target, long position) throws DriverException {
    if (lock.tryLock()) {
      try {
        var active = currentStream();
        if (active != null && active.readPosition == position) {
          return readAndPrefetch(active, target);
        }
      } finally {
        lock.unlock();
      }
    }
    var oneShot = new ReadStream(position, position + target.remaining());
    try {
      return oneShot.read(target);
    } finally {
      oneShot.cancel();
    }
  }

  private int readAndPrefetch(ReadStream active, ByteBuffer target) throws DriverException {
    boolean keepStream = false;
    try {
      int length = active.read(target);
      if (active.readPosition < active.end) {
        active.fillWindow();
        keepStream = true;
      }
      return length;
    } finally {
      if (!keepStream) {
        cancel();
      }
    }
  }

  @Override
  public long sizeBytes() throws DriverException {
    return source.sizeBytes();
  }

  /// Discards prefetched data, releases the permit and closes the file.
  @Override
  public void close() throws DriverException {
    lock.lock();
    try {
      cancel();
    } finally {
      lock.unlock();
    }
    source.close();
  }

  private void cancel() {
    var previous = stream;
    stream = null;
    if (previous != null) {
      permits.release();
      previous.cancel();
    }
  }

  /// A pipelined sequential read of one range.
  private final class ReadStream {
    private final Deque<PendingRead<Q>> inFlight = new ArrayDeque<>();

    /// Data received but not yet returned.
    private ByteBuffer buffered = ByteBuffer.allocate(0);

    private long readPosition;

    private long requestPosition;

    private long end;

    ReadStream(long from, long to) {
      readPosition = from;
      requestPosition = from;
      end = to;
    }

    void fillWindow() throws DriverException {
      while (requestPosition < end && inFlight.size() < window.maxInFlight()) {
        int length = (int) Math.min(window.chunkBytes(), end - requestPosition);
        inFlight.add(
            new PendingRead<>(source.sendRead(requestPosition, length), requestPosition, length));
        requestPosition += length;
      }
    }

    int read(ByteBuffer target) throws DriverException {
      int start = target.position();
      var budget = new OperationBudget(name);
      while (target.hasRemaining() && readPosition < end) {
        if (!buffered.hasRemaining()) {
          fillWindow();
          buffered = receiveNext();
          budget.recordResponse(buffered.remaining() >= MIN_RESPONSE_BYTES);
          if (!buffered.hasRemaining()) {
            end = readPosition;
          }
        }
        int length = Math.min(buffered.remaining(), target.remaining());
        target.put(buffered.slice(buffered.position(), length));
        buffered.position(buffered.position() + length);
        readPosition += length;
      }
      return target.position() - start;
    }

    private ByteBuffer receiveNext() throws DriverException {
      var pending = inFlight.remove();
      var bytes = receive(pending.request());
      int missing = pending.lengthBytes() - bytes.remaining();
      if (missing < 0) {
        throw DriverException.io(name, "the server returned more bytes than requested");
      }
      if (bytes.hasRemaining() && missing > 0) {
        long from = pending.position() + bytes.remaining();
        inFlight.addFirst(new PendingRead<>(source.sendRead(from, missing), from, missing));
      }
      return bytes;
    }

    private ByteBuffer receive(Q request) throws DriverException {
      try {
        return source.awaitRead(request);
      } catch (DriverException e) {
        if (ConnectionPool.isConnectionFailure(e.error())) {
          // The remaining requests will get no response either.
          inFlight.clear();
        }
        throw e;
      }
    }

    void cancel() {
      while (!inFlight.isEmpty() && source.discard(inFlight.remove().request())) {}
      inFlight.clear();
    }
  }
}
