package io.kintsugi.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FINISH_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.GET_JOURNAL_STATE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_GUARD;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.JournalContract;
import io.kintsugi.contract.JournalContract.Reached;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetGuard;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests that a running node detects a database that was restored to an older state (G1).
@Timeout(60)
class OlderDatabaseIT {
  private static final String BUCKET = "older";
  private static final SetGuard FREE = new SetGuard("free", null, null);
  private House house;
  private String session;
  private long older;
  private long known;

  @BeforeEach
  void open() {
    house = new House(new JsonObject().put("journal", true));
    house.bus.handle(JournalContract.REACH, _ -> Future.succeededFuture(new Reached(0)));
    house.ask(SET_GUARD, FREE);
    house.bucket(BUCKET);
    session = house.session();
    house.put(session, BUCKET, "early");
    older = seq();
    house.put(session, BUCKET, "late");
    known = seq();
    house.sql("UPDATE clock SET seq = " + older);
    house.sql("DELETE FROM change WHERE seq > " + older);
  }

  @AfterEach
  void close() {
    house.close();
  }

  private long seq() {
    return house.sql("SELECT seq FROM clock");
  }

  private void assertNotUsed() {
    var commitment = house.commitment(session, BUCKET, "lost", WritePrecondition.NONE);
    var refusal = house.refusal(COMMIT_OBJECT, commitment);
    assertThat(refusal.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(refusal.text()).contains("is fenced");
    assertThat(seq()).isEqualTo(older);
    assertThat(house.refusal(FIND_OBJECT, new FindObject(BUCKET, "early", null)).code())
        .isEqualTo(FailureCode.UNAVAILABLE);
  }

  private void loseConnections() {
    house.sql(
        "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity"
            + " WHERE datname = current_database() AND pid <> pg_backend_pid()");
  }

  /// Acknowledged commits count even before the journal has read them.
  @Test
  void isNotWrittenThroughNewConnections() {
    loseConnections();
    assertNotUsed();
    // The journal can unfence the catalog after comparing it with the origins.
    house.ask(SET_GUARD, FREE);
    assertThat(house.put(session, BUCKET, "later").seq()).isEqualTo(older + 1);
  }

  @Test
  void isNotUsedOnceTheJournalAsksForWhatFollowsTheNewerOne() {
    var refusal = house.refusal(READ_CHANGES, new ReadChanges(known, 10, 10_000));
    assertThat(refusal.detail("what")).isEqualTo("behind");
    assertNotUsed();
  }

  @Test
  void isLookedAtAndFilledWhileItIsNotInUse() {
    house.ask(SET_GUARD, new SetGuard("behind", "a backup was restored", null));
    loseConnections();
    assertThat(house.ask(READ_CHANGES, new ReadChanges(known, 10, 10_000)).changes()).isEmpty();
    house.ask(BEGIN_REBUILD, new BeginRebuild(true));
    assertThat(seq()).isZero();
    loseConnections();
    assertThat(house.ask(GET_JOURNAL_STATE, new GetJournalState()).seq()).isZero();
    house.ask(FINISH_REBUILD, new FinishRebuild());
    house.ask(SET_GUARD, FREE);
    house.bucket(BUCKET);
  }
}
