package io.kintsugi.s3.form;

import io.kintsugi.common.spool.SpoolFile;
import io.vertx.core.Handler;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.streams.ReadStream;
import org.jspecify.annotations.Nullable;

/// Reads a [SpoolFile] as a request body. The stream is initially paused.
final class SpooledFileStream implements ReadStream<Buffer> {
  private final SpoolFile spool;
  private final int blockBytes;
  private @Nullable Handler<Buffer> dataHandler;
  private @Nullable Handler<Void> endHandler;
  private @Nullable Handler<Throwable> exceptionHandler;
  private long demand;

  /// Remains set after the end and after a failure.
  private boolean reading;

  SpooledFileStream(SpoolFile spool, int blockBytes) {
    this.spool = spool;
    this.blockBytes = blockBytes;
  }

  private void readNext() {
    if (reading || demand == 0) {
      return;
    }
    reading = true;
    demand--;
    spool.take(blockBytes).onSuccess(this::emit).onFailure(this::fail);
  }

  private void emit(Buffer block) {
    if (block.length() == 0) {
      if (endHandler != null) {
        endHandler.handle(null);
      }
      return;
    }
    if (dataHandler != null) {
      dataHandler.handle(block);
    }
    reading = false;
    readNext();
  }

  private void fail(Throwable cause) {
    if (exceptionHandler != null) {
      exceptionHandler.handle(cause);
    }
  }

  @Override
  public ReadStream<Buffer> fetch(long amount) {
    demand = Math.min(demand, Long.MAX_VALUE - amount) + amount;
    readNext();
    return this;
  }

  @Override
  public ReadStream<Buffer> resume() {
    return fetch(Long.MAX_VALUE);
  }

  @Override
  public ReadStream<Buffer> pause() {
    demand = 0;
    return this;
  }

  @Override
  public ReadStream<Buffer> handler(@Nullable Handler<Buffer> handler) {
    dataHandler = handler;
    return this;
  }

  @Override
  public ReadStream<Buffer> endHandler(@Nullable Handler<Void> handler) {
    endHandler = handler;
    return this;
  }

  @Override
  public ReadStream<Buffer> exceptionHandler(@Nullable Handler<Throwable> handler) {
    exceptionHandler = handler;
    return this;
  }
}
