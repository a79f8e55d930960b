package io.kintsugi.gateway.web;

import io.vertx.core.Handler;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.streams.ReadStream;
import org.jspecify.annotations.Nullable;

/// A request body that produces data only when its reader asks for it. It is initially paused.
public abstract class OnDemandBody implements ReadStream<Buffer> {
  private @Nullable Handler<Buffer> dataHandler;
  private @Nullable Handler<Void> endHandler;
  private long demand;

  /// Called after every pause, resume and fetch.
  protected abstract void onDemandChanged();

  protected final boolean hasDemand() {
    return demand > 0;
  }

  protected final boolean wantsData() {
    return demand > 0 && dataHandler != null;
  }

  protected final boolean wantsEnd() {
    return demand > 0 && endHandler != null;
  }

  protected final void emit(Buffer bytes) {
    demand = Math.max(0, demand - 1);
    if (dataHandler != null) {
      dataHandler.handle(bytes);
    }
  }

  protected final void emitEnd() {
    if (endHandler != null) {
      endHandler.handle(null);
    }
  }

  @Override
  public final ReadStream<Buffer> fetch(long amount) {
    demand = Math.min(demand, Long.MAX_VALUE - amount) + amount;
    onDemandChanged();
    return this;
  }

  @Override
  public final ReadStream<Buffer> resume() {
    return fetch(Long.MAX_VALUE);
  }

  @Override
  public final ReadStream<Buffer> pause() {
    demand = 0;
    onDemandChanged();
    return this;
  }

  @Override
  public final ReadStream<Buffer> handler(@Nullable Handler<Buffer> handler) {
    dataHandler = handler;
    return this;
  }

  @Override
  public final ReadStream<Buffer> endHandler(@Nullable Handler<Void> handler) {
    endHandler = handler;
    return this;
  }
}
