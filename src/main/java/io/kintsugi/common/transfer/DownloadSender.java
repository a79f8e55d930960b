package io.kintsugi.common.transfer;

import io.kintsugi.common.transfer.TransferMemoryLimiter.Permit;
import io.kintsugi.common.transfer.TransferMemoryLimiter.Use;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSink;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Sends a range of an object or file to a stream, and holds memory only while data is moving.
///
/// The range is read in *runs*, each with its own reader and memory permit. Normally one run covers
/// everything. If the limiter takes the permit back, the sender drops what it has not sent, and is
/// then no more than an offset. When the receiver grants credit again, it reads on with a run of
/// one block. Each further run is as long as all since the interruption, so a fast client soon has
/// its read-ahead back, and a slow one wastes little.
public final class DownloadSender {
  /// A run up to this length waits for memory. A longer one is read only if memory is free.
  private static final int MAX_BRIEF_RUN_BYTES = 1 << 20;

  /// Less than the timeout of the request, so that the client learns the cause.
  private static final Duration MAX_FIRST_WAIT = Duration.ofSeconds(20);

  /// A response that has started cannot be retried, so it waits as long as its stream may stall.
  private static final Duration MAX_LATER_WAIT = Duration.ofMinutes(10);

  private final ContentSource source;
  private final TransferMemoryLimiter limiter;
  private final @Nullable String caller;
  private final ByteRange.Slice range;
  private final long endOffset;
  private final Promise<Void> opened = Promise.promise();

  /// Verified data from `sentOffset` to `readOffset`, after `sentBytesOfFirst` of the first buffer.
  private final ArrayDeque<Buffer> unsent = new ArrayDeque<>();

  private int sentBytesOfFirst;
  private long sentOffset;
  private long readOffset;
  private long runEndOffset;

  /// The bytes sent since the last interruption. A new download is presumed to be fast.
  private long streakBytes;

  private @Nullable ByteStreamSink sink;
  private @Nullable ContentReader reader;
  private @Nullable Permit permit;
  private Runnable cancelWait = () -> {};
  private boolean closed;

  /// @param caller whose turn the download takes when it has to wait for memory
  public DownloadSender(
      ContentSource source,
      ByteRange.Slice range,
      TransferMemoryLimiter limiter,
      @Nullable String caller) {
    this.source = source;
    this.range = range;
    this.limiter = limiter;
    this.caller = caller;
    sentOffset = range.offset();
    readOffset = sentOffset;
    endOffset = sentOffset + range.lengthBytes();
    streakBytes = range.lengthBytes();
  }

  /// Completes when the first data has been verified. The caller must then call [#sendTo] at once.
  public Future<Void> open() {
    startRun();
    return opened.future();
  }

  public void sendTo(ByteStreamSink destination) {
    sink = destination;
    destination.done().onComplete(_ -> close());
    send(destination);
  }

  private void startRun() {
    long longRunBytes = runBytes(streakBytes);
    var readAhead =
        streakBytes > MAX_BRIEF_RUN_BYTES && longRunBytes > MAX_BRIEF_RUN_BYTES
            ? limiter.tryAcquire(Use.READ_AHEAD, source.memoryBytes(longRunBytes))
            : null;
    if (readAhead != null) {
      openRun(readAhead, longRunBytes);
      return;
    }
    long briefRunBytes = runBytes(Math.min(streakBytes, MAX_BRIEF_RUN_BYTES));
    // The short end of a block costs as much as the whole one.
    long minBytes = Math.min(range.lengthBytes(), StripeLayout.PAYLOAD_BYTES);
    var acquisition =
        limiter.acquire(
            Use.BRIEF,
            source.memoryBytes(Math.max(briefRunBytes, minBytes)),
            // A new download can wait only briefly, so it does not queue behind those that resume.
            sink == null ? caller : "resumed " + caller,
            sink == null ? MAX_FIRST_WAIT : MAX_LATER_WAIT);
    cancelWait = acquisition.cancel();
    acquisition
        .permit()
        .onSuccess(granted -> openRun(granted, briefRunBytes))
        .onFailure(this::fail);
  }

  /// Rounds the length of the next run up to the end of a block.
  private long runBytes(long wantedBytes) {
    long remainingBytes = endOffset - readOffset;
    if (wantedBytes >= remainingBytes) {
      return remainingBytes;
    }
    long lastOffset = readOffset + Math.max(0, wantedBytes - 1);
    return Math.min(remainingBytes, source.blockEnd(lastOffset) - readOffset);
  }

