package io.kintsugi.gateway.rest.support;

import io.kintsugi.common.transfer.FairQueue;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Promise;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpMethod;
import io.vertx.ext.web.RoutingContext;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/// Bounds the memory used by concurrent block requests, which buffer whole blocks. A request that
/// does not fit waits briefly before its body is read, and is then rejected. Users take turns.
public final class BlockMemoryLimiter {

  /// Covers buffer growth, the read-back and any previously stored content.
  private static final int COPIES_PER_PUT = 4;

  /// Covers buffer growth and the response.
  private static final int COPIES_PER_GET = 3;

  private static final long OVERHEAD_BYTES = 64 << 10;

  private static final Duration MAX_WAIT = Duration.ofSeconds(2);
  private static final int MAX_WAITERS_PER_CALLER = 1_000;

  record Reservation(String caller, long costBytes, Promise<Void> granted) {}

  private final RuntimeEnvironment env;
  private final FairQueue<Reservation> waiting = new FairQueue<>();
  private final Set<Reservation> admitted = new HashSet<>();
  private final long budgetBytes;
  private final BiConsumer<RoutingContext, KintsugiException> rejectHandler;
  private long usedBytes;

  public BlockMemoryLimiter(
      RuntimeEnvironment env,
      long budgetBytes,
      BiConsumer<RoutingContext, KintsugiException> rejectHandler) {
    this.env = env;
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
    var reservation = reserve(RestRequest.callerOf(context), cost);
    var permit = reservation.granted().future();
    RestRequest.onFinished(context, () -> release(reservation));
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

  /// An oversized request is capped, so that it can run alone.
  Reservation reserve(String caller, long requestedBytes) {
    var reservation =
        new Reservation(caller, Math.min(requestedBytes, budgetBytes), Promise.promise());
    if (waiting.sizeOf(caller) >= MAX_WAITERS_PER_CALLER) {
      reservation.granted().fail("Too many requests are waiting");
      return reservation;
    }
    waiting.add(caller, reservation);
    admitWaiting();
    if (!admitted.contains(reservation)) {
      var timer =
          env.after(
              MAX_WAIT,
              () -> {
                if (waiting.remove(caller, reservation)) {
                  reservation.granted().fail("No memory became free");
                  admitWaiting();
                }
              });
      reservation.granted().future().onSuccess(_ -> timer.cancel());
    }
    return reservation;
  }

  /// Frees the memory, or leaves the queue. Can be repeated.
  void release(Reservation reservation) {
    if (admitted.remove(reservation)) {
      usedBytes -= reservation.costBytes();
    } else {
      waiting.remove(reservation.caller(), reservation);
    }
    admitWaiting();
  }

  long usedBytes() {
    return usedBytes;
  }

  private void admitWaiting() {
    for (var next = waiting.peek();
        next != null && usedBytes + next.costBytes() <= budgetBytes;
        next = waiting.peek()) {
      waiting.removeFirst();
      admitted.add(next);
      usedBytes += next.costBytes();
      next.granted().complete();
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

  private void reject(RoutingContext context) {
    context.request().resume();
    rejectHandler.accept(
        context,
        KintsugiException.unavailable("Too many concurrent block requests", FailureReason.SLOW_DOWN)
            .withDetails(
                Map.of(
                    "limit_bytes",
                    Long.toString(budgetBytes),
                    "hint",
                    "Reduce concurrency, or use the S3 API, which streams objects")));
  }
}
