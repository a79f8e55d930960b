package io.kintsugi.common.transfer;

import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.InvariantCheck.ThreadConfinement;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.core.diagnostics.TraceContext;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Shares the memory of one `object` or `tree` instance among its reads and writes. Confined to its
/// context.
///
/// A permit covers data in flight, not a request. A download that waits for its client marks its
/// permit as idle, and loses it when another transfer needs the memory. Writes cannot give memory
/// back, so they never get the last eighth, and those that a client can stall not the last quarter.
/// Downloads and staged uploads therefore keep moving whatever the clients do.
public final class TransferMemoryLimiter {
  /// How long a permit must be idle before it is revoked. A fast client is back sooner.
  private static final Duration REVOKE_AFTER = Duration.ofMillis(20);

  /// Reading ahead is optional, so it takes memory only from downloads that are clearly slow.
  private static final Duration REVOKE_FOR_READ_AHEAD_AFTER = Duration.ofMillis(250);

  /// How long a download may go on reading ahead while others wait.
  private static final Duration READ_AHEAD_TURN = Duration.ofMillis(100);

  /// Client writes count as moving for this long after a large one has been admitted.
  private static final Duration CLIENT_WRITE_TURNOVER = Duration.ofSeconds(2);

  /// More read-ahead than this would be held for slow clients, and would push the blocks of fast
  /// ones out of the off-heap pool.
  private static final int READ_AHEAD_DIVISOR = 4;

  private static final long MIN_READ_AHEAD_SHARE_BYTES = 32 << 20;
  private static final int BRIEF_RESERVE_DIVISOR = 8;
  private static final int SMALL_WRITE_DIVISOR = 64;

  public enum Use {
    /// A few blocks of a download, or a small write. It may use the whole budget.
    BRIEF,
    /// The read-ahead of a download. It is granted only while no transfer waits, and all of them
    /// together get a quarter of a large budget.
    READ_AHEAD,
    /// A write whose data is at hand: a staged upload, a copy or a restripe.
    WRITE,
    /// An upload that keeps its memory for as long as its client takes.
    CLIENT_WRITE
  }

  private final ThreadConfinement confinement = new ThreadConfinement();
  private final RuntimeEnvironment env;
  private final long budgetBytes;
  private final long briefReserveBytes;
  private final long clientWriteBytes;
  private final Counter waits;
  private final Counter revocations;
  private final Map<Use, Long> usedBytes = new EnumMap<>(Use.class);
  private final FairQueue<Waiter> briefQueue = new FairQueue<>();
  private final FairQueue<Waiter> writeQueue = new FairQueue<>();
  private final FairQueue<Waiter> clientWriteQueue = new FairQueue<>();

  /// The longest idle comes first.
  private final LinkedHashSet<Permit> idle = new LinkedHashSet<>();

  private long lastClientWriteNanos;

  private boolean admitting;
  private boolean retryScheduled;

  public TransferMemoryLimiter(RuntimeEnvironment env, long budgetBytes, MeterRegistry meters) {
    this(env, budgetBytes, budgetBytes - 2 * (budgetBytes / BRIEF_RESERVE_DIVISOR), meters);
  }

  /// @param clientWriteBytes how much large uploads that a client can stall may hold; at most three
  ///   quarters of the budget
  public TransferMemoryLimiter(
      RuntimeEnvironment env, long budgetBytes, long clientWriteBytes, MeterRegistry meters) {
    this.clientWriteBytes = clientWriteBytes;
    waits =
        Counter.builder("kintsugi.transfer.memory.waits")
            .description("Times that a transfer had to wait for memory")
            .register(meters);
    revocations =
        Counter.builder("kintsugi.transfer.memory.revocations")
            .description(
                "Times that a download dropped its unsent data while it waited for its client")
            .register(meters);
    this.env = env;
    this.budgetBytes = budgetBytes;
    briefReserveBytes = budgetBytes / BRIEF_RESERVE_DIVISOR;
  }

  /// Returns the use under which a write of this cost waits.
  public Use useOfWrite(long costBytes) {
    return isSmall(costBytes) ? Use.BRIEF : Use.WRITE;
  }

  private boolean isSmall(long costBytes) {
    return costBytes <= budgetBytes / SMALL_WRITE_DIVISOR;
  }

  /// Returns false if slow clients hold the memory for client writes.
  public boolean areClientWritesMoving() {
    return used(Use.CLIENT_WRITE) == 0
        || env.nanos() - lastClientWriteNanos < CLIENT_WRITE_TURNOVER.toNanos();
  }

