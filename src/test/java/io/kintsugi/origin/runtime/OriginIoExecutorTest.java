package io.kintsugi.origin.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SimulatedTime;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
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
  private final OriginIoExecutor threads =
      new OriginIoExecutor(time, context, "disk-1", "work", DEADLINE, THREADS);
  private final Semaphore begun = new Semaphore(0);
  private final Semaphore ended = new Semaphore(0);
  private final AtomicInteger underWay = new AtomicInteger();

  @AfterEach
  void close() throws Exception {
    ended.release(10_000);
    onContext(() -> {
      threads.close();
      return true;
    });
    vertx.close().await();
  }

  private <T> T onContext(Callable<T> work) throws Exception {
    var done = Promise.<T>promise();
    context.runOnContext(_ -> {
      try {
        done.complete(work.call());
      } catch (Exception e) {
        done.fail(e);
      }
    });
    return done.future().await(20, TimeUnit.SECONDS);
  }

  private Integer work() {
    underWay.incrementAndGet();
    begun.release();
    ended.acquireUninterruptibly();
    return underWay.getAndDecrement();
  }

  private List<Future<Integer>> ask(int times) throws Exception {
    return onContext(() -> {
      var asked = new ArrayList<Future<Integer>>();
      for (int i = 0; i < times; i++) {
        asked.add(threads.run(this::work));
      }
      return asked;
    });
  }

  private void pass(Duration duration) throws Exception {
    onContext(() -> {
      time.pass(duration);
      return true;
    });
  }

  /// Asserts that exactly this many more tasks start.
  private void assertBegun(int more) throws Exception {
    assertThat(begun.tryAcquire(more, 20, TimeUnit.SECONDS)).isTrue();
    assertThat(begun.tryAcquire(50, TimeUnit.MILLISECONDS)).isFalse();
  }

  @Test
  @DisplayName("B4: concurrency ramps up gradually after recovery")
  void whoComesBackIsGivenLittleAtFirst() throws Exception {
    onContext(() -> {
      threads.recovered();
      return true;
    });
    var asked = ask(1000);
    assertBegun(1);
    ended.release();
    assertBegun(1);
    pass(OriginIoExecutor.STEP);
    assertBegun(1);
    pass(OriginIoExecutor.STEP);
    assertBegun(2);
    pass(OriginIoExecutor.STEP);
    assertBegun(0);
    ended.release(1000);
    for (var one : asked) {
      assertThat(one.await(20, TimeUnit.SECONDS)).isBetween(1, THREADS);
    }
  }

  @Test
  @DisplayName("B4: a stall is reported before tasks time out")
  void silence() throws Exception {
    var looks = new AtomicInteger();
    onContext(() -> {
      threads.whenSilent(looks::incrementAndGet);
      return true;
    });
    pass(DEADLINE);
    var asked = new ArrayList<>(ask(1));
    begun.acquire();
    pass(OriginIoExecutor.SILENCE);
    asked.addAll(ask(1));
    assertThat(looks).hasValue(0);
    pass(Duration.ofMillis(1));
    asked.addAll(ask(2));
    assertThat(looks).hasValue(1);
    ended.release();
    Future.any(asked).await(20, TimeUnit.SECONDS);
    pass(OriginIoExecutor.SILENCE);
    ask(1);
    assertThat(looks).hasValue(1);
  }

  @Test
  @DisplayName("Tasks that cannot start in time are rejected immediately")
  void whatCannotBeBegunInTimeIsRefused() throws Exception {
    // Bring the average task duration to eight seconds.
    for (int i = 0; i < 100; i++) {
      var one = ask(1).getFirst();
      begun.acquire();
      pass(Duration.ofSeconds(8));
      ended.release();
      one.await(20, TimeUnit.SECONDS);
    }
    var asked = ask(100);
    var refused = asked.stream().filter(Future::failed).toList();
    assertThat(refused).hasSize(100 - 4 * THREADS);
    assertThat(KintsugiException.from(refused.getFirst().cause()).code())
        .isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(refused.getFirst().cause()).hasMessageContaining("overloaded");
    ended.release(100);
    for (var one : asked.subList(0, 4 * THREADS)) {
      one.await(20, TimeUnit.SECONDS);
    }
  }
}
