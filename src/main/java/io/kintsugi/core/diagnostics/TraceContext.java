package io.kintsugi.core.diagnostics;

import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.internal.ContextInternal;
import io.vertx.core.internal.VertxBootstrap;
import io.vertx.core.spi.VertxServiceProvider;
import io.vertx.core.spi.context.storage.AccessMode;
import io.vertx.core.spi.context.storage.ContextLocal;
import java.util.HexFormat;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/// Holds the trace id of the current request. The id is propagated with every bus message and
/// included in every log line.
///
/// Uses Vert.x internals because no public API identifies a per-request (duplicated) context, and
/// the service provider interface takes an internal type.
public final class TraceContext {
  private static final ContextLocal<String> LOCAL = ContextLocal.registerLocal(String.class);
  private static final ContextLocal<RequestWaits> WAITS =
      ContextLocal.registerLocal(RequestWaits.class);
  public static final String HEADER = "trace";

  private TraceContext() {}

  /// Returns the current trace id, or null outside a request.
  public static @Nullable String current() {
    var context = Vertx.currentContext();
    return context == null ? null : context.getLocal(LOCAL, AccessMode.CONCURRENT);
  }

  public static @Nullable RequestWaits waits() {
    var context = Vertx.currentContext();
    return context == null ? null : context.getLocal(WAITS, AccessMode.CONCURRENT);
  }

  /// Sets the trace id of the current request's context.
  public static void set(@Nullable String traceId) {
    put(LOCAL, traceId);
  }

  public static void setWaits(@Nullable RequestWaits waits) {
    put(WAITS, waits);
  }

  private static <T> void put(ContextLocal<T> slot, @Nullable T value) {
    if (value != null
        && Vertx.currentContext() instanceof ContextInternal context
        && context.isDuplicate()) {
      context.putLocal(slot, AccessMode.CONCURRENT, value);
    }
  }

  /// Returns a promise whose listeners run under the current trace id, whoever completes it.
  public static <T> Promise<T> newPromise() {
    var context = ContextInternal.current();
    return context == null ? Promise.promise() : context.promise();
  }

  /// Returns a random id of 16 hex digits.
  public static String newId() {
    return HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
  }

  /// Registers the context-local slot before Vert.x creates its first context.
  public static final class Provider implements VertxServiceProvider {
    @Override
    public void init(VertxBootstrap builder) {
      // Forces class initialization. An assert would be skipped in production.
      Objects.requireNonNull(LOCAL);
    }
  }
}