  /// Returns a permit if one is available without waiting or overtaking, and otherwise null.
  public @Nullable Permit tryAcquire(Use use, long costBytes) {
    assert confinement.holds();
    boolean behindWrites =
        switch (use) {
          case BRIEF, READ_AHEAD -> false;
          case WRITE -> writeQueue.size() > 0;
          case CLIENT_WRITE ->
              !isSmall(costBytes) && writeQueue.size() + clientWriteQueue.size() > 0;
        };
    return behindWrites || hasWaitersForMemory() ? null : tryGrant(use, costBytes);
  }

  /// Waits for a permit. Callers take turns.
  ///
  /// @param maxWait after this time the result fails with UNAVAILABLE and the reason SLOW_DOWN
  public Acquisition acquire(Use use, long costBytes, @Nullable String caller, Duration maxWait) {
    var permit = tryAcquire(use, costBytes);
    if (permit != null) {
      return new Acquisition(Future.succeededFuture(permit), () -> {});
    }
    if (maxWait.isZero()) {
      return new Acquisition(Future.failedFuture(slowDown()), () -> {});
    }
    var queue =
        switch (use) {
          case BRIEF, READ_AHEAD -> briefQueue;
          case WRITE -> writeQueue;
          case CLIENT_WRITE -> clientWriteQueue;
        };
    var waiter = new Waiter(use, costBytes, TraceContext.newPromise());
    Consumer<KintsugiException> withdraw =
        reason -> {
          if (queue.remove(caller, waiter)) {
            waiter.granted().fail(reason);
            admitWaiting();
          }
        };
    queue.add(caller, waiter);
    waits.increment();
    RequestWaits.at(RequestWaits.QUEUE).during(waiter.granted().future());
    var timer = env.after(maxWait, () -> withdraw.accept(slowDown()));
    admitWaiting();
    return new Acquisition(
        waiter.granted().future().onComplete(_ -> timer.cancel()),
        () -> withdraw.accept(KintsugiException.cancelled("The transfer has ended")));
  }

  /// A request for a permit.
  ///
  /// @param cancel fails `permit` with CANCELLED if it is still awaited
  public record Acquisition(Future<Permit> permit, Runnable cancel) {}

  private record Waiter(Use use, long costBytes, Promise<Permit> granted) {}

  private static KintsugiException slowDown() {
    return KintsugiException.unavailable(
        "The memory budget for transfers is exhausted. Reduce the request rate.",
        FailureReason.SLOW_DOWN);
  }

  /// A write that waits for other writes does not count, because free memory would not help it.
  private boolean hasWaitersForMemory() {
    return briefQueue.size() > 0 || nextWrite() != null;
  }

  /// Returns the write whose turn it is, unless the writes have used up their share.
  private @Nullable Waiter nextWrite() {
    var waiter = nextWriteQueue().peek();
    return waiter != null && isWithinShare(waiter.use(), waiter.costBytes()) ? waiter : null;
  }

  /// Staged uploads go first, because their clients are waiting for the response.
  private FairQueue<Waiter> nextWriteQueue() {
    return writeQueue.size() > 0 ? writeQueue : clientWriteQueue;
  }

  private boolean isWithinShare(Use use, long costBytes) {
    long chargedBytes = charge(use, costBytes);
    boolean writesFit =
        used(Use.WRITE) + used(Use.CLIENT_WRITE) + chargedBytes <= writeShareBytes();
    return switch (use) {
      case BRIEF, READ_AHEAD -> true;
      case WRITE -> writesFit;
      case CLIENT_WRITE ->
          writesFit && used(Use.CLIENT_WRITE) + chargedBytes <= clientShareBytes(costBytes);
    };
  }

  private long writeShareBytes() {
    return budgetBytes - briefReserveBytes;
  }

  /// Small uploads may go a little further, so that large ones do not force them to be staged.
  private long clientShareBytes(long costBytes) {
    return clientWriteBytes + (isSmall(costBytes) ? briefReserveBytes / 2 : 0);
  }

  /// A write that is larger than all it can ever get is charged that much, and so runs alone.
  private long charge(Use use, long costBytes) {
    return switch (use) {
      case BRIEF, READ_AHEAD -> costBytes;
      case WRITE -> Math.min(costBytes, writeShareBytes() - used(Use.CLIENT_WRITE));
      case CLIENT_WRITE -> Math.min(costBytes, clientShareBytes(costBytes));
    };
  }

  private boolean fits(Use use, long chargedBytes) {
    return switch (use) {
      // One always runs, even if it is larger than the reserve.
      case BRIEF -> usedBytes() + chargedBytes <= budgetBytes || used(Use.BRIEF) == 0;
      case READ_AHEAD -> usedBytes() + chargedBytes <= budgetBytes - briefReserveBytes;
      case WRITE, CLIENT_WRITE -> usedBytes() + chargedBytes <= budgetBytes;
    };
  }

