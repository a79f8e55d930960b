package io.kintsugi.storage.origin.io;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.network.ConnectionProgress;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.bus.ProgressCheck;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests admission control with simulated time and real threads.
@Timeout(60)
class OriginIoExecutorTest {
  private static final int THREADS = 4;
  private static final Duration DEADLINE = Duration.ofSeconds(30);

  private final Vertx vertx = Vertx.vertx();
  private final Context context = vertx.getOrCreateContext();
  private final SimulatedTime time = new SimulatedTime(null);
  private final OriginIoExecutor executor =
      new OriginIoExecutor(time, context, "disk-1", "work", DEADLINE, THREADS);
  private final Semaphore started = new Semaphore(0);
  private final Semaphore finishPermits = new Semaphore(0);
  private final AtomicInteger running = new AtomicInteger();

  private volatile boolean transferEnded;

  @AfterEach
  void close() throws Exception {
    transferEnded = true;
    finishPermits.release(10_000);
    onContext(() -> {
      executor.close();
      return true;
    });
    vertx.close().await();
  }

  private <T> T onContext(Callable<T> task) throws Exception {
    var done = Promise.<T>promise();
    context.runOnContext(_ -> {
      try {
        done.complete(task.call());
      } catch (Exception e) {
        done.fail(e);
      }
    });
    return done.future().await(20, TimeUnit.SECONDS);
  }

  private Integer blockingTask() {
    running.incrementAndGet();
    started.release();
    finishPermits.acquireUninterruptibly();
    return running.getAndDecrement();
  }

  private List<Future<Integer>> submit(int times) throws Exception {
    return onContext(() -> {
      var futures = new ArrayList<Future<Integer>>();
      for (int i = 0; i < times; i++) {
        futures.add(executor.run(this::blockingTask));
      }
      return futures;
    });
  }

  private void advance(Duration duration) throws Exception {
    onContext(() -> {
      time.advance(duration);
      return true;
    });
  }

  /// Asserts that exactly this many more tasks start.
  private void assertStarted(int count) throws Exception {
    assertThat(started.tryAcquire(count, 20, TimeUnit.SECONDS)).isTrue();
    assertThat(started.tryAcquire(50, TimeUnit.MILLISECONDS)).isFalse();
  }

  @Test
  @DisplayName("B4: concurrency ramps up gradually after recovery")
  void concurrencyRampsUpAfterRecovery() throws Exception {
    onContext(() -> {
      executor.beginSlowStart();
      return true;
    });
    var futures = submit(1000);
    assertStarted(1);
    finishPermits.release();
    assertStarted(1);
    advance(OriginIoExecutor.RAMP_UP_INTERVAL);
    assertStarted(1);
    advance(OriginIoExecutor.RAMP_UP_INTERVAL);
    assertStarted(2);
    advance(OriginIoExecutor.RAMP_UP_INTERVAL);
    assertStarted(0);
    finishPermits.release(1000);
    for (var future : futures) {
      assertThat(future.await(20, TimeUnit.SECONDS)).isBetween(1, THREADS);
    }
  }

  @Test
  @DisplayName("B4: a stall is reported before tasks time out")
  void stallIsReportedBeforeTimeout() throws Exception {
    var stalls = new AtomicInteger();
    onContext(() -> {
      executor.setStallListener(stalls::incrementAndGet);
      return true;
    });
    advance(DEADLINE);
    var futures = new ArrayList<>(submit(1));
    started.acquire();
    advance(OriginIoExecutor.STALL_THRESHOLD);
    futures.addAll(submit(1));
    assertThat(stalls).hasValue(0);
    advance(Duration.ofMillis(1));
    futures.addAll(submit(2));
    assertThat(stalls).hasValue(1);
    finishPermits.release();
    Future.any(futures).await(20, TimeUnit.SECONDS);
    advance(OriginIoExecutor.STALL_THRESHOLD);
    submit(1);
    assertThat(stalls).hasValue(1);
  }

  @Test
  @DisplayName("Tasks that cannot start in time are rejected immediately")
  void tasksThatCannotStartInTimeAreRejected() throws Exception {
    // Bring the average task duration to eight seconds.
    for (int i = 0; i < 100; i++) {
      var future = submit(1).getFirst();
      started.acquire();
      advance(Duration.ofSeconds(8));
      finishPermits.release();
      future.await(20, TimeUnit.SECONDS);
    }
    var futures = submit(100);
    var rejected = futures.stream().filter(Future::failed).toList();
    assertThat(rejected).hasSize(100 - 4 * THREADS);
    assertThat(KintsugiException.from(rejected.getFirst().cause()).code())
        .isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(rejected.getFirst().cause()).hasMessageContaining("overloaded");
    finishPermits.release(100);
    for (var future : futures.subList(0, 4 * THREADS)) {
      future.await(20, TimeUnit.SECONDS);
    }
  }

  /// Moves a megabyte for each permit until the test ends.
  private Future<Integer> startTransfer() throws Exception {
    var progress = new ConnectionProgress();
    return onContext(() ->
        executor.run(() -> {
          while (!transferEnded) {
            blockingTask();
            progress.count(1 << 20);
            try {
              progress.await(DEADLINE, _ -> true);
            } catch (TimeoutException e) {
              throw new AssertionError(e);
            }
          }
          return 0;
        }));
  }

  private void transferFor(Duration duration) throws Exception {
    advance(duration);
    finishPermits.release();
    started.acquire();
  }

  @Test
  void transferAndTasksBehindItTimeOutOnlyOnceItStops() throws Exception {
    var transfer = startTransfer();
    started.acquire();
    var probes = new OriginIoExecutor(time, context, "disk-1", "probe", DEADLINE, 1);
    probes.shareLineWith(executor);
    var answer = new CompletableFuture<Boolean>();
    var probe = onContext(() -> probes.run(answer::join));

    for (int i = 0; i < 10; i++) {
      transferFor(DEADLINE.dividedBy(2));
    }
    assertThat(transfer.isComplete() || probe.isComplete()).isFalse();
    assertThat(executor.blockedNanos()).isZero();

    advance(DEADLINE);
    assertThat(transfer.failed() && probe.failed()).isTrue();
    answer.complete(true);
  }

  @Test
  void endlessTransferTimesOut() throws Exception {
    var transfer = startTransfer();
    started.acquire();
    for (long i = ProgressCheck.MAX_WAIT.plus(DEADLINE).toSeconds(); i > 0; i -= 15) {
      transferFor(Duration.ofSeconds(15));
    }
    assertThat(transfer.failed()).isTrue();
  }
}
