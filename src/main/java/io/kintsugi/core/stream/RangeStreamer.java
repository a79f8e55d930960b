package io.kintsugi.core.stream;

import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.List;

/// Streams a byte range of an open file to a sink with backpressure. At most one read is in flight,
/// and none while the receiver's queue is full. Confined to the sink's context.
public abstract class RangeStreamer {
  private final ByteStreamSink sink;
  private long offset;
  private long remainingBytes;
  private boolean reading;
  private boolean ended;

  protected RangeStreamer(ByteStreamSink sink, long offset, long lengthBytes) {
    this.sink = sink;
    this.offset = offset;
    remainingBytes = lengthBytes;
  }

  /// Reads from 1 to `remainingBytes` bytes, or fails. An empty range causes one call with 0.
  protected abstract Future<List<Buffer>> read(long offset, long remainingBytes);

  /// Returns the failure with which to abort the stream. Not called after cancellation.
  protected abstract Future<KintsugiException> onReadFailed(Throwable cause);

  /// Called once, and never during a read, which would then fail although the file is intact.
  protected abstract void close();

  protected final boolean isEnded() {
    return ended;
  }

  public final void stream() {
    sink.done().onComplete(_ -> end());
    readNext();
  }

  private void readNext() {
    if (ended) {
      return;
    }
    if (remainingBytes > 0 && sink.writeQueueFull()) {
      sink.drainHandler(_ -> readNext());
      return;
    }
    reading = true;
    read(offset, remainingBytes)
        .onComplete(result -> {
          reading = false;
          if (ended) {
            if (result.succeeded()) {
              result.result().forEach(BufferLease::release);
            }
            close();
          } else if (result.succeeded()) {
            send(result.result());
          } else {
            onReadFailed(result.cause()).onSuccess(sink::abort);
          }
        });
  }

  private void send(List<Buffer> buffers) {
    for (var buffer : buffers) {
      if (ended) {
        return;
      }
      offset += buffer.length();
      remainingBytes -= buffer.length();
      sink.write(buffer).onFailure(_ -> end());
    }
    if (remainingBytes > 0) {
      readNext();
    } else if (!ended) {
      sink.end();
    }
  }

  private void end() {
    if (!ended) {
      ended = true;
      if (!reading) {
        close();
      }
    }
  }
}