  /// Revokes idle permits as needed. Returns null if that is not enough.
  private @Nullable Permit tryGrant(Use use, long costBytes) {
    if (!isWithinShare(use, costBytes) || (use == Use.READ_AHEAD && !freeReadAhead(costBytes))) {
      return null;
    }
    long chargedBytes = charge(use, costBytes);
    var minIdleTime = use == Use.READ_AHEAD ? REVOKE_FOR_READ_AHEAD_AFTER : REVOKE_AFTER;
    while (!fits(use, chargedBytes)) {
      if (idle.isEmpty() || !idle.getFirst().isIdleFor(minIdleTime)) {
        return null;
      }
      idle.getFirst().revoke();
    }
    if (use == Use.CLIENT_WRITE && !isSmall(costBytes)) {
      lastClientWriteNanos = env.nanos();
    }
    return new Permit(use, chargedBytes);
  }

  /// Revokes the read-ahead of slow downloads until this much fits into the share for reading
  /// ahead.
  private boolean freeReadAhead(long costBytes) {
    long shareBytes = Math.max(budgetBytes / READ_AHEAD_DIVISOR, MIN_READ_AHEAD_SHARE_BYTES);
    while (used(Use.READ_AHEAD) > Math.max(0, shareBytes - costBytes)) {
      var longestIdle = idle.stream().filter(permit -> permit.use == Use.READ_AHEAD).findFirst();
      if (longestIdle.isEmpty() || !longestIdle.get().isIdleFor(REVOKE_FOR_READ_AHEAD_AFTER)) {
        return false;
      }
      longestIdle.get().revoke();
    }
    return true;
  }

  private void admitWaiting() {
    assert confinement.holds();
    // A transfer that is admitted may acquire or release at once.
    if (admitting) {
      return;
    }
    admitting = true;
    try {
      boolean admitted = true;
      while (admitted) {
        admitted = admitNext();
      }
    } finally {
      admitting = false;
    }
    if (hasWaitersForMemory() && !retryScheduled) {
      retryScheduled = true;
      env.after(
          REVOKE_AFTER,
          () -> {
            retryScheduled = false;
            admitWaiting();
          });
    }
  }

  /// While a write waits for memory, brief uses get only their reserve. They would otherwise take
  /// every byte as soon as it is free.
  private boolean admitNext() {
    if (nextWrite() == null) {
      return admit(briefQueue);
    }
    return admit(nextWriteQueue()) || (used(Use.BRIEF) < briefReserveBytes && admit(briefQueue));
  }

  private boolean admit(FairQueue<Waiter> queue) {
    var waiter = queue.peek();
    var permit = waiter == null ? null : tryGrant(waiter.use(), waiter.costBytes());
    if (waiter == null || permit == null) {
      return false;
    }
    queue.removeFirst();
    waiter.granted().complete(permit);
    return true;
  }

  private long used(Use use) {
    return usedBytes.getOrDefault(use, 0L);
  }

  long usedBytes() {
    long totalBytes = 0;
    for (long bytes : usedBytes.values()) {
      totalBytes += bytes;
    }
    return totalBytes;
  }

  int waitingCount() {
    return briefQueue.size() + writeQueue.size() + clientWriteQueue.size();
  }

  /// A memory reservation. Releasing it is idempotent.
  public final class Permit {
    private final Use use;
    private final long grantedNanos = env.nanos();
    private long heldBytes;
    private long idleSinceNanos;
    private Runnable onRevoked = () -> {};

    private Permit(Use use, long bytes) {
      this.use = use;
      setHeldBytes(bytes);
    }

    private void setHeldBytes(long bytes) {
      assert confinement.holds();
      usedBytes.merge(use, bytes - heldBytes, Long::sum);
      heldBytes = bytes;
    }

    /// Allows the limiter to take the permit back until [#markBusy] is called.
    ///
    /// @param dropData frees the memory; it must not call the limiter
    public void markIdle(Runnable dropData) {
      assert confinement.holds();
      onRevoked = dropData;
      idleSinceNanos = env.nanos();
      idle.addLast(this);
    }

    public void markBusy() {
      assert confinement.holds();
      idle.remove(this);
    }

    /// Returns whether the holder should stop reading ahead, because others are waiting.
    public boolean isTurnOver() {
      return use == Use.READ_AHEAD
          && hasWaitersForMemory()
          && env.nanos() - grantedNanos > READ_AHEAD_TURN.toNanos();
    }

    private boolean isIdleFor(Duration time) {
      return env.nanos() - idleSinceNanos >= time.toNanos();
    }

    private void revoke() {
      revocations.increment();
      markBusy();
      setHeldBytes(0);
      onRevoked.run();
    }

    /// Releases what exceeds this size.
    public void shrinkTo(long bytes) {
      setHeldBytes(Math.min(heldBytes, bytes));
      admitWaiting();
    }

    public void release() {
      markBusy();
      shrinkTo(0);
    }
  }
}
