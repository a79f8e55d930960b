package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FINISH_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.GET_JOURNAL_STATE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.ImportVersion;
import io.kintsugi.contract.catalog.CatalogJournalContract.LoadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteChanges;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.JournalSynced;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests that a running node detects a database that was restored to an older state (G1).
@Timeout(60)
class DatabaseRollbackIT {
  private static final String BUCKET = "older";
  private static final SetFence UNFENCE = new SetFence(FenceCode.READY, null, null);
  private CatalogFixture catalog;
  private String session;
  private long restoredSeq;
  private long committedSeq;

  @BeforeEach
  void setUp() {
    catalog = new CatalogFixture(new JsonObject().put("journal", true));
    catalog.bus.handle(JournalContract.SYNC, _ -> Future.succeededFuture(new JournalSynced(0)));
    catalog.call(SET_FENCE, UNFENCE);
    catalog.createBucket(BUCKET);
    session = catalog.openSession();
    catalog.put(session, BUCKET, "early");
    restoredSeq = seq();
    catalog.put(session, BUCKET, "late");
    committedSeq = seq();
    catalog.sql("UPDATE change_sequence SET seq = " + restoredSeq);
    catalog.sql("DELETE FROM change WHERE seq > " + restoredSeq);
  }

  @AfterEach
  void tearDown() {
    catalog.close();
  }

  private long seq() {
    return catalog.sql("SELECT seq FROM change_sequence");
  }

  private void assertFenced() {
    var commitRequest = catalog.commitRequest(session, BUCKET, "lost", WritePrecondition.NONE);
    var failure = catalog.expectFailure(COMMIT_OBJECT, commitRequest);
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(failure.text()).contains("is fenced");
    assertThat(seq()).isEqualTo(restoredSeq);
    assertThat(catalog.expectFailure(FIND_OBJECT, new FindObject(BUCKET, "early", null)).code())
        .isEqualTo(FailureCode.UNAVAILABLE);
  }

  private void terminateConnections() {
    catalog.sql(
        "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity"
            + " WHERE datname = current_database() AND pid <> pg_backend_pid()");
  }

  /// Acknowledged commits count even before the journal has read them.
  @Test
  void newConnectionDetectsRollback() {
    terminateConnections();
    assertFenced();
    // The journal can unfence the catalog after comparing it with the origins.
    catalog.call(SET_FENCE, UNFENCE);
    assertThat(catalog.put(session, BUCKET, "later").seq()).isEqualTo(restoredSeq + 1);
  }

  @Test
  void changeLogReadDetectsRollback() {
    var failure = catalog.expectFailure(READ_CHANGES, new ReadChanges(committedSeq, 10, 10_000));
    assertThat(failure.detail("what")).isEqualTo("catalog-behind");
    assertFenced();
  }

  /// Other nodes can commit past the lost changes before this node reconnects.
  @Test
  void changeLogReadDetectsRollbackAfterSequenceNumbersWereReused() {
    catalog.call(SET_FENCE, UNFENCE);
    long journaledSeq = catalog.put(session, BUCKET, "journaled").seq();
    assertThat(catalog.call(READ_CHANGES, new ReadChanges(restoredSeq, 10, 10_000)).changes())
        .hasSize(1);
    var next = new ReadChanges(journaledSeq, 10, 10_000);
    assertThat(catalog.call(READ_CHANGES, next).changes()).isEmpty();

    catalog.sql(
        """
        WITH lost AS (DELETE FROM change WHERE seq = %d RETURNING *)
        INSERT INTO change (seq, kind, body)
        SELECT seq + i, kind, body FROM lost, generate_series(0, 1) i
        """
            .formatted(journaledSeq));
    catalog.sql("UPDATE change_sequence SET seq = seq + 1");

    assertThat(catalog.expectFailure(READ_CHANGES, next).detail("what"))
        .isEqualTo("catalog-behind");
    assertThat(catalog.expectFailure(FIND_OBJECT, new FindObject(BUCKET, "early", null)).text())
        .contains("is fenced");
  }

  /// While no node runs the journal, only the writer knows of a commit.
  @Test
  void newConnectionDetectsLostCommitAfterItsSequenceNumberWasReused() {
    catalog.call(SET_FENCE, UNFENCE);
    long lostSeq = catalog.put(session, BUCKET, "unjournaled").seq();
    terminateConnections();
    var early = new FindObject(BUCKET, "early", null);
    assertThat(catalog.call(FIND_OBJECT, early).key()).isEqualTo("early");

    catalog.sql("UPDATE change SET body = '{}' WHERE seq = " + lostSeq);
    terminateConnections();
    assertThat(catalog.expectFailure(FIND_OBJECT, early).text()).contains("replaced by another");
  }

  @Test
  void rebuildStepsOfFormerJournalNodeAreRejected() {
    catalog.call(SET_FENCE, new SetFence(FenceCode.BEHIND, "a backup was restored", null));
    catalog.sql("INSERT INTO lease VALUES ('journal', 'other/1', 8, now())");
    var version =
        new ImportVersion(BUCKET, "k", "", CatalogFixture.info(0, ""), List.of(), Instant.EPOCH, 7);
    assertThat(
            List.of(
                catalog.expectFailure(BEGIN_REBUILD, new BeginRebuild(true, 7)),
                catalog.expectFailure(
                    CatalogJournalContract.LOAD_SNAPSHOT, new LoadSnapshot(List.of(), 99L, 7)),
                catalog.expectFailure(
                    CatalogJournalContract.REPLAY_CHANGES, new ReplayChanges(List.of(), false, 7)),
                catalog.expectFailure(CatalogJournalContract.IMPORT_VERSION, version),
                catalog.expectFailure(FINISH_REBUILD, new FinishRebuild(7))))
        .allMatch(failure -> failure.is(FailureReason.LEASE));
    assertThat(seq()).isEqualTo(restoredSeq);
    assertThat(catalog.call(BEGIN_REBUILD, new BeginRebuild(true, 8)).seq()).isZero();
  }

  @Test
  void rebuildMakesTheCursorOfAReplicaDivergeEvenIfTheLogIsTheSame() {
    var method = SiteFeedContract.READ_SITE_CHANGES;
    var cursor = catalog.call(method, new ReadSiteChanges(null, List.of())).next();
    catalog.call(SET_FENCE, new SetFence(FenceCode.BEHIND, "a backup was restored", null));
    catalog.call(BEGIN_REBUILD, new BeginRebuild(false));
    catalog.call(FINISH_REBUILD, new FinishRebuild());
    catalog.call(SET_FENCE, UNFENCE);
    assertThat(catalog.call(method, new ReadSiteChanges(cursor, List.of())).state())
        .isEqualTo(SiteFeedContract.CursorState.DIVERGED);
  }

  @Test
  void fencedCatalogCanBeInspectedAndRebuilt() {
    catalog.call(SET_FENCE, new SetFence(FenceCode.BEHIND, "a backup was restored", null));
    terminateConnections();
    assertThat(catalog.call(READ_CHANGES, new ReadChanges(committedSeq, 10, 10_000)).changes())
        .isEmpty();
    catalog.call(BEGIN_REBUILD, new BeginRebuild(true));
    assertThat(seq()).isZero();
    terminateConnections();
    assertThat(catalog.call(GET_JOURNAL_STATE, new GetJournalState()).seq()).isZero();
    catalog.call(FINISH_REBUILD, new FinishRebuild());
    catalog.call(SET_FENCE, UNFENCE);
    catalog.createBucket(BUCKET);
  }
}
