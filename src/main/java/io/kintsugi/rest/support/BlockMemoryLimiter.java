package io.kintsugi.rest.support;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpMethod;
import io.vertx.ext.web.RoutingContext;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/// Bounds the memory used by concurrent block requests, which buffer whole blocks. A request that
/// does not fit waits briefly in FIFO order before its body is read, and is then rejected.
public final class BlockMemoryLimiter {
  private static final Duration MAX_WAIT = Duration.ofSeconds(2);
  private static final int MAX_WAITERS = 1_000;

  /// Covers buffer growth, the read-back and any previously stored content.
  private static final int COPIES_PER_PUT = 4;

  /// Covers buffer growth and the response.
  private static final int COPIES_PER_GET = 3;

  private static final long OVERHEAD_BYTES = 64 << 10;

  private static final long MIN_BUDGET_BYTES = 64L << 20;
  private static final long MAX_BUDGET_BYTES = 512L << 20;
  private static final int HEAP_DIVISOR = 8;

  private final RuntimeEnvironment env;
  private final long budgetBytes;
  private final BiConsumer<RoutingContext, KintsugiException> rejectHandler;
  private final Deque<Reservation> waiting = new ArrayDeque<>();
  private long reservedBytes;

  private final class Reservation {
    private final RoutingContext context;
    private final long costBytes;
    private RuntimeEnvironment.@Nullable Timer timer;
    private boolean held;
    private boolean ended;

    Reservation(RoutingContext context, long costBytes) {
      this.context = context;
      this.costBytes = costBytes;
    }

    void end() {
      ended = true;
      if (timer != null) {
        timer.cancel();
      }
      if (held) {
        held = false;
        reservedBytes -= costBytes;
      }
      waiting.remove(this);
      admitWaiting();
    }
  }

  public BlockMemoryLimiter(
      RuntimeEnvironment env,
      long budgetBytes,
      BiConsumer<RoutingContext, KintsugiException> rejectHandler) {
    this.env = env;
    this.budgetBytes = budgetBytes;
    this.rejectHandler = rejectHandler;
  }

  public static long defaultBudgetBytes() {
    return Math.clamp(
        Runtime.getRuntime().maxMemory() / HEAP_DIVISOR, MIN_BUDGET_BYTES, MAX_BUDGET_BYTES);
  }

  /// Passes the request to the next handler once its memory is reserved.
  public void admit(RoutingContext context) {
    long cost = costBytes(context);
    if (cost == 0) {
      context.next();
      return;
    }
    var request = new Reservation(context, Math.min(cost, budgetBytes));
    context.addEndHandler(_ -> request.end());
    if (waiting.isEmpty() && fits(request)) {
      reserve(request);
      context.next();
    } else if (waiting.size() >= MAX_WAITERS) {
      reject(request);
    } else {
      context.request().pause();
      waiting.add(request);
      request.timer = env.after(MAX_WAIT, () -> reject(request));
    }
  }

  private static long costBytes(RoutingContext context) {
    var request = context.request();
    var method = request.method();
    long limit = RestRoute.BodyType.BYTES.limitBytes();
    if (method.equals(HttpMethod.PUT) || method.equals(HttpMethod.POST)) {
      return OVERHEAD_BYTES
          + COPIES_PER_PUT
              * Math.min(limit, length(request.getHeader(HttpHeaders.CONTENT_LENGTH), limit));
    }
    boolean singleBlock = context.pathParam("cid") != null;
    return singleBlock && method.equals(HttpMethod.GET) ? COPIES_PER_GET * limit : 0;
  }

  private static long length(@Nullable String header, long limit) {
    return header != null && header.matches("[0-9]{1,15}") ? Long.parseLong(header) : limit;
  }

  private boolean fits(Reservation request) {
    return reservedBytes + request.costBytes <= budgetBytes;
  }

  private void reserve(Reservation request) {
    request.held = true;
    reservedBytes += request.costBytes;
  }

  private void admitWaiting() {
    while (!waiting.isEmpty() && fits(waiting.element())) {
      var request = waiting.remove();
      if (request.timer != null) {
        request.timer.cancel();
      }
      reserve(request);
      request.context.next();
      request.context.request().resume();
    }
  }

  private void reject(Reservation request) {
    waiting.remove(request);
    if (request.ended) {
      return;
    }
    request.context.request().resume();
    rejectHandler.accept(
        request.context,
        KintsugiException.of(
                FailureCode.UNAVAILABLE,
                "Too many concurrent block requests",
                FailureReason.SLOW_DOWN)
            .withDetails(
                Map.of(
                    "limit_bytes",
                    Long.toString(budgetBytes),
                    "hint",
                    "Reduce concurrency, or use the S3 API, which streams objects")));
  }
}
