package io.kintsugi.maintenance.retention;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.ClockVerdict;
import io.kintsugi.contract.maintenance.JobContract;
import io.kintsugi.contract.maintenance.JobContract.GetJob;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ExpirePage;
import io.kintsugi.contract.retention.RetentionContract.ExpiredHistory;
import io.kintsugi.contract.retention.RetentionContract.ExpiredPage;
import io.kintsugi.contract.retention.RetentionContract.RetentionBuckets;
import io.kintsugi.contract.retention.RetentionContract.SweepCursor;
import io.kintsugi.contract.retention.RetentionContract.SweepReport;
import io.kintsugi.contract.retention.RetentionContract.SweepRequest;
import io.kintsugi.contract.retention.RetentionContract.SweepState;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.TransitionContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.testing.FakeLeases;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests sweep scheduling against a stub catalog (A13).
class RetentionVerticleTest {
  private final Vertx vertx = Vertx.vertx();
  private final MessageBus bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
  private final FakeLeases leases = new FakeLeases();
  private final List<ExpirePage> pages = new CopyOnWriteArrayList<>();
  private final List<RetentionContract.ExpireHistory> uploadExpiries = new CopyOnWriteArrayList<>();
  private final List<Boolean> abandonedDryRuns = new CopyOnWriteArrayList<>();
  private final AtomicLong auditBatches = new AtomicLong();
  private volatile long alertAgeMillis;
  private volatile List<String> buckets = List.of("broken", "good");

