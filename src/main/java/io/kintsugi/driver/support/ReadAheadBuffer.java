package io.kintsugi.driver.support;

import io.kintsugi.driver.DriverException;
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
public final class ReadAheadBuffer<Q> {
  /// The maximum number of prefetching readers per driver. Others request only what they read.
  public static final int RUNS = 16;

  /// Asynchronous reads of one remote file.
  public interface Server<Q> {
    Q ask(long position, int lengthBytes) throws DriverException;

    /// Returns the data of a read. Short reads can occur anywhere; empty means end of file.
    ByteBuffer answer(Q request) throws DriverException;

    /// Discards the response to a pending read.
    ///
    /// @return false if the remaining requests need not be discarded
    boolean drop(Q request);
  }

  /// The size and number of concurrent requests.
  public record Window(int pieceBytes, int pieces) {}

  private record Wish(long from, long to) {}

  private record Piece<Q>(Q request, long position, int lengthBytes) {}

  private final Server<Q> server;
  private final Window window;
  private final Semaphore runs;
  private final ReentrantLock lock = new ReentrantLock();
  private @Nullable Run run;
  private @Nullable Wish request;

  /// @param permits limits the prefetching readers across all files of a driver
  public ReadAheadBuffer(Server<Q> server, Window window, Semaphore runs) {
    this.server = server;
    this.window = window;
    this.runs = runs;
  }

  /// Hints that `[from, to)` will be read in order. Does not block; prefetching starts with the
  /// first read.
  public void expect(long from, long to) {
    if (!lock.tryLock()) {
      return;
    }
    try {
      boolean worth = to - from > window.pieceBytes();
      var old = run;
      if (old != null) {
        request = worth ? new Wish(from, to) : null;
      } else if (worth && runs.tryAcquire()) {
        run = new Run(from, to);
      }
    } finally {
      lock.unlock();
    }
  }

  /// Applies a hint that arrived while another stream was active.
  private @Nullable Run current() {
    var next = request;
    if (next != null) {
      request = null;
      drop();
      if (runs.tryAcquire()) {
        run = new Run(next.from(), next.to());
      }
    }
    return run;
  }

  /// Fills the buffer. A short read means end of file.
  public int read(ByteBuffer target, long position) throws DriverException {
    if (lock.tryLock()) {
      try {
        var expected = current();
        if (expected != null && expected.at == position) {
          return readOn(expected, target);
        }
      } finally {
        lock.unlock();
      }
    }
    var once = new Run(position, position + target.remaining());
    try {
      return once.read(target);
    } finally {
      once.drop();
    }
  }

  private int readOn(Run expected, ByteBuffer target) throws DriverException {
    boolean done = false;
    try {
      int length = expected.read(target);
      if (expected.at < expected.end) {
        expected.ask();
        done = true;
      }
      return length;
    } finally {
      if (!done) {
        drop();
      }
    }
  }

  /// Discards prefetched data and releases the permit.
  public void close() {
    lock.lock();
    try {
      drop();
    } finally {
      lock.unlock();
    }
  }

  private void drop() {
    var old = run;
    run = null;
    if (old != null) {
      runs.release();
      old.drop();
    }
  }

  /// A pipelined sequential read of one range.
  private final class Run {
    private final Deque<Piece<Q>> asked = new ArrayDeque<>();

    /// Data received but not yet returned.
    private ByteBuffer rest = ByteBuffer.allocate(0);

    private long at;

    private long next;

    private long end;

    Run(long from, long to) {
      at = from;
      next = from;
      end = to;
    }

    void ask() throws DriverException {
      while (next < end && asked.size() < window.pieces()) {
        int length = (int) Math.min(window.pieceBytes(), end - next);
        asked.add(new Piece<>(server.ask(next, length), next, length));
        next += length;
      }
    }

    int read(ByteBuffer target) throws DriverException {
      int start = target.position();
      while (target.hasRemaining() && at < end) {
        if (!rest.hasRemaining()) {
          ask();
          rest = answer();
          if (!rest.hasRemaining()) {
            end = at;
          }
        }
        int length = Math.min(rest.remaining(), target.remaining());
        target.put(rest.slice(rest.position(), length));
        rest.position(rest.position() + length);
        at += length;
      }
      return target.position() - start;
    }

    private ByteBuffer answer() throws DriverException {
      var piece = asked.remove();
      var bytes = answer(piece.request());
      int missing = piece.lengthBytes() - bytes.remaining();
      if (bytes.hasRemaining() && missing > 0) {
        long from = piece.position() + bytes.remaining();
        asked.addFirst(new Piece<>(server.ask(from, missing), from, missing));
      }
      return bytes;
    }

    private ByteBuffer answer(Q request) throws DriverException {
      try {
        return server.answer(request);
      } catch (DriverException e) {
        if (ConnectionPool.isBroken(e.fault())) {
          // The remaining requests will get no response either.
          asked.clear();
        }
        throw e;
      }
    }

    void drop() {
      while (!asked.isEmpty() && server.drop(asked.remove().request())) {}
      asked.clear();
    }
  }
}
