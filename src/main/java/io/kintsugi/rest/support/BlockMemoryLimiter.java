package io.kintsugi.rest.support;

import io.kintsugi.common.MemoryLimiter;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpMethod;
import io.vertx.ext.web.RoutingContext;
import java.util.Map;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/// Bounds the memory used by concurrent block requests, which buffer whole blocks. A request that
/// does not fit waits briefly in FIFO order before its body is read, and is then rejected.
public final class BlockMemoryLimiter {

  /// Covers buffer growth, the read-back and any previously stored content.
  private static final int COPIES_PER_PUT = 4;

  /// Covers buffer growth and the response.
  private static final int COPIES_PER_GET = 3;

  private static final long OVERHEAD_BYTES = 64 << 10;

  private final MemoryLimiter limiter;
  private final long budgetBytes;
  private final BiConsumer<RoutingContext, KintsugiException> rejectHandler;

  public BlockMemoryLimiter(
      RuntimeEnvironment env,
      long budgetBytes,
      BiConsumer<RoutingContext, KintsugiException> rejectHandler) {
    limiter = new MemoryLimiter(env, budgetBytes);
    this.budgetBytes = budgetBytes;
    this.rejectHandler = rejectHandler;
  }

  /// Passes the request to the next handler once its memory is reserved.
  public void admit(RoutingContext context) {
    long cost = costBytes(context);
    if (cost == 0) {
      context.next();
      return;
    }
    var permit = limiter.acquire(cost);
    RestRequest.onFinished(context, () -> limiter.cancel(permit));
    if (permit.succeeded()) {
      context.next();
      return;
    }
    context.request().pause();
    permit
        .onSuccess(_ -> {
          context.next();
          context.request().resume();
        })
        .onFailure(_ -> reject(context));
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

  private void reject(RoutingContext context) {
    context.request().resume();
    rejectHandler.accept(
        context,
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
