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

/// How one origin fares, whatever lies on it: what probes and work met, what is let through, and
/// what others are told.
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

  /// @param probe looks at the origin now, and tells what it met
  /// @param listener called when there is news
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

  /// Why it is not healthy; null if it is.
  public @Nullable String reason() {
    return monitor.reason(fitness.hampered());
  }

  /// Tells how it is now.
  public void tell() {
    monitor.settle(fitness.hampered());
    news.tell();
  }

  /// A look showed something, for good or ill.
  public void looked() {
    lastCheck = env.clock().instant();
  }

  /// A look has come to its end. While something hangs, that the root can be seen does not make it
  /// well.
  ///
  /// @param fault null: nothing is wrong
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

  /// Nothing can be learnt of it now, which is not its fault.
  public void starved(String why) {
    fitness.starve(why);
    monitor.soon();
    tell();
  }

  /// One operation as the breaker of its kind lets it through.
  public <T> Future<T> guarded(IoOperationType operation, Supplier<Future<T>> work) {
    return breakers.of(operation).run(work);
  }

  /// Work met a failure of the origin.
  public void suspect(IoOperationType operation, KintsugiException failure) {
    breakers.of(operation).failed(failure);
    monitor.workFailed(operation, failure);
  }

  /// Work met a failure that may be of one thing there alone.
  public void doubt(IoOperationType operation, KintsugiException failure) {
    monitor.workDoubtful(operation, failure);
  }

  /// Work got no answer before its deadline.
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

  /// An operator's word, which goes before what is measured.
  ///
  /// @param word null: what is measured counts again
  void force(HealthState.@Nullable Word word, @Nullable Instant until) {
    monitor.force(word, until, this::tell);
  }

  /// The origin as others are to see it.
  ///
  /// @param marker one of the words of its kind
  /// @param more flags beyond those that are seen here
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

  /// All figures of its health.
  public OriginHealth report(OriginState state) {
    return HealthReportBuilder.of(state, monitor, latency, threads, breakers);
  }
}