  private void openRun(Permit granted, long lengthBytes) {
    permit = granted;
    runEndOffset = readOffset + lengthBytes;
    try {
      reader = source.open(readOffset, lengthBytes);
      read(reader);
    } catch (RuntimeException e) {
      fail(e);
    }
  }

  private void read(ContentReader current) {
    current.next().onSuccess(buffers -> onRead(current, buffers)).onFailure(this::fail);
  }

  private void onRead(ContentReader current, List<Buffer> buffers) {
    if (closed) {
      buffers.forEach(BufferLease::release);
      return;
    }
    for (var buffer : buffers) {
      unsent.add(buffer);
      readOffset += buffer.length();
    }
    if (buffers.isEmpty()) {
      if (readOffset != runEndOffset) {
        fail(KintsugiException.of(FailureCode.INTERNAL_ERROR, "The read has the wrong length"));
        return;
      }
      onRunRead();
    } else if (readOffset == runEndOffset) {
      // A reader may have more to verify after its last byte.
      read(current);
      return;
    }
    if (sink == null) {
      opened.complete();
    } else {
      send(sink);
    }
  }

  /// The last reader stays open until the stream ends. Closing it now could cancel shard streams
  /// whose end is already on its way, which is expensive for a small object.
  private void onRunRead() {
    if (readOffset < endOffset) {
      closeReader();
    }
    if (permit != null) {
      // A buffer may be a view of a whole block.
      long unsentBytes = 0;
      for (var buffer : unsent) {
        unsentBytes += Math.max(buffer.length(), StripeLayout.BLOCK_BYTES);
      }
      permit.shrinkTo(unsentBytes);
    }
  }

  private void send(ByteStreamSink destination) {
    while (!closed && !unsent.isEmpty() && destination.creditBytes() > 0) {
      destination.write(takeFrame(destination.creditBytes()));
    }
    if (closed) {
      return;
    }
    if (unsent.isEmpty() && readOffset == runEndOffset) {
      releasePermit();
    }
    if (sentOffset == endOffset) {
      destination.end();
    } else if (destination.writeQueueFull()) {
      awaitCredit(destination);
    } else if (permit == null || reader == null) {
      startRun();
    } else if (permit.isTurnOver()) {
      dropRun();
      releasePermit();
      startRun();
    } else {
      read(reader);
    }
  }

  /// Joins as much as the credit allows, so that the receiver needs one write for it.
  private Buffer takeFrame(long maxBytes) {
    long frameEndOffset = sentOffset + maxBytes;
    var buffers = new ArrayList<Buffer>();
    while (!unsent.isEmpty() && sentOffset < frameEndOffset) {
      buffers.add(takeUnsent(frameEndOffset - sentOffset));
    }
    return BufferLease.join(buffers);
  }

  private Buffer takeUnsent(long maxBytes) {
    var first = unsent.getFirst();
    int from = sentBytesOfFirst;
    int to = (int) Math.min(first.length(), from + maxBytes);
    sentOffset += to - from;
    streakBytes += to - from;
    sentBytesOfFirst = to == first.length() ? 0 : to;
    if (to - from == first.length()) {
      return unsent.remove();
    }
    var part = BufferLease.retainRange(first, from, to);
    if (to == first.length()) {
      BufferLease.release(unsent.remove());
    }
    return part;
  }

  private void awaitCredit(ByteStreamSink destination) {
    if (permit != null) {
      permit.markIdle(() -> {
        permit = null;
        dropRun();
      });
    }
    destination.drainHandler(_ -> {
      if (permit != null) {
        permit.markBusy();
      }
      send(destination);
    });
  }

  private void dropRun() {
    closeReader();
    unsent.forEach(BufferLease::release);
    unsent.clear();
    sentBytesOfFirst = 0;
    readOffset = sentOffset;
    runEndOffset = sentOffset;
    streakBytes = 0;
  }

  private void closeReader() {
    if (reader != null) {
      reader.close();
      reader = null;
    }
  }

  private void releasePermit() {
    var released = permit;
    permit = null;
    if (released != null) {
      released.release();
    }
  }

  private void fail(Throwable cause) {
    if (closed) {
      return;
    }
    close();
    if (sink == null) {
      opened.tryFail(cause);
    } else {
      sink.abort(KintsugiException.from(cause));
    }
  }

  private void close() {
    closed = true;
    cancelWait.run();
    dropRun();
    releasePermit();
  }
}
