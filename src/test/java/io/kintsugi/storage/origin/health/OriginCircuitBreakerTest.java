package io.kintsugi.storage.origin.health;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/// Tests the open period and the trial calls of the circuit breaker (B6). Each step runs as one
/// event loop task, so that the breaker's timer cannot interleave.
@ExtendWith(VertxExtension.class)
class OriginCircuitBreakerTest {
  private static final Duration SLOW_THRESHOLD = Duration.ofSeconds(1);
  private static final long SLOW_NANOS = SLOW_THRESHOLD.toNanos() + 1;

  private Context context;
  private OriginCircuitBreaker breaker;

  @BeforeEach
  void setUp(Vertx vertx) {
    context = vertx.getOrCreateContext();
    var env = call(() -> VertxEnvironment.of(vertx, TestVerticles.PROCESS));
    breaker = new OriginCircuitBreaker(vertx, env, "nas", IoOperationType.READ, SLOW_THRESHOLD);
  }

  private <T> T call(Supplier<T> step) {
    return CompletableFuture.supplyAsync(step, task -> context.runOnContext(_ -> task.run()))
        .join();
  }

  private void run(Runnable step) {
    CompletableFuture.runAsync(step, task -> context.runOnContext(_ -> task.run())).join();
  }

  private void trip() {
    for (int i = 0; i < 10; i++) {
      breaker.recordLatency(SLOW_NANOS);
    }
  }

  private boolean admitsCall() {
    return !breaker.execute(() -> Promise.promise().future()).failed();
  }

  private String state() {
    return breaker.stats().state();
  }

  @Test
  void closesAfterOpenPeriodAndThreeSuccessfulTrials() {
    run(() -> {
      trip();
      assertThat(admitsCall()).isFalse();
      assertThat(breaker.stats().openUntil()).isNotNull();
    });
    await().atMost(Duration.ofMinutes(1)).until(() -> call(this::state).equals("half-open"));
    run(() -> {
      for (int i = 0; i < CircuitBreakerWindow.TRIALS; i++) {
        assertThat(admitsCall()).isTrue();
      }
      assertThat(admitsCall()).isFalse();
      for (int i = 0; i < CircuitBreakerWindow.TRIALS; i++) {
        assertThat(state()).isEqualTo("half-open");
        breaker.recordLatency(1);
      }
      assertThat(state()).isEqualTo("closed");
      assertThat(admitsCall()).isTrue();
      assertThat(breaker.stats().openings()).isEqualTo(1);
      assertThat(breaker.stats().rejected()).isEqualTo(2);
    });
  }

  @Test
  void finishedTrialFreesItsSlot() {
    run(() -> {
      trip();
      breaker.onProbeSucceeded(1, true);
    });
    for (int i = 0; i <= CircuitBreakerWindow.TRIALS; i++) {
      assertThat(call(() -> breaker.execute(() -> Future.succeededFuture("ok"))).await())
          .isEqualTo("ok");
    }
  }

  @Test
  void failedOrSlowTrialReopens() {
    run(() -> {
      trip();
      breaker.onProbeSucceeded(1, true);
      breaker.recordFailure(KintsugiException.of(FailureCode.UNAVAILABLE, "I/O error"));
      assertThat(admitsCall()).isFalse();
      breaker.onProbeSucceeded(1, true);
      breaker.recordLatency(SLOW_NANOS);
      assertThat(admitsCall()).isFalse();
      assertThat(breaker.stats().openings()).isEqualTo(3);
    });
  }

  @Test
  void onlyRecoveryEndsTheOpenPeriodEarly() {
    run(() -> {
      breaker.onProbeSucceeded(1, true);
      assertThat(state()).isEqualTo("closed");
      trip();
      breaker.onProbeSucceeded(1, false);
      assertThat(state()).isEqualTo("open");
      breaker.onProbeSucceeded(1, true);
      assertThat(admitsCall()).isTrue();
      breaker.onProbeSucceeded(1, false);
      breaker.onProbeSucceeded(1, false);
      assertThat(state()).isEqualTo("closed");
    });
  }
}
