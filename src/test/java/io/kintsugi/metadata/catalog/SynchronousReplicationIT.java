package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.CHECK_FENCE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.ACQUIRE_LEASE;
import static io.kintsugi.contract.catalog.CatalogNodeContract.LIST_NODE_ROWS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.PgPoolFactory;
import io.kintsugi.contract.catalog.CatalogJournalContract.CheckFence;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogNodeContract.ListNodeRows;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.JournalSynced;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests a primary whose synchronous standby is away. A commit that is visible there must be
/// neither acknowledged nor journaled, because a failover would lose it.
@Timeout(120)
class SynchronousReplicationIT {
  private static final String BUCKET = "replicated";
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final String WAITERS =
      " FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'SyncRep'";

  private CatalogFixture catalog;
  private String session;
  private long replicatedSeq;

  @BeforeEach
  void setUp() {
    catalog = new CatalogFixture(new JsonObject().put("journal", true));
    catalog.bus.handle(JournalContract.SYNC, _ -> Future.succeededFuture(new JournalSynced(0)));
    catalog.call(SET_FENCE, new SetFence(FenceCode.READY, null, null));
    catalog.createBucket(BUCKET);
    session = catalog.openSession();
    replicatedSeq = catalog.put(session, BUCKET, "replicated").seq();
    setStandbyNames("absent");
    awaitWaitingCommits();
  }

  @AfterEach
  void tearDown() {
    setStandbyNames("");
    catalog.close();
  }

  private void setStandbyNames(String names) {
    catalog.adminSql("ALTER SYSTEM SET synchronous_standby_names = '" + names + "'");
    catalog.adminSql("SELECT pg_reload_conf()");
  }

  /// The checkpointer applies the setting, and it reads its configuration before each checkpoint.
  private void awaitWaitingCommits() {
    var applied = "SELECT count(*) WHERE current_setting('synchronous_standby_names') <> ''";
    await().atMost(TIMEOUT).until(() -> catalog.sql(applied) == 1);
    catalog.adminSql("CHECKPOINT");
  }

  private void executeWithoutStandby(String statement) {
    catalog.sql("BEGIN; SET LOCAL synchronous_commit = local; " + statement + "; COMMIT");
  }

  private void addUnreplicatedChange() {
    executeWithoutStandby(
        "INSERT INTO change (seq, kind, body) SELECT seq + 1, kind, body FROM change WHERE seq = "
            + replicatedSeq
            + "; UPDATE change_sequence SET seq = seq + 1");
  }

  private void assertWaitsForStandby(Future<?> response, String waiters) {
    await()
        .atMost(TIMEOUT)
        .until(() -> response.isComplete() || catalog.sql("SELECT count(*)" + waiters) > 0);
    assertThat(response.isComplete()).as("answered without the standby").isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"pg_cancel_backend", "pg_terminate_backend"})
  void commitWhoseWaitIsInterruptedWaitsAgain(String interrupt) {
    var request = catalog.commitRequest(session, BUCKET, "late", WritePrecondition.NONE);
    var response = catalog.bus.request(COMMIT_OBJECT, request);
    assertWaitsForStandby(response, WAITERS);
    long transaction = catalog.sql("SELECT backend_xid::text::bigint" + WAITERS);

    catalog.sql("SELECT count(" + interrupt + "(pid))" + WAITERS);

    assertWaitsForStandby(response, WAITERS + " AND backend_xid::text::bigint <> " + transaction);
    setStandbyNames("");
    assertThat(CatalogFixture.await(response).versionId()).isEqualTo(request.versionId());
  }

  @Test
  void journalGetsChangesOnlyOnceTheStandbyHasThem() {
    var read = new ReadChanges(replicatedSeq, 10, 10_000);
    assertThat(catalog.call(READ_CHANGES, read).changes()).isEmpty();
    addUnreplicatedChange();

    var response = catalog.bus.request(READ_CHANGES, read);

    assertWaitsForStandby(response, WAITERS);
    setStandbyNames("");
    assertThat(CatalogFixture.await(response).changes()).hasSize(1);
  }

  @Test
  void nothingQueuesBehindAWaitingLeaseRequest() {
    var request = new AcquireLease("journal", "n1/1");
    assertWaitsForStandby(catalog.bus.request(ACQUIRE_LEASE, request), WAITERS);

    assertThat(catalog.expectFailure(ACQUIRE_LEASE, request).text()).contains("still waits");
    assertThat(catalog.call(LIST_NODE_ROWS, new ListNodeRows()).rows()).isEmpty();
  }

  @Test
  void waitingSessionsAreNotAbandonedAtTheReadTimeout() {
    var readTimeout = Duration.ofMillis(700);
    var pool =
        new PgPoolFactory(catalog.vertx, catalog.address)
            .open(
                "test",
                2,
                Map.of("application_name", "test"),
                readTimeout,
                Future::succeededFuture);
    var sessions = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'test'";

    // The first waits for the standby, the second for its lock, and the others for a connection.
    var updates =
        Stream.generate(() -> pool.query("UPDATE change_sequence SET seq = seq").execute())
            .limit(6)
            .toList();

    await().during(readTimeout.multipliedBy(4)).until(() -> catalog.sql(sessions) == 2);
    setStandbyNames("");
    CatalogFixture.await(Future.all(updates));
  }

  @Test
  void lossOfUnreplicatedChangeIsNoRollback() {
    addUnreplicatedChange();
    catalog.sql(
        "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity"
            + " WHERE datname = current_database() AND pid <> pg_backend_pid()");
    catalog.call(CHECK_FENCE, new CheckFence());

    executeWithoutStandby(
        "UPDATE change_sequence SET seq = seq - 1; DELETE FROM change WHERE seq > "
            + replicatedSeq);

    catalog.call(CHECK_FENCE, new CheckFence());
  }
}
