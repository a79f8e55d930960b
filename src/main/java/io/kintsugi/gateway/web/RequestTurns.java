package io.kintsugi.gateway.web;

import static java.util.Objects.requireNonNull;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.gateway.web.TenantScheduler.Lane;
import io.kintsugi.gateway.web.TenantScheduler.Turn;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;

/// The turns that one request takes in the [TenantScheduler]. Confined to its event loop.
///
/// A request holds a turn only while the server works for it, so a slow client cannot keep one. If
/// its client leaves, a waiting request is dropped, and a running one counts until it has finished.
public final class RequestTurns {

  /// As long as a call on the bus may take.
  static final Duration MAX_WAIT = Duration.ofSeconds(30);

  private final TenantScheduler scheduler;
  private final RuntimeEnvironment env;
  private final List<Turn> turns = new ArrayList<>(1);
  private String tenant = "";
  private Lane lane = Lane.UNLIMITED;
  private @Nullable Promise<Void> awaited;
  private boolean closed;

  /// Also read by the compute pool.
  private volatile boolean clientLeft;

  public RequestTurns(TenantScheduler scheduler, RuntimeEnvironment env) {
    this.scheduler = scheduler;
    this.env = env;
  }

  /// Names the tenant, which is empty for an anonymous request, and the lane of [#acquire].
  public void assign(String user, Lane requestLane) {
    tenant = user;
    lane = requestLane;
  }

  public String tenant() {
    return tenant;
  }

  /// Waits for a turn in the request's lane. Fails with CANCELLED if the client leaves, and with
  /// UNAVAILABLE after [#MAX_WAIT].
  public Future<Void> acquire() {
    return acquire(lane).mapEmpty();
  }

  /// Runs CPU-bound work in a turn of [Lane#COMPUTE]. The request must have a turn in its own lane,
  /// which bounds the number of results.
  public <T> Future<T> compute(Callable<T> work) {
    return acquire(Lane.COMPUTE)
        .compose(turn ->
            env.compute(
                    () -> {
                      if (clientLeft) {
                        throw cancelled();
                      }
                      return work.call();
                    })
                .andThen(_ -> release(turn)));
  }

  private Future<Turn> acquire(Lane in) {
    if (clientLeft || closed) {
      return Future.failedFuture(cancelled());
    }
    var context = requireNonNull(Vertx.currentContext());
    Promise<Void> started = Promise.promise();
    var turn = new Turn(in, tenant, this, () -> context.runOnContext(_ -> started.tryComplete()));
    turns.add(turn);
    if (scheduler.add(turn, false)) {
      return Future.succeededFuture(turn);
    }
    awaited = started;
    var timer = env.after(MAX_WAIT, () -> started.tryFail(waitedTooLong(in)));
    return RequestWaits.at(RequestWaits.QUEUE)
        .during(started.future())
        .andThen(result -> {
          timer.cancel();
          if (result.failed()) {
            release(turn);
          }
        })
        .map(turn);
  }

  private void release(Turn turn) {
    turns.remove(turn);
    scheduler.remove(turn);
  }

  /// Gives up the request's turn before a transfer, which takes as long as its client or its data.
  public void release() {
    turns.forEach(scheduler::remove);
    turns.clear();
  }

  public void onClientLeft() {
    clientLeft = true;
    if (awaited != null) {
      awaited.tryFail(cancelled());
    }
    if (!closed && turns.isEmpty() && lane != Lane.UNLIMITED) {
      // No connection limit counts an abandoned transfer, so it delays its tenant instead.
      turns.add(new Turn(Lane.OBJECT, tenant, this, () -> {}));
      scheduler.add(turns.getFirst(), true);
    }
  }

  /// Must be called when the request's handler has finished.
  public void close() {
    closed = true;
    release();
  }

  private static KintsugiException cancelled() {
    return KintsugiException.cancelled("The client disconnected");
  }

  private static KintsugiException waitedTooLong(Lane lane) {
    return KintsugiException.unavailable(
        "The request waited %d s behind others of the same user, of which at most %d run at once. Reduce the request rate."
            .formatted(MAX_WAIT.toSeconds(), lane.turns()));
  }
}
