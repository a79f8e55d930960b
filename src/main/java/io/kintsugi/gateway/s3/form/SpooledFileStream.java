package io.kintsugi.gateway.s3.form;

import io.kintsugi.common.spool.SpoolFile;
import io.kintsugi.gateway.web.OnDemandBody;
import io.vertx.core.Handler;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.streams.ReadStream;
import org.jspecify.annotations.Nullable;

/// Reads a [SpoolFile] as a request body.
final class SpooledFileStream extends OnDemandBody {
  private final SpoolFile spool;
  private final int blockBytes;
  private @Nullable Handler<Throwable> exceptionHandler;

  /// Remains set after the end and after a failure.
  private boolean reading;

  SpooledFileStream(SpoolFile spool, int blockBytes) {
    this.spool = spool;
    this.blockBytes = blockBytes;
  }

  @Override
  protected void onDemandChanged() {
    if (!reading && hasDemand()) {
      reading = true;
      spool.take(blockBytes).onSuccess(this::onRead).onFailure(this::fail);
    }
  }

  private void onRead(Buffer block) {
    if (block.length() == 0) {
      emitEnd();
      return;
    }
    emit(block);
    reading = false;
    onDemandChanged();
  }

  private void fail(Throwable cause) {
    if (exceptionHandler != null) {
      exceptionHandler.handle(cause);
    }
  }

  @Override
  public ReadStream<Buffer> exceptionHandler(@Nullable Handler<Throwable> handler) {
    exceptionHandler = handler;
    return this;
  }
}
