package io.kintsugi.origin.health;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.origin.config.OriginConfig;
import io.kintsugi.origin.runtime.OriginContext;
import io.kintsugi.origin.runtime.OriginIoExecutor;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Feeds the probe and I/O results of one origin into its health monitor, circuit breakers and
/// latency window, and publishes the resulting state.
public final class OriginHealthTracker {
  private final RuntimeEnvironment env;
  private final OriginConfig.Member member;
  private final OriginIoExecutor threads;
  private final CircuitBreakerGroup breakers;
  private final OriginCapabilities fitness;
  private final HealthMonitor monitor;
  private final LatencyWindow latency = new LatencyWindow();
  private final OriginStatePublisher news;
  private Instant lastCheck = Instant.EPOCH;

  /// @param probe starts a probe, whose result is passed to [#recordProbe]
  /// @param listener called when the state may have changed
  public OriginHealthTracker(OriginContext means, Runnable probe, Runnable listener) {
    env = means.env();
    member = means.member();
    threads = means.threads();
    breakers = means.breakers();
    fitness = new OriginCapabilities(threads, means.probes(), breakers);
    monitor =
        new HealthMonitor(
            env, means.rules(), () -> member.interval(means.settings().checkInterval()), probe);
    news = new OriginStatePublisher(env, listener);
    threads.whenSilent(monitor::now);
  }

  public OriginCapabilities fitness() {
    return fitness;
  }

  public HealthState.Word word() {
    return monitor.told();
  }

  /// Explains why the origin is not healthy, or returns null.
  public @Nullable String reason() {
    return monitor.reason(fitness.hampered());
  }

  public void tell() {
    monitor.settle(fitness.hampered());
    news.tell();
  }

  public void looked() {
    lastCheck = env.clock().instant();
  }

  /// Records a probe result. A probe counts as failed while any I/O thread is stuck.
  ///
  /// @param failure null if the probe succeeded
  public void probed(@Nullable String fault, long nanos) {
    var why = threads.stuck() > 0 ? fitness.hampered() : fault;
    var before = monitor.health();
    boolean fell = before.word() == HealthState.Word.UNHEALTHY && before.ejections() > 0;
    boolean regained = monitor.probed(why, nanos, breakers.reason() != null);
    if (fell && monitor.health().word() != HealthState.Word.UNHEALTHY) {
      threads.recovered();
    }
    if (why == null) {
      breakers.probed(nanos, regained);
    }
    tell();
  }

  public void close() {
    monitor.close();
  }

  /// Records that a problem outside the backend, such as exhausted file descriptors, prevented
  /// access.
  public void starved(String why) {
    fitness.starve(why);
    monitor.soon();
    tell();
  }

  public <T> Future<T> guarded(IoOperationType operation, Supplier<Future<T>> work) {
    return breakers.of(operation).run(work);
  }

  /// Counts a failure against the origin's health and circuit breaker.
  public void suspect(IoOperationType operation, KintsugiException failure) {
    breakers.of(operation).failed(failure);
    monitor.workFailed(operation, failure);
  }

  /// Records a failure that may affect only one file, and triggers a probe.
  public void doubt(IoOperationType operation, KintsugiException failure) {
    monitor.workDoubtful(operation, failure);
  }

  public void timedOut(IoOperationType operation, KintsugiException failure) {
    latency.add(threads.deadlineNanos(), true);
    suspect(operation, failure);
  }

  public void took(IoOperationType operation, long nanos) {
    fitness.worked(env.nanos());
    var breaker = breakers.of(operation);
    boolean closed = breaker.isClosed();
    latency.add(nanos, breaker.took(nanos));
    monitor.workSucceeded();
    if (closed == breaker.isClosed()) {
      news.tellSoon();
    } else {
      tell();
    }
  }

  public void wrote(long bytes) {
    fitness.wrote(bytes);
    news.tellSoon();
  }

  /// Overrides the measured health. A null status clears the override.
  void force(HealthState.@Nullable Word word, @Nullable Instant until) {
    monitor.force(word, until, this::tell);
  }

  public OriginState state(
      String marker, @Nullable String incarnation, boolean writable, List<String> more) {
    var room = fitness.room();
    var flags = fitness.flags();
    flags.addAll(more);
    return new OriginState(
        member.id(),
        member.kind(),
        member.path(),
        member.domain(),
        member.priority(),
        monitor.told().word(),
        marker,
        incarnation,
        writable,
        room.totalBytes(),
        room.freeBytes(),
        room.freeInodes(),
        latency.millis(0.5),
        latency.millis(0.99),
        monitor.health().failures(),
        lastCheck,
        reason(),
        fitness.braked(),
        flags);
  }

  public OriginHealth report(OriginState state) {
    return HealthReportBuilder.of(state, monitor, latency, threads, breakers);
  }
}
