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

/// Keeps the health of one origin: what was met, what was made of it, when to look again.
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

  /// An operator's word.
  private record Forced(HealthState.Word word, Instant until, RuntimeEnvironment.Timer end) {}

  /// @param interval between probes of an origin that is well
  /// @param probe looks at the origin now, and tells what it met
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

  /// A probe has ended; tells whether it is well again, and was not.
  ///
  /// @param why null: it went well
  /// @param spared it is not turned to as usual, so probes alone find out whether it could be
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

  /// Looks again before the usual time: nothing was learnt just now.
  void soon() {
    schedule(false);
  }

  /// Looks at once: work has met something that only a probe can tell.
  void now() {
    next(Duration.ofMillis(1));
  }

  private void schedule(boolean well) {
    var usual = interval.get();
    var pause = well || rules.recheck().compareTo(usual) > 0 ? usual : rules.recheck();
    next(HealthThresholds.jittered(pause, env.random().nextDouble()));
  }

  /// Never looks again, not even when a probe that is under way ends.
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

  /// Work met a failure of the origin: it counts at once, and a probe looks what is wrong.
  void workFailed(IoOperationType operation, KintsugiException failure) {
    workFailures++;
    note(operation, failure.code().name(), failure.text());
    health = health.workFailed(rules, nowMillis(), failure.text());
    now();
  }

  /// Work met a failure that may be of one thing there alone: it counts for nothing yet, and a
  /// probe looks what is wrong.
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

  /// What others are told now; a change is remembered.
  ///
  /// @param hampered why it does not do all it should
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
      return "an operator said so";
    }
    var reason = health.reason();
    if (reason != null) {
      return reason;
    }
    return hampered == null ? "it answers well" : hampered;
  }

  /// Why it is not healthy.
  ///
  /// @param hampered why it does not do all it should
  @Nullable String reason(@Nullable String hampered) {
    if (forced != null) {
      return "an operator said so, until " + forced.until();
    }
    return health.reason() != null ? health.reason() : hampered;
  }

  HealthState.Word told() {
    return told;
  }

  /// @param word null: what is measured counts again
  /// @param changed called when the time of this word is over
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
