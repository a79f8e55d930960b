package io.kintsugi.metadata.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ListVersions;
import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.FindSparsePacks;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindUnknownWrites;
import io.kintsugi.contract.catalog.CatalogJournalContract.ImportVersion;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.catalog.LostCommitContract;
import io.kintsugi.contract.catalog.LostCommitContract.DoubtedSession;
import io.kintsugi.contract.catalog.LostCommitContract.ImportLostCommits;
import io.kintsugi.contract.catalog.LostCommitContract.ListDoubtedSessions;
import io.kintsugi.contract.catalog.LostCommitContract.SettleSessions;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.JournalSynced;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The catalog's part in the recovery of commits that the database lost before they were journaled.
class LostCommitIT {
  private final CatalogFixture catalog = new CatalogFixture(new JsonObject().put("journal", true));
  private String session = "";

  @BeforeEach
  void openSession() {
    catalog.bus.handle(JournalContract.SYNC, _ -> Future.succeededFuture(new JournalSynced(0)));
    catalog.call(CatalogJournalContract.SET_FENCE, new SetFence(FenceCode.READY, null, null));
    catalog.sql("INSERT INTO origin VALUES ('o0', 'local', '/o0', 'ready', 'aa')");
    catalog.createBucket("files");
    session = open("first");
  }

  @AfterEach
  void stop() {
    catalog.close();
  }

  @Test
  void sessionIsInDoubtOnlyIfTheServerChangedAndItsProcessIsGone() {
    changeServer();
    catalog.call(CatalogContract.RENEW_SESSION, new RenewSession(session, 0));
    assertThat(listDoubted("second")).isEmpty();

    changeServer();
    assertThat(listDoubted("first")).isEmpty();
    open("second");
    assertThat(catalog.sql("SELECT count(*) FROM write_session WHERE closed IS NULL")).isOne();
  }

  @Test
  void writesOfSessionInDoubtAreKeptUntilAllOriginsWereSearched() {
    var write = new FindUnknownWrites(List.of(catalog.nextId(session)));
    changeServer();
    open("second");
    assertThat(listDoubted("second")).containsExactly(new DoubtedSession(session, null));
    open("second");
    assertThat(catalog.expectFailure(CatalogGcContract.FIND_SPARSE_PACKS, packsOf("o0")).code())
        .isEqualTo(FailureCode.UNAVAILABLE);

    settle("o1");
    catalog.call(CatalogGcContract.FIND_SPARSE_PACKS, packsOf("o0"));
    catalog.expectFailure(CatalogGcContract.FIND_SPARSE_PACKS, packsOf("o1"));
    assertThat(catalog.call(CatalogJournalContract.FIND_UNKNOWN_WRITES, write).writeIds())
        .hasSize(1);

    settle();
    catalog.call(CatalogGcContract.FIND_SPARSE_PACKS, packsOf("o1"));
    assertThat(catalog.call(CatalogJournalContract.FIND_UNKNOWN_WRITES, write).writeIds())
        .isEmpty();
    assertThat(listDoubted("second")).isEmpty();
  }

  @Test
  void importsEveryVersionUnlessItsKeyHasChangedSince() {
    catalog.put(session, "files", "deleted-before");
    var deletedBefore = lostWrite("deleted-before");
    delete("deleted-before");
    catalog.call(
        CatalogContract.UPDATE_BUCKET,
        new UpdateBucket("files", null, null, null, null, null, "Enabled"));
    var versions = List.of(lostWrite("key"), lostWrite("key"));
    var overwritten = lostWrite("overwritten");
    changeServer();
    listDoubted("second");
    var newer = catalog.put(open("second"), "files", "overwritten").versionId();

    assertThat(importAll(versions)).isNull();
    importAll(versions);
    assertThat(importAll(List.of(overwritten))).contains("modified later");
    assertThat(importAll(List.of(deletedBefore))).contains("modified later");

    var list = new ListVersions("files", "", null, null, null, 9);
    assertThat(catalog.call(CatalogContract.LIST_VERSIONS, list).versions())
        .map(version -> version.publicId())
        .containsExactly(versions.get(1).versionId(), versions.get(0).versionId(), newer);
    assertThat(catalog.sql("SELECT objects FROM bucket_usage")).isEqualTo(3);
  }

  @Test
  void deleteThatFoundNothingIsNotUndone() {
    var lost = lostWrite("key");
    changeServer();
    delete("key");
    listDoubted("second");

    assertThat(importAll(List.of(lost))).contains("modified later");
    catalog.expectFailure(CatalogContract.HEAD_OBJECT, new HeadObject("files", "key", null));
  }

  private String open(String processId) {
    return catalog
        .call(CatalogContract.OPEN_SESSION, new OpenSession("node/object", processId))
        .sessionId();
  }

  /// Rewrites the table, as the restore of a dump does.
  private void changeServer() {
    catalog.sql("VACUUM FULL write_session");
  }

  private List<DoubtedSession> listDoubted(String processId) {
    var request = new ListDoubtedSessions("node", processId);
    return catalog.call(LostCommitContract.LIST_DOUBTED_SESSIONS, request).sessions();
  }

  private void settle(String... heldOrigins) {
    catalog.call(
        LostCommitContract.SETTLE_SESSIONS,
        new SettleSessions(List.of(session), List.of(heldOrigins)));
  }

  private static FindSparsePacks packsOf(String originId) {
    return new FindSparsePacks(originId, "aa", List.of(), 50);
  }

  private ImportVersion lostWrite(String key) {
    var commit = catalog.commitRequest(session, "files", key, WritePrecondition.NONE);
    return new ImportVersion(
        "files", key, commit.versionId(), commit.info(), commit.segments(), Instant.now());
  }

  private @Nullable String importAll(List<ImportVersion> versions) {
    return catalog
        .call(LostCommitContract.IMPORT_LOST_COMMITS, new ImportLostCommits(versions))
        .reason();
  }

  private void delete(String key) {
    var keys = List.of(new DeleteKey(key, null, WritePrecondition.NONE));
    catalog.call(CatalogContract.DELETE_OBJECTS, new DeleteObjects("files", keys));
  }
}
