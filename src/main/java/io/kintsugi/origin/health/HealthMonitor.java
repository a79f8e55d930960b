package io.kintsugi.origin.health;

import io.kintsugi.contract.origin.OriginHealthContract.HealthError;
import io.kintsugi.contract.origin.OriginHealthContract.Probes;
import io.kintsugi.contract.origin.OriginHealthContract.Transition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Schedules the probes of one origin and maintains its [HealthState], operator override, and
/// recent errors and transitions.
final class HealthMonitor {
  private static final int ERRORS_KEPT = 10;
  private static final int TRANSITIONS_KEPT = 20;
  private static final double NANOS_PER_MILLI = 1e6;

  private final RuntimeEnvironment env;
  private final HealthThresholds rules;
  private final Supplier<Duration> interval;
  private final Runnable probe;
  private final ArrayDeque<HealthError> errors = new ArrayDeque<>();
  private final ArrayDeque<Transition> transitions = new ArrayDeque<>();
  private HealthState health = HealthState.UNKNOWN;
  private HealthState.Word told = HealthState.Word.UNKNOWN;
  private @Nullable Forced forced;
  private RuntimeEnvironment.@Nullable Timer timer;
  private @Nullable Instant nextProbe;
  private @Nullable Instant lastProbe;
  private double lastProbeMillis;
  private long probes;
  private long probesFailed;
  private long workFailures;
  private boolean closed;

  private record Forced(HealthState.Word word, Instant until, RuntimeEnvironment.Timer end) {}

  /// @param interval the time between probes of a healthy origin
  /// @param probe starts a probe, whose result is passed to [#recordProbe]
  HealthMonitor(
      RuntimeEnvironment env, HealthThresholds rules, Supplier<Duration> interval, Runnable probe) {
    this.env = env;
    this.rules = rules;
    this.interval = interval;
    this.probe = probe;
  }

  HealthThresholds rules() {
    return rules;
  }

  HealthState health() {
    return health;
  }

  private long nowMillis() {
    return env.nanos() / 1_000_000;
  }

  /// Records a probe result, schedules the next probe and returns whether the origin just
  /// recovered.
  ///
  /// @param failure null if the probe succeeded
  /// @param circuitOpen shortens the interval, because only probes can detect recovery without
  ///     traffic
  boolean probed(@Nullable String why, long nanos, boolean spared) {
    var before = health.word();
    probes++;
    lastProbe = env.clock().instant();
    lastProbeMillis = nanos / NANOS_PER_MILLI;
    if (why == null) {
      health = health.probeSucceeded(rules, nowMillis());
    } else {
      probesFailed++;
      note(IoOperationType.PROBE, FailureCode.UNAVAILABLE.name(), why);
      health = health.probeFailed(rules, nowMillis(), why);
    }
    boolean well = health.word() == HealthState.Word.HEALTHY;
    schedule(well && !spared);
    return well && before != HealthState.Word.HEALTHY;
  }

  /// Schedules an early probe after an inconclusive one.
  void soon() {
    schedule(false);
  }

  void now() {
    next(Duration.ofMillis(1));
  }

  private void schedule(boolean well) {
    var usual = interval.get();
    var pause = well || rules.recheck().compareTo(usual) > 0 ? usual : rules.recheck();
    next(HealthThresholds.jittered(pause, env.random().nextDouble()));
  }

  /// Stops probing, even if a running probe completes later.
  void close() {
    closed = true;
    if (timer != null) {
      timer.cancel();
    }
  }

  private void next(Duration pause) {
    if (timer != null) {
      timer.cancel();
    }
    if (closed) {
      return;
    }
    nextProbe = env.clock().instant().plus(pause);
    timer =
        env.after(
            pause,
            () -> {
              nextProbe = null;
              probe.run();
            });
  }

  /// Counts a failed operation against the origin and triggers a probe.
  void workFailed(IoOperationType operation, KintsugiException failure) {
    workFailures++;
    note(operation, failure.code().name(), failure.text());
    health = health.workFailed(rules, nowMillis(), failure.text());
    now();
  }

  /// Records a failure that may affect only one file. It triggers a probe but does not count
  /// against the origin.
  void workDoubtful(IoOperationType operation, KintsugiException failure) {
    note(operation, failure.code().name(), failure.text());
    now();
  }

  void workSucceeded() {
    health = health.workSucceeded();
  }

  private void note(IoOperationType operation, String code, String text) {
    errors.add(new HealthError(env.clock().instant(), operation.word(), code, text));
    if (errors.size() > ERRORS_KEPT) {
      errors.remove();
    }
  }

  /// Recomputes the reported status and records any transition.
  void settle(@Nullable String hampered) {
    var before = told;
    told = forced == null ? health.told(hampered != null) : forced.word();
    if (told != before) {
      transitions.add(
          new Transition(
              env.clock().instant(), before.word(), told.word(), String.valueOf(why(hampered))));
      if (transitions.size() > TRANSITIONS_KEPT) {
        transitions.remove();
      }
    }
  }

  private String why(@Nullable String hampered) {
    if (forced != null) {
      return "set by an operator";
    }
    var reason = health.reason();
    if (reason != null) {
      return reason;
    }
    return hampered == null ? "probe succeeded" : hampered;
  }

  /// Explains the reported status, or returns null if the origin is healthy without an override.
  @Nullable String reason(@Nullable String hampered) {
    if (forced != null) {
      return "set by an operator until " + forced.until();
    }
    return health.reason() != null ? health.reason() : hampered;
  }

  HealthState.Word told() {
    return told;
  }

  /// @param status null to clear the override
  /// @param onChanged called immediately and again when the override expires
  void force(HealthState.@Nullable Word word, @Nullable Instant until, Runnable changed) {
    if (forced != null) {
      forced.end().cancel();
      forced = null;
    }
    if (word != null && until != null) {
      var end =
          env.after(
              Duration.between(env.clock().instant(), until),
              () -> {
                forced = null;
                changed.run();
              });
      forced = new Forced(word, until, end);
    }
    changed.run();
  }

  @Nullable Instant forcedUntil() {
    return forced == null ? null : forced.until();
  }

  @Nullable Instant ejectedUntil() {
    long now = nowMillis();
    return health.isHeld(rules, now)
        ? env.clock().instant().plusMillis(health.calmMillis(rules) - now)
        : null;
  }

  @Nullable Instant nextProbe() {
    return nextProbe;
  }

  Probes probes() {
    return new Probes(probes, probesFailed, lastProbe, lastProbeMillis);
  }

  long workFailures() {
    return workFailures;
  }

  List<HealthError> errors() {
    return List.copyOf(errors);
  }

  List<Transition> transitions() {
    return List.copyOf(transitions);
  }
}
