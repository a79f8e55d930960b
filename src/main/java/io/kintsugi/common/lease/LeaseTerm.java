package io.kintsugi.common.lease;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The environment of a singleton service for one uninterrupted tenure of its lease.
///
/// When the term ends, its timers, handlers and subscriptions are cancelled, its events are dropped
/// and its requests fail with UNAVAILABLE. A service whose process was paused beyond the lease
/// therefore cannot act when it resumes. A request that was already sent can still arrive late;
/// where that would be harmful, it must carry the [#epoch] for its receiver to check.
public final class LeaseTerm implements RuntimeEnvironment {
  private static final Logger LOG = LoggerFactory.getLogger(LeaseTerm.class);

  private final RuntimeEnvironment env;
  private final String name;
  private final long epoch;
  private final MessageBus bus = new TermBus();
  private final Set<TermTimer> timers = new HashSet<>();
  private final Set<Promise<?>> openResponses = new HashSet<>();
  private final Set<Promise<?>> waits = new HashSet<>();
  private final List<Runnable> endActions = new ArrayList<>();
  private @Nullable Timer expiryTimer;
  private long expiryNanos;
  private boolean ended;

  LeaseTerm(RuntimeEnvironment env, String name, long epoch) {
    this.env = env;
    this.name = name;
    this.epoch = epoch;
  }

  /// Returns the fencing token, which is higher than that of every previous holder.
  public long epoch() {
    return epoch;
  }

  public boolean isHeld() {
    return !ended && (expiryTimer == null || env.nanos() - expiryNanos < 0);
  }

  /// Runs the action when the term ends. If the node is stopping, it can still send requests.
  public void onEnd(Runnable action) {
    endActions.add(action);
  }

  /// Waits on a virtual thread. Throws CANCELLED as soon as the term has ended.
  public void sleep(Duration duration) {
    var elapsed = Promise.<Void>promise();
    after(duration, elapsed::complete);
    failOnEnd(elapsed.future()).await();
  }

  /// Returns the outcome of the work, or CANCELLED if the term ends first. Work that depends on a
  /// timer of this term would otherwise never end, and neither would a thread that awaits it.
  private <T> Future<T> failOnEnd(Future<T> work) {
    if (work.isComplete()) {
      return work;
    }
    if (ended) {
      return Future.failedFuture(cancelled());
    }
    var outcome = Promise.<T>promise();
    waits.add(outcome);
    work.onComplete(outcome::tryComplete, outcome::tryFail);
    return outcome.future().andThen(_ -> waits.remove(outcome));
  }

  void extendTo(long newExpiryNanos) {
    if (env.bus().isClustered()) {
      if (expiryTimer != null) {
        expiryTimer.cancel();
      }
      expiryNanos = newExpiryNanos;
      expiryTimer = env.after(Duration.ofNanos(newExpiryNanos - env.nanos()), this::expire);
    }
  }

  private void expire() {
    LOG.warn("Lease was not renewed in time, stopping its service name={} epoch={}", name, epoch);
    end();
  }

  void end() {
    if (expiryTimer != null) {
      expiryTimer.cancel();
    }
    var actions = List.copyOf(endActions);
    endActions.clear();
    actions.forEach(Runnable::run);
    ended = true;
    List.copyOf(timers).forEach(TermTimer::cancel);
    // The handlers' work may be waiting for a cancelled timer.
    List.copyOf(openResponses)
        .forEach(response ->
            response.tryFail(
                KintsugiException.of(
                    FailureCode.TIMEOUT, "The " + name + " service moved during the request")));
    List.copyOf(waits).forEach(wait -> wait.tryFail(cancelled()));
  }

  private KintsugiException cancelled() {
    return KintsugiException.cancelled(leaseLost().text());
  }

  private KintsugiException leaseLost() {
    return KintsugiException.unavailable(
        "Node " + env.node() + " no longer runs the " + name + " service");
  }

  @Override
  public MessageBus bus() {
    return bus;
  }

  @Override
  public StreamTransport streams() {
    return env.streams();
  }

  @Override
  public InstantSource clock() {
    return env.clock();
  }

  @Override
  public long nanos() {
    return env.nanos();
  }

  @Override
  public RandomGenerator random() {
    return env.random();
  }

  @Override
  public String node() {
    return env.node();
  }

  @Override
  public @Nullable String processId() {
    return env.processId();
  }

  @Override
  public Future<Void> awaitNodeStart() {
    return env.awaitNodeStart();
  }

  @Override
  public Timer after(Duration delay, Runnable task) {
    var timer = new TermTimer();
    return timer.track(
        env.after(
            delay,
            () -> {
              timers.remove(timer);
              task.run();
            }));
  }

  @Override
  public Timer every(Duration period, Runnable task) {
    return new TermTimer().track(env.every(period, task));
  }

  @Override
  public <T> Future<T> compute(Callable<T> work) {
    return env.compute(work);
  }

  private final class TermTimer implements Timer {
    private Timer scheduled = () -> false;

    Timer track(Timer timer) {
      scheduled = timer;
      timers.add(this);
      if (ended) {
        cancel();
      }
      return this;
    }

    @Override
    public boolean cancel() {
      timers.remove(this);
      return scheduled.cancel();
    }
  }

  private final class TermBus implements MessageBus {
    @Override
    public <E extends Record> void publish(Topic<E> topic, E event) {
      if (isHeld()) {
        env.bus().publish(topic, event);
      }
    }

    @Override
    public <E extends Record> Registration subscribe(Topic<E> topic, Consumer<E> listener) {
      return cancelOnEnd(env.bus().subscribe(topic, listener));
    }

    @Override
    public <Q extends Record, A extends Record> Future<A> request(
        RpcMethod<Q, A> method, Q request, long timeoutMillis) {
      return isHeld() ? env.bus().request(method, request, timeoutMillis) : rejectRequest();
    }

    @Override
    public <Q extends Record, A extends Record> Future<A> requestWithBody(
        ByteStreamSink body, RpcMethod<Q, A> method, Q request) {
      if (isHeld()) {
        return env.bus().requestWithBody(body, method, request);
      }
      body.abort(leaseLost());
      return rejectRequest();
    }

    /// Fails asynchronously, like a real request, so that a caller's retry loop cannot recurse.
    private <A> Future<A> rejectRequest() {
      return env.timer(Duration.ZERO).compose(_ -> Future.failedFuture(leaseLost()));
    }

    @Override
    public <Q extends Record, A extends Record> Registration handle(
        RpcMethod<Q, A> method, Function<Q, Future<A>> handler) {
      return cancelOnEnd(env.bus().handle(method, request -> dispatch(handler, request)));
    }

    private <Q, A> Future<A> dispatch(Function<Q, Future<A>> handler, Q request) {
      if (!isHeld()) {
        return Future.failedFuture(leaseLost());
      }
      var result = handler.apply(request);
      var response = Promise.<A>promise();
      openResponses.add(response);
      result.onSuccess(response::tryComplete).onFailure(response::tryFail);
      return response.future().andThen(_ -> openResponses.remove(response));
    }

    private Registration cancelOnEnd(Registration registration) {
      if (ended) {
        registration.cancel();
      } else {
        endActions.add(registration::cancel);
      }
      return registration;
    }

    @Override
    public Future<Void> registered() {
      return env.bus().registered();
    }

    @Override
    public boolean isClustered() {
      return env.bus().isClustered();
    }

    @Override
    public List<String> reachablePeers() {
      return env.bus().reachablePeers();
    }
  }
}
