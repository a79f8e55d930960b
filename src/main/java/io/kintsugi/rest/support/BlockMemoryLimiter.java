package io.kintsugi.rest.support;

import io.kintsugi.core.FailureCode;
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
  private static final Duration WAIT_MAX = Duration.ofSeconds(2);
  private static final int WAITING_MAX = 1_000;

  /// Covers buffer growth, the read-back and any previously stored content.
  private static final int COPIES_PUT = 4;

  /// Covers buffer growth and the response.
  private static final int COPIES_GOT = 3;

  private static final long LEAST_BYTES = 64 << 10;

  private static final long BUDGET_MIN = 64L << 20;
  private static final long BUDGET_MAX = 512L << 20;
  private static final int SHARE_OF_MEMORY = 8;

  private final RuntimeEnvironment env;
  private final long budgetBytes;
  private final BiConsumer<RoutingContext, KintsugiException> refusing;
  private final Deque<Wish> waiting = new ArrayDeque<>();
  private long takenBytes;

  private final class Wish {
    private final RoutingContext context;
    private final long costBytes;
    private RuntimeEnvironment.@Nullable Timer timer;
    private boolean held;
    private boolean gone;

    Wish(RoutingContext context, long costBytes) {
      this.context = context;
      this.costBytes = costBytes;
    }

    void end() {
      gone = true;
      if (timer != null) {
        timer.cancel();
      }
      if (held) {
        held = false;
        takenBytes -= costBytes;
      }
      waiting.remove(this);
      admitWaiting();
    }
  }

  public BlockMemoryLimiter(
      RuntimeEnvironment env,
      long budgetBytes,
      BiConsumer<RoutingContext, KintsugiException> refusing) {
    this.env = env;
    this.budgetBytes = budgetBytes;
    this.refusing = refusing;
  }

  public static long usualBytes() {
    return Math.clamp(Runtime.getRuntime().maxMemory() / SHARE_OF_MEMORY, BUDGET_MIN, BUDGET_MAX);
  }

  /// Passes the request to the next handler once its memory is reserved.
  public void admit(RoutingContext context) {
    long cost = costBytes(context);
    if (cost == 0) {
      context.next();
      return;
    }
    var request = new Wish(context, Math.min(cost, budgetBytes));
    context.addEndHandler(_ -> request.end());
    if (waiting.isEmpty() && fits(request)) {
      take(request);
      context.next();
    } else if (waiting.size() >= WAITING_MAX) {
      refuse(request);
    } else {
      context.request().pause();
      waiting.add(request);
      request.timer = env.after(WAIT_MAX, () -> refuse(request));
    }
  }

  private static long costBytes(RoutingContext context) {
    var request = context.request();
    var method = request.method();
    long limit = RestRoute.Takes.BYTES.limitBytes();
    if (method.equals(HttpMethod.PUT) || method.equals(HttpMethod.POST)) {
      return LEAST_BYTES
          + COPIES_PUT
              * Math.min(limit, length(request.getHeader(HttpHeaders.CONTENT_LENGTH), limit));
    }
    boolean one = context.pathParam("cid") != null;
    return one && method.equals(HttpMethod.GET) ? COPIES_GOT * limit : 0;
  }

  private static long length(@Nullable String told, long limit) {
    return told != null && told.matches("[0-9]{1,15}") ? Long.parseLong(told) : limit;
  }

  private boolean fits(Wish request) {
    return takenBytes + request.costBytes <= budgetBytes;
  }

  private void take(Wish request) {
    request.held = true;
    takenBytes += request.costBytes;
  }

  private void admitWaiting() {
    while (!waiting.isEmpty() && fits(waiting.element())) {
      var request = waiting.remove();
      if (request.timer != null) {
        request.timer.cancel();
      }
      take(request);
      request.context.next();
      request.context.request().resume();
    }
  }

  private void refuse(Wish request) {
    waiting.remove(request);
    if (request.gone) {
      return;
    }
    request.context.request().resume();
    refusing.accept(
        request.context,
        new KintsugiException(
            FailureCode.UNAVAILABLE,
            "Too many concurrent block requests",
            Map.of(
                "what", "slow-down",
                "limit_bytes", Long.toString(budgetBytes),
                "hint", "Reduce concurrency, or use the S3 API, which streams objects")));
  }
}
