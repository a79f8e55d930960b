package io.kintsugi.common.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.transfer.TransferMemoryLimiter.Permit;
import io.kintsugi.common.transfer.TransferMemoryLimiter.Use;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.diagnostics.TraceContext;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.internal.ContextInternal;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

class TransferMemoryLimiterTest {
  private static final long MIB = 1 << 20;
  private static final Duration MAX_WAIT = Duration.ofSeconds(20);

  private final SimulatedTime time = new SimulatedTime(null);
  private final TransferMemoryLimiter limiter =
      new TransferMemoryLimiter(time, 64 * MIB, new SimpleMeterRegistry());

  private Future<Permit> acquire(Use use, long mebibytes) {
    return limiter.acquire(use, mebibytes * MIB, "", MAX_WAIT).permit();
  }

  @Test
  @DisplayName("F2: large writes do not starve downloads and small requests")
  void writesLeaveAReserve() {
    int granted = 0;
    for (int i = 0; i < 20; i++) {
      granted += acquire(Use.WRITE, 8).succeeded() ? 1 : 0;
    }

    assertThat(granted).isEqualTo(7);
    for (int i = 0; i < 8; i++) {
      assertThat(acquire(Use.BRIEF, 1).succeeded()).as("request " + i).isTrue();
    }
    assertThat(acquire(Use.BRIEF, 1).isComplete()).isFalse();
  }

  @Test
  void longestIdlePermitIsRevokedForAWaiter() {
    var revoked = new ArrayList<String>();
    var first = acquire(Use.BRIEF, 30).result();
    var second = acquire(Use.BRIEF, 30).result();
    second.markIdle(() -> revoked.add("second"));
    first.markIdle(() -> revoked.add("first"));

    var waiter = acquire(Use.BRIEF, 30);
    assertThat(waiter.isComplete()).isFalse();
    time.advance(Duration.ofMillis(20));

    assertThat(waiter.succeeded()).isTrue();
    assertThat(revoked).containsExactly("second");
    assertThat(limiter.usedBytes()).isEqualTo(60 * MIB);
  }

  @Test
  void permitThatIsBusyAgainIsKeptAndTheWaiterTimesOut() {
    var permit = acquire(Use.BRIEF, 60).result();
    permit.markIdle(() -> {});
    permit.markBusy();

    var waiter = acquire(Use.BRIEF, 30);
    time.advance(MAX_WAIT);

    assertThat(KintsugiException.from(waiter.cause()).is(FailureReason.SLOW_DOWN)).isTrue();
    assertThat(limiter.waitingCount()).isZero();
  }

  @Test
  void readAheadEndsItsTurnOnlyWhileOthersWait() {
    var readAhead = Objects.requireNonNull(limiter.tryAcquire(Use.READ_AHEAD, 50 * MIB));
    acquire(Use.BRIEF, 1);
    time.advance(Duration.ofSeconds(1));
    assertThat(readAhead.isTurnOver()).isFalse();

    var waiter = limiter.acquire(Use.BRIEF, 20 * MIB, "", MAX_WAIT);
    assertThat(readAhead.isTurnOver()).isTrue();
    assertThat(limiter.tryAcquire(Use.READ_AHEAD, MIB)).isNull();

    waiter.cancel().run();
    assertThat(readAhead.isTurnOver()).isFalse();
  }

  @Test
  void slowDownloadsHoldAtMostAQuarterOfALargeBudgetForReadAhead() {
    var large = new TransferMemoryLimiter(time, 512 * MIB, new SimpleMeterRegistry());
    var revoked = new ArrayList<String>();
    Objects.requireNonNull(large.tryAcquire(Use.BRIEF, MIB)).markIdle(() -> revoked.add("brief"));
    for (int i = 0; i < 16; i++) {
      var name = "slow " + i;
      Objects.requireNonNull(large.tryAcquire(Use.READ_AHEAD, 8 * MIB))
          .markIdle(() -> revoked.add(name));
    }
    assertThat(large.tryAcquire(Use.READ_AHEAD, 8 * MIB)).isNull();

    time.advance(Duration.ofMillis(250));

    assertThat(large.tryAcquire(Use.READ_AHEAD, 8 * MIB)).isNotNull();
    assertThat(revoked).containsExactly("slow 0");
    assertThat(large.usedBytes()).isEqualTo(129 * MIB);
  }

  @Test
  void waiterContinuesUnderItsOwnTrace() {
    var vertx = Vertx.vertx();
    try {
      var context = (ContextInternal) vertx.getOrCreateContext();
      Promise<Permit> granted = Promise.promise();
      context.runOnContext(_ -> acquire(Use.BRIEF, 60).onComplete(granted));
      var held = granted.future().await();
      Promise<String> trace = Promise.promise();
      context
          .duplicate()
          .runOnContext(_ -> {
            TraceContext.set("waiter");
            acquire(Use.BRIEF, 30).map(_ -> "" + TraceContext.current()).onComplete(trace);
          });
      context
          .duplicate()
          .runOnContext(_ -> {
            TraceContext.set("holder");
            held.release();
          });

      assertThat(trace.future().await()).isEqualTo("waiter");
    } finally {
      vertx.close().await();
    }
  }

  @Test
  void streamOfBriefUsesDoesNotStarveAWrite() {
    var running = new ArrayDeque<Future<Permit>>();
    for (int i = 0; i < 200; i++) {
      running.add(acquire(Use.BRIEF, 2));
    }
    var write = acquire(Use.WRITE, 16);

    for (int i = 0; i < 8; i++) {
      running.remove().result().release();
    }

    assertThat(write.succeeded()).isTrue();
  }

  @Test
  void writeLargerThanTheBudgetRunsAlone() {
    var large = acquire(Use.WRITE, 100);
    var next = acquire(Use.WRITE, 2);
    assertThat(next.isComplete()).isFalse();
    assertThat(acquire(Use.BRIEF, 2).succeeded()).isTrue();

    large.result().release();

    assertThat(next.succeeded()).isTrue();
  }

  @Test
  void stalledUploadsLeaveRoomForStagedAndSmallOnes() {
    while (limiter.tryAcquire(Use.CLIENT_WRITE, 8 * MIB) != null) {
      assertThat(limiter.areClientWritesMoving()).isTrue();
    }
    time.advance(Duration.ofSeconds(2));

    assertThat(limiter.areClientWritesMoving()).isFalse();
    var small = Objects.requireNonNull(limiter.tryAcquire(Use.CLIENT_WRITE, MIB));
    var staged = acquire(Use.WRITE, 16);
    assertThat(staged.succeeded()).isTrue();
    assertThat(acquire(Use.BRIEF, 8).succeeded()).isTrue();
    small.release();
  }

  @Test
  void callersTakeTurns() {
    var order = new ArrayList<String>();
    var blocker = acquire(Use.BRIEF, 64).result();
    for (var caller : List.of("a", "a", "a", "a", "b", "b", "c")) {
      limiter
          .acquire(Use.BRIEF, 64 * MIB, caller, MAX_WAIT)
          .permit()
          .onSuccess(permit -> {
            order.add(caller);
            permit.release();
          });
    }

    blocker.release();

    assertThat(order).containsExactly("a", "b", "c", "a", "b", "a", "a");
  }
}
