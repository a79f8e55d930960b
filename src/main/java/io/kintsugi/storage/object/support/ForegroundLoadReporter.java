package io.kintsugi.storage.object.support;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.LoadReported;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.function.Function;

/// Publishes the time spent on client requests so that garbage collection can yield.
public final class ForegroundLoadReporter {
  private static final Duration PERIOD = Duration.ofMillis(250);

  /// Added to each request, so that frequent requests count as load however fast they are.
  private static final Duration REQUEST_OVERHEAD = Duration.ofMillis(20);

  private final RuntimeEnvironment env;
  private final IdlePacer pacer;
  private int inFlight;
  private long unreportedNanos;
  private long updatedNanos;

  public ForegroundLoadReporter(RuntimeEnvironment env) {
    this.env = env;
    pacer = new IdlePacer(env);
  }

  public void start() {
    pacer.every(PERIOD, this::report);
  }

  /// Wraps a handler so that its requests count as load.
  public <Q, A> Function<Q, Future<A>> instrument(Function<Q, Future<A>> handler) {
    return request -> {
      unreportedNanos += REQUEST_OVERHEAD.toNanos();
      return track(handler.apply(request));
    };
  }

  /// Counts the time until `work` completes as load.
  public <T> Future<T> track(Future<T> work) {
    if (pacer.isIdle()) {
      IdlePacer.reportActivity(env);
    }
    update(1);
    return work.onComplete(_ -> update(-1));
  }

  private void update(int inFlightChange) {
    long nowNanos = env.nanos();
    unreportedNanos += inFlight * (nowNanos - updatedNanos);
    updatedNanos = nowNanos;
    inFlight += inFlightChange;
  }

  private void report() {
    update(0);
    if (unreportedNanos > 0) {
      var load = new LoadReported(Duration.ofNanos(unreportedNanos).toMillis());
      unreportedNanos = 0;
      env.bus().publish(ObjectContract.LOAD_REPORTED, load);
    }
  }
}
