package io.kintsugi.common.job;

import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.ActivityReported;
import io.kintsugi.contract.node.MemberContract.IdleState;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.RuntimeEnvironment.Timer;
import io.kintsugi.core.bus.MessageBus.Registration;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/// Timers for polls that may run less often while the node is idle.
///
/// A task that falls due on an idle node is postponed until the node becomes active, or until a
/// longer delay has passed. Unannounced work is therefore late, but never forgotten. The node
/// counts as active until [MemberContract#IDLE_CHANGED] says otherwise. Confined to the
/// environment's context.
///
/// The long delays of all pacers end together, on multiples of [#IDLE_INTERVAL], so that the tasks
/// share one wake-up of the processor and one flush of the database's log.
public final class IdlePacer {
  /// The usual limit on the time between two polls of an idle node.
  public static final Duration IDLE_INTERVAL = Duration.ofSeconds(30);

  private final RuntimeEnvironment env;
  private final Registration subscription;
  private final Set<PacedTimer> postponed = new LinkedHashSet<>();
  private boolean idle;

  public IdlePacer(RuntimeEnvironment env) {
    this.env = env;
    subscription = env.bus().subscribe(MemberContract.IDLE_CHANGED, this::onIdleChanged);
  }

  /// Keeps the node active for a while, on behalf of work that publishes no events of its own.
  public static void reportActivity(RuntimeEnvironment env) {
    env.bus().publish(MemberContract.ACTIVITY_REPORTED, new ActivityReported());
  }

  private void onIdleChanged(IdleState state) {
    idle = state.idle();
    if (!idle) {
      // Separate timers keep a task that throws from affecting the others.
      List.copyOf(postponed).forEach(timer -> timer.runAfter(Duration.ZERO));
      postponed.clear();
    }
  }

  public boolean isIdle() {
    return idle;
  }

  /// Runs the task after `delay`, or after at most [#IDLE_INTERVAL] if the node is idle.
  public Timer after(Duration delay, Runnable task) {
    return after(delay, IDLE_INTERVAL, task);
  }

  /// Runs the task after `delay`, or after at most `idleDelay` if the node is idle.
  public Timer after(Duration delay, Duration idleDelay, Runnable task) {
    return new PacedTimer(delay, idleDelay, task);
  }

  /// Repeats [#after(Duration, Runnable)].
  public Timer every(Duration period, Runnable task) {
    return every(period, IDLE_INTERVAL, task);
  }

  /// Repeats [#after(Duration, Duration, Runnable)].
  public Timer every(Duration period, Duration idlePeriod, Runnable task) {
    return new RepeatingTimer(period, idlePeriod, task);
  }

  /// Stops following the node's state. Needed only by a pacer that ends before its environment.
  public void close() {
    subscription.cancel();
  }

  private final class PacedTimer implements Timer {
    private final Runnable task;
    private Timer scheduled;

    PacedTimer(Duration delay, Duration idleDelay, Runnable task) {
      this.task = task;
      scheduled = env.after(delay, () -> onDue(idleDelay.minus(delay), idleDelay));
    }

    private void onDue(Duration tolerance, Duration idleDelay) {
      var wait = idleDelay.compareTo(IDLE_INTERVAL) < 0 ? tolerance : roundDown(tolerance);
      if (idle && wait.isPositive()) {
        postponed.add(this);
        runAfter(wait);
      } else {
        task.run();
      }
    }

    /// Shortens the delay so that it ends on a multiple of the idle interval.
    private Duration roundDown(Duration delay) {
      long endMillis = Math.floorDiv(env.nanos(), 1_000_000) + delay.toMillis();
      return delay.minusMillis(Math.floorMod(endMillis, IDLE_INTERVAL.toMillis()));
    }

    void runAfter(Duration delay) {
      scheduled.cancel();
      scheduled =
          env.after(
              delay,
              () -> {
                postponed.remove(this);
                task.run();
              });
    }

    @Override
    public boolean cancel() {
      postponed.remove(this);
      return scheduled.cancel();
    }
  }

  private final class RepeatingTimer implements Timer {
    private final Duration period;
    private final Duration idlePeriod;
    private final Runnable task;
    private Timer next;

    RepeatingTimer(Duration period, Duration idlePeriod, Runnable task) {
      this.period = period;
      this.idlePeriod = idlePeriod;
      this.task = task;
      next = after(period, idlePeriod, this::run);
    }

    private void run() {
      next = after(period, idlePeriod, this::run);
      task.run();
    }

    @Override
    public boolean cancel() {
      return next.cancel();
    }
  }
}