  @BeforeEach
  void stubCatalog() {
    leases.register(bus);
    bus.handle(
        TransitionContract.LIST_TRANSITION_BUCKETS,
        _ -> Future.succeededFuture(new TransitionContract.TransitionBuckets(List.of())));
    bus.handle(
        RetentionContract.GET_RETENTION_POLICY,
        _ -> Future.succeededFuture(RetentionPolicy.DEFAULT));
    bus.handle(
        RetentionContract.LIST_RETENTION_BUCKETS,
        _ -> Future.succeededFuture(new RetentionBuckets(buckets, List.of("no-rules"))));
    int batch = RetentionContract.ExpireHistory.BATCH_SIZE;
    bus.handle(
        RetentionContract.EXPIRE_AUDIT,
        _ ->
            Future.succeededFuture(
                new ExpiredHistory(auditBatches.getAndDecrement() > 0 ? batch : 0)));
    bus.handle(
        RetentionContract.EXPIRE_ABANDONED_PAGE,
        page -> {
          abandonedDryRuns.add(page.dryRun());
          return Future.succeededFuture(new ExpiredPage(0, List.of(), null));
        });
    bus.handle(
        RetentionContract.EXPIRE_IDLE_UPLOADS,
        request -> {
          uploadExpiries.add(request);
          return Future.succeededFuture(new ExpiredHistory(0));
        });
    bus.handle(
        RetentionContract.EXPIRE_ALERTS,
        request -> {
          alertAgeMillis = request.ageMillis();
          return Future.succeededFuture(new ExpiredHistory(0));
        });
    bus.handle(
        RetentionContract.EXPIRE_PAGE,
        page -> {
          pages.add(page);
          if (page.bucket().equals("first")) {
            buckets = List.of("first", "added");
          }
          if (page.bucket().equals("fenced")) {
            throw KintsugiException.of(FailureCode.UNAVAILABLE, "fenced", FailureReason.CATALOG);
          }
          if (page.bucket().equals("broken")) {
            throw KintsugiException.of(FailureCode.UNAVAILABLE, "database is down");
          }
          return Future.succeededFuture(
              new ExpiredPage(
                  1, List.of(), page.bucket().equals("endless") ? new SweepCursor("k", "") : null));
        });
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private void deploy() {
    vertx
        .deployVerticle(
            new RetentionVerticle()
                .configure(TestVerticles.PROCESS, new RetentionVerticle.Settings(3_600_000, 1)),
            TestVerticles.onVirtualThreads())
        .await();
  }

  private SweepReport call(RpcMethod<SweepRequest, SweepReport> method) {
    return bus.request(method, new SweepRequest()).await();
  }

  private TaskSummary job() {
    return bus.request(JobContract.of(TaskKind.EXPIRY, null), new GetJob()).await().job();
  }

  @Test
  void sweepWithoutRulesAbortsUploadsThatAreIdleForADay() {
    buckets = List.of();
    deploy();

    await()
        .untilAsserted(() ->
            assertThat(uploadExpiries)
                .contains(new RetentionContract.ExpireHistory(86_400_000, false)));
  }

  @Test
  void failureInOneBucketIsReportedAndDoesNotStopOthers() {
    deploy();

    var report =
        await().until(() -> call(RetentionContract.GET_SWEEP), sweep -> sweep.ended() != null);

    assertThat(report.state()).isEqualTo(SweepState.FAILED);
    assertThat(report.error()).isEqualTo("bucket broken: database is down");
    assertThat(job().reason()).isEqualTo(report.error());
    assertThat(pages)
        .extracting(ExpirePage::bucket)
        .containsExactly("broken", "good", "good", "good");
    assertThat(pages).extracting(ExpirePage::epoch).containsOnly(FakeLeases.EPOCH);
  }

  @Test
  void jobWaitsWhileTheCatalogIsFenced() {
    buckets = List.of("fenced");
    deploy();

    await().until(() -> call(RetentionContract.GET_SWEEP), sweep -> sweep.ended() != null);

    assertThat(job().state()).isEqualTo(TaskState.WAITING);
    assertThat(call(RetentionContract.GET_SWEEP).state()).isEqualTo(SweepState.IDLE);
  }

  @Test
  void runningSweepCoversBucketThatGetsRules() {
    buckets = List.of("first");
    deploy();

    var report =
        await().until(() -> call(RetentionContract.GET_SWEEP), sweep -> sweep.ended() != null);

    assertThat(pages).extracting(ExpirePage::bucket).containsOnly("first", "added").hasSize(6);
    assertThat(report.bucketsTotal()).isEqualTo(2);
  }

  @Test
  void cancelledSweepRequestsNoFurtherPages() {
    buckets = List.of("endless");
    deploy();
    await().until(() -> pages.size() > 1);

    assertThat(call(RetentionContract.CANCEL_SWEEP).state()).isEqualTo(SweepState.CANCELLED);

    int limit = pages.size() + 1;
    await().during(Duration.ofMillis(300)).until(() -> pages.size() <= limit);
    await().until(() -> job().state() == TaskState.IDLE);
    assertThat(job().reason()).isNull();
  }

  @Test
  void sweepCanStartRightAfterACancellation() {
    buckets = List.of("endless");
    deploy();
    await().until(() -> pages.size() > 1);
    call(RetentionContract.CANCEL_SWEEP);
    assertThat(call(RetentionContract.START_SWEEP).state()).isEqualTo(SweepState.RUNNING);
  }

  @Test
  void nodeWithoutLeaseDoesNotSweep() {
    leases.otherHolder = "other/1";
    deploy();
    await().during(Duration.ofMillis(300)).until(pages::isEmpty);
  }

  @Test
  void historyAgesByTheTrustedTime() {
    var date = Instant.now();
    var lag = Duration.ofDays(45);
    bus.handle(
        CatalogClockContract.CHECK_CLOCK,
        _ -> Future.succeededFuture(new ClockVerdict(date, date.minus(lag), true, false)));
    deploy();

    await().until(() -> alertAgeMillis >= RetentionPolicy.DEFAULT.alertsMillis() + lag.toMillis());
  }

  @Test
  void backlogOfHistoryIsDeletedInOneSweep() {
    auditBatches.set(3);
    deploy();

    await().until(() -> auditBatches.get() == -1);
  }

  @Test
  void abandonedUploadsAreAbortedOnlyOnRequest() {
    deploy();
    await().until(() -> abandonedDryRuns.equals(List.of(true)));

    bus.request(RetentionContract.ABORT_UPLOADS, new RetentionContract.AbortUploads(true)).await();
    bus.request(RetentionContract.ABORT_UPLOADS, new RetentionContract.AbortUploads(false)).await();

    await().until(() -> abandonedDryRuns.equals(List.of(true, true, true, false, true)));
  }
}
