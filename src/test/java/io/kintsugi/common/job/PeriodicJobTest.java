package io.kintsugi.common.job;

import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.maintenance.JobContract;
import io.kintsugi.contract.maintenance.JobContract.GetJob;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests scheduling and reporting with a simulated clock.
class PeriodicJobTest {
  private final Vertx vertx = Vertx.vertx();
  private final SimulatedTime time =
      new SimulatedTime(VertxEnvironment.of(vertx, TestVerticles.PROCESS));
  private final List<Long> startSeconds = new ArrayList<>();
  private final Promise<Void> slowRun = Promise.promise();
  private Supplier<Future<?>> work = Future::succeededFuture;
  private final PeriodicJob job =
      new PeriodicJob(
          time,
          TaskKind.GC,
          () -> {
            startSeconds.add(time.nanos() / 1_000_000_000);
            return work.get();
          });

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private TaskSummary.Runs runs() {
    return requireNonNull(job.summary().runs());
  }

  @Test
  void fixedRateSkipsRunsThatFallDueDuringAnother() {
    work = slowRun::future;
    job.every(ofSeconds(10)).firstAfter(ofSeconds(1)).start();
    time.advance(ofSeconds(25));
    var joined = job.runNow();
    assertThat(job.summary().state()).isEqualTo(TaskState.RUNNING);
    assertThat(joined.isComplete()).isFalse();

    slowRun.complete();
    time.advance(ofSeconds(15));

    assertThat(joined.succeeded()).isTrue();
    assertThat(startSeconds).containsExactly(1L, 30L, 40L);
  }

  @Test
  void catchingUpMakesUpForMissedRunsOnce() {
    work = slowRun::future;
    job.every(ofSeconds(10)).catchingUp().start();
    time.advance(ofSeconds(45));
    slowRun.complete();
    assertThat(startSeconds).containsExactly(10L, 45L);
  }

  @Test
  void pauseCountsFromTheEndOfAnyRun() {
    work = slowRun::future;
    job.firstAfter(ofSeconds(5)).pausing(() -> ofSeconds(60)).start();
    time.advance(ofSeconds(100));
    slowRun.complete();
    time.advance(ofSeconds(70));
    job.runNow();
    time.advance(ofSeconds(60));
    assertThat(startSeconds).containsExactly(5L, 160L, 170L, 230L);
  }

  @Test
  void failuresBackOffAndMarkTheJobFailingUntilItSucceeds() {
    job.every(ofDays(1)).withBackoff().start().runNow();
    var firstSuccess = runs().lastSuccess();
    work = () -> PeriodicJob.outcome("disk is full");
    time.advance(ofDays(1).plusMinutes(1));
    assertThat(job.summary().state()).isEqualTo(TaskState.IDLE);
    time.advance(ofMinutes(2));
    assertThat(job.summary().state()).isEqualTo(TaskState.FAILING);
    assertThat(runs())
        .isEqualTo(new TaskSummary.Runs(time.clock().instant(), firstSuccess, "disk is full", 3));

    work = slowRun::future;
    time.advance(ofMinutes(4));
    assertThat(job.summary().state()).as("during the next attempt").isEqualTo(TaskState.FAILING);
    slowRun.complete();

    var now = time.clock().instant();
    assertThat(runs()).isEqualTo(new TaskSummary.Runs(now, now, null, 0));
    time.advance(ofHours(23));
    assertThat(job.summary().state()).isEqualTo(TaskState.IDLE);
    assertThat(startSeconds).containsExactly(0L, 86_400L, 86_460L, 86_580L, 86_820L);
  }

  @Test
  void exceptionIsAFailureAndKeepsTheSchedule() {
    work =
        () -> {
          throw new IllegalStateException();
        };
    job.firstAfter(ofSeconds(1)).pausing(() -> ofSeconds(1)).start();
    time.advance(ofSeconds(4));
    assertThat(runs().consecutiveFailures()).isEqualTo(4);
  }

  @Test
  void runWithoutProgressIsStalledButNotRepeated() {
    work = slowRun::future;
    job.every(ofMinutes(1)).stalledAfter(ofMinutes(10)).start().runNow();
    time.advance(ofMinutes(9));
    job.monitor().recordProgress();
    time.advance(ofMinutes(9));
    assertThat(job.summary().state()).isEqualTo(TaskState.RUNNING);

    time.advance(ofMinutes(2));

    assertThat(job.summary().state()).isEqualTo(TaskState.STALLED);
    assertThat(startSeconds).hasSize(1);
    slowRun.complete();
    assertThat(job.summary().state()).isEqualTo(TaskState.IDLE);
  }

  @Test
  void deferredAndCancelledRunsAreNeitherSuccessesNorFailures() {
    work = () -> PeriodicJob.defer("the catalog is fenced");
    job.every(ofMinutes(1)).start();
    time.advance(ofHours(1));
    assertThat(job.summary().state()).isEqualTo(TaskState.WAITING);
    assertThat(job.summary().reason()).isEqualTo("the catalog is fenced");

    work = () -> Future.failedFuture(KintsugiException.of(FailureCode.CANCELLED, "Cancelled"));
    time.advance(ofHours(1));

    assertThat(job.summary().state()).isEqualTo(TaskState.IDLE);
    assertThat(runs()).isEqualTo(new TaskSummary.Runs(time.clock().instant(), null, null, 0));
  }

  @Test
  void stoppedJobNeitherRunsNorResponds() {
    var call = JobContract.of(TaskKind.GC, null);
    work = slowRun::future;
    job.every(ofSeconds(1)).start().runNow();
    job.runAgain();
    time.bus().registered().await();
    assertThat(time.bus().request(call, new GetJob()).await().job()).isEqualTo(job.summary());

    job.stop();
    slowRun.complete();
    job.runNow();
    time.advance(ofMinutes(1));

    assertThat(startSeconds).hasSize(1);
    assertThatThrownBy(() -> time.bus().request(call, new GetJob()).await())
        .hasMessageContaining("No handler");
  }

  @Test
  void runThatMeetsTheCatalogFenceWaits() {
    job.every(ofMinutes(1)).start();
    for (var reason : List.of(FailureReason.CATALOG, FailureReason.CATALOG_BEHIND)) {
      work = () -> Future.failedFuture(KintsugiException.of(FailureCode.UNAVAILABLE, "No", reason));
      time.advance(ofMinutes(5));
      assertThat(job.summary().state()).isEqualTo(TaskState.WAITING);
      assertThat(job.summary().reason()).isEqualTo("No");
      assertThat(runs().consecutiveFailures()).isZero();
    }

    work = () -> PeriodicJob.outcome("The catalog is fenced");
    time.advance(ofMinutes(5));
    assertThat(job.summary().state()).as("the text does not count").isEqualTo(TaskState.FAILING);
  }
}
