package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CREATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.GET_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.sql.PgPoolFactory;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.ClearUserNames;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.catalog.CatalogContract.ListUserQuotas;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.metadata.KeyRingContract;
import io.kintsugi.contract.metadata.KeyRingContract.ListDataKeys;
import io.kintsugi.contract.metadata.KeyRingContract.StoredDataKey;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.retention.BucketRestoreContract;
import io.kintsugi.contract.retention.BucketRestoreContract.NewRestore;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreScope;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.metadata.catalog.bucket.DeletedBuckets;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.json.JsonObject;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/// Tests the setting of soft delete, and the buckets that it keeps after their deletion.
class DeletedBucketIT {
  @AutoClose
  private final CatalogFixture catalog =
      new CatalogFixture(JsonObject.of("defaultSoftDeleteSeconds", 60));

  private void writeAndDelete(String bucket) {
    catalog.put(catalog.openSession(), bucket, "k");
    var key = new DeleteKey("k", null, WritePrecondition.NONE);
    catalog.call(CatalogContract.DELETE_OBJECTS, new DeleteObjects(bucket, List.of(key)));
  }

  private long deleteBucket(String name) {
    catalog.call(CatalogContract.DELETE_BUCKET, new DeleteBucket(name));
    return catalog.sql("SELECT max(deleted_seq) FROM bucket");
  }

  private List<Bucket> list(Selection selection, String name) {
    var request = new ListBuckets(selection, List.of(name), null);
    return catalog.call(CatalogContract.LIST_BUCKETS, request).buckets();
  }

  private void revive(long seq, String name) {
    var env = VertxEnvironment.of(catalog.vertx, TestVerticles.PROCESS);
    var pool = PgPoolFactory.open(catalog.vertx, catalog.address, 1);
    var db = new Database(pool, env, new CatalogRollbackDetector());
    CatalogFixture.await(
        db.inTransaction(tx -> DeletedBuckets.revive(tx, seq, name, false).map(true)));
  }

  @Test
  void deletedBucketIsUnreachableButStillCountedAndMaintained() {
    catalog.call(CREATE_BUCKET, new CreateBucket("photos", null, null, null, Map.of(), "ann"));
    writeAndDelete("photos");
    catalog.sql("UPDATE version SET headers = '{\"x-kintsugi-data-key\": \"s1.a.b\"}'");
    long seq = deleteBucket("photos");
    var label = "photos~" + seq;

    for (var name : List.of("photos", label, "photos*", "*")) {
      assertThat(list(Selection.ALL, name)).isEmpty();
      var off = UpdateBucket.ofSoftDelete(name, 0, true);
      assertThat(
              List.of(
                  catalog.expectFailure(GET_BUCKET, new GetBucket(name)),
                  catalog.expectFailure(UPDATE_BUCKET, off),
                  catalog.expectFailure(CatalogContract.DELETE_BUCKET, new DeleteBucket(name))))
          .allMatch(failure -> failure.is(FailureCode.NOT_FOUND));
    }
    long bytes = catalog.call(GET_BUCKET, new GetBucket(label, true)).usage().retainedBytes();
    var quotas = catalog.call(CatalogContract.LIST_USER_QUOTAS, new ListUserQuotas("ann"));
    assertThat(requireNonNull(quotas.users().get("ann")).bytes()).isPositive().isEqualTo(bytes);
    assertThat(list(Selection.TOTALS, "*").getFirst().usage().retainedBytes()).isEqualTo(bytes);
    assertThat(catalog.freshDurability().buckets().getFirst().bucket()).isEqualTo(label);
    assertThat(dataKey().bucket()).isEqualTo("photos");

    revive(seq, "second");
    revive(deleteBucket("second"), "third");
    assertThat(dataKey().wrapped()).isEqualTo("s1.a.b@photos");
  }

  private StoredDataKey dataKey() {
    return catalog.call(KeyRingContract.LIST_DATA_KEYS, new ListDataKeys(null)).keys().getFirst();
  }

  @Test
  void bucketComesBackPrivateAndReplaysToTheSameRows() throws SQLException {
    var documents =
        Map.of(
            BucketDocumentKind.ACL, "ann;ann=FULL_CONTROL,thief=READ",
            BucketDocumentKind.POLICY, "{\"Statement\": {\"Effect\": \"Allow\"}}",
            BucketDocumentKind.CORS, "rules",
            BucketDocumentKind.ENCRYPTION, "AES256");
    catalog.call(CREATE_BUCKET, new CreateBucket("photos", null, null, null, documents, "ann"));
    catalog.call(UPDATE_BUCKET, UpdateBucket.ofSoftDelete("photos", 900, false));
    writeAndDelete("photos");
    catalog.call(
        CatalogAttributeContract.SET_BUCKET_DOCUMENT,
        new SetBucketDocument("photos", BucketDocumentKind.ACL, "ann;ann=FULL_CONTROL,eve=READ"));
    assertThat(catalog.sql("SELECT count(access_widened) FROM bucket")).isOne();
    long seq = deleteBucket("photos");
    for (int i = 0; i < 3; i++) {
      assertThat(catalog.createBucket("photos").softDeleteSeconds()).isEqualTo(900);
      deleteBucket("photos");
    }
    assertThat(list(Selection.DELETED, "photos")).hasSize(2);
    var layout = new ErasureLayout(2, 2);
    catalog.call(
        UPDATE_BUCKET, new UpdateBucket("photos~" + seq, layout, null, null, null, null, null));
    catalog.call(UPDATE_BUCKET, UpdateBucket.ofSoftDelete("photos~" + seq, 9_000, false));
    catalog.createBucket("photos");

    assertThatThrownBy(() -> revive(seq, "photos")).hasMessageContaining("--as");
    revive(seq, "saved");
    deleteBucket("photos");

    assertThat(catalog.call(GET_BUCKET, new GetBucket("saved")).layout()).isEqualTo(layout);
    assertThat(list(Selection.ALL, "saved").getFirst().softDeleteSeconds()).isEqualTo(9_000);
    var stored =
        catalog.call(
            CatalogAttributeContract.GET_BUCKET_DOCUMENTS, new GetBucketDocuments("saved"));
    assertThat(stored.documents())
        .containsOnlyKeys(
            BucketDocumentKind.ACL, BucketDocumentKind.ENCRYPTION, BucketDocumentKind.RESTORED)
        .containsValues("ann;ann=FULL_CONTROL", "closed photos");
    assertReplayGivesTheSameRows();
  }

  @Test
  void bucketThatReturnsWithItsOldVersionsReplaysToTheSameRows() throws SQLException {
    catalog.createBucket("photos");
    RetainedVersionIT.setVersioning(catalog, "photos", "Enabled");
    var session = catalog.openSession();
    var keys =
        Stream.generate(() -> catalog.put(session, "photos", "k").versionId())
            .limit(3)
            .map(id -> new DeleteKey("k", id, WritePrecondition.NONE))
            .toList();
    catalog.call(CatalogContract.DELETE_OBJECTS, new DeleteObjects("photos", keys));
    deleteBucket("photos");

    var all = new RestoreScope(null, List.of(), List.of(), null, false, false);
    var restore =
        catalog.call(BucketRestoreContract.CREATE_RESTORE, new NewRestore("photos", null, all));

    assertThat(catalog.call(BucketRestoreContract.RESTORE_PAGE, restore.id()).counts())
        .containsEntry(BucketRestoreContract.OLD_VERSIONS, 2L);
    assertReplayGivesTheSameRows();
  }

  @Test
  void clearedNameKeepsNoGrantOrDeletedBucketAndReplaysToTheSameRows() throws SQLException {
    var deny =
        "{'Statement':[{'Effect':'Deny','Principal':{'AWS':'dan'},'Action':'s3:*','Resource':'arn:aws:s3:::books/*'}]}";
    var owned = Map.of(BucketDocumentKind.ACL, "ann;ann=FULL_CONTROL");
    var documents = new HashMap<>(owned);
    documents.put(BucketDocumentKind.POLICY, deny.replace('\'', '"'));
    catalog.call(CREATE_BUCKET, new CreateBucket("books", null, null, null, documents, "ann"));
    catalog.call(CREATE_BUCKET, new CreateBucket("live", null, null, null, owned, "ann"));
    var acl = Map.of("acl", "ann=FULL_CONTROL,dan=READ_ACP,jordan=READ");
    for (var bucket : List.of("books", "live")) {
      catalog.put(catalog.openSession(), bucket, "k");
      catalog.call(
          CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES,
          new UpdateVersionAttributes(bucket, "k", null, List.of(), acl));
    }
    var key = new DeleteKey("k", null, WritePrecondition.NONE);
    catalog.call(CatalogContract.DELETE_OBJECTS, new DeleteObjects("books", List.of(key)));
    long seq = deleteBucket("books");

    var request = new ClearUserNames(List.of("ann", "dan"), null);
    for (int attempt = 0; attempt < 2; attempt++) {
      assertThat(catalog.call(CatalogAttributeContract.CLEAR_USER_NAMES, request).next()).isNull();
    }

    assertThat(catalog.sql("SELECT count(*) FROM version WHERE attributes->>'acl' = 'jordan=READ'"))
        .isEqualTo(2);
    assertReplayGivesTheSameRows();
    revive(seq, "books-old");
    var stored =
        catalog.call(
            CatalogAttributeContract.GET_BUCKET_DOCUMENTS, new GetBucketDocuments("books-old"));
    assertThat(stored.owner()).isEqualTo("admin");
    assertThat(stored.documents().get(BucketDocumentKind.POLICY)).contains("Deny", "dan");
    var quotas = catalog.call(CatalogContract.LIST_USER_QUOTAS, new ListUserQuotas("ann"));
    assertThat(requireNonNull(quotas.users().get("ann")).buckets()).isOne();
  }

  @Test
  void clearedNameLosesItsPlaceInClosedBuckets() {
    for (var owner : List.of("ann", "bob")) {
      var acl = Map.of(BucketDocumentKind.ACL, owner + ";ann=READ,bob=FULL_CONTROL");
      catalog.call(CREATE_BUCKET, new CreateBucket("of-" + owner, null, null, null, acl, owner));
    }
    catalog.sql(
        "INSERT INTO site_bucket (name, closed) VALUES ('of-ann', true), ('of-bob', true) RETURNING 1");

    catalog.call(
        CatalogAttributeContract.CLEAR_USER_NAMES, new ClearUserNames(List.of("ann"), null));

    assertThat(catalog.sql("SELECT count(owner) FROM bucket")).isOne();
    assertThat(catalog.sql("SELECT count(*) FROM bucket_document WHERE content ~ 'ann'")).isZero();
    assertThat(catalog.sql("SELECT count(*) FROM bucket_document WHERE content ^@ 'bob;bob='"))
        .isOne();
  }

  private void assertReplayGivesTheSameRows() throws SQLException {
    try (var rebuilt = new CatalogFixture(JsonObject.of("journal", true))) {
      var log =
          catalog.call(CatalogJournalContract.READ_CHANGES, new ReadChanges(0, 1000, 1 << 20));
      rebuilt.call(CatalogJournalContract.REPLAY_CHANGES, new ReplayChanges(log.changes(), false));
      assertThat(CatalogRebuildIT.dumpTables(rebuilt))
          .isEqualTo(CatalogRebuildIT.dumpTables(catalog));
    }
  }

  @Test
  void bucketWhosePolicyAnEarlierReleaseDroppedIsClosedUntilAClientSavesOne() {
    for (var name : List.of("restored", "deleted")) {
      catalog.createBucket(name);
      writeAndDelete(name);
    }
    catalog.sql("SELECT revive_bucket(%d, 'restored', now())".formatted(deleteBucket("restored")));
    long seq = deleteBucket("deleted");
    catalog.sql("UPDATE bucket SET deleted_documents = NULL");

    catalog.sql("SELECT 1 FROM close_earlier_restores()");
    revive(seq, "deleted");
    revive(deleteBucket("deleted"), "deleted");

    for (var name : List.of("restored", "deleted")) {
      var policy = BucketDocumentKind.POLICY;
      var set = CatalogAttributeContract.SET_BUCKET_DOCUMENT;
      catalog.call(set, new SetBucketDocument(name, policy, "from a backup"));
      assertThat(documents(name)).containsEntry(BucketDocumentKind.RESTORED, "closed");
      catalog.call(set, new SetBucketDocument(name, policy, null, null, true));
      catalog.sql("SELECT 1 FROM close_earlier_restores()");
      assertThat(documents(name)).containsEntry(BucketDocumentKind.RESTORED, "open");
    }
  }

  private Map<BucketDocumentKind, String> documents(String name) {
    var request = new GetBucketDocuments(name);
    return catalog.call(CatalogAttributeContract.GET_BUCKET_DOCUMENTS, request).documents();
  }

  @Test
  void changeOfThePeriodWaitsForCommitsAndNeedsConfirmationToShorten() throws SQLException {
    catalog.createBucket("photos");
    writeAndDelete("photos");
    assertThat(catalog.expectFailure(UPDATE_BUCKET, UpdateBucket.ofSoftDelete("photos", 59, false)))
        .hasMessageContaining("would be purged sooner");

    try (var commit = catalog.connect();
        var statement = commit.createStatement()) {
      commit.setAutoCommit(false);
      statement.execute("SELECT FROM bucket FOR KEY SHARE");
      var off = catalog.bus.request(UPDATE_BUCKET, UpdateBucket.ofSoftDelete("photos", 0, true));
      catalog.awaitLockWaiters(1);
      commit.commit();
      assertThat(CatalogFixture.await(off).softDelete()).isNull();
    }
  }

  @Test
  void creationIsRefusedAfterTooManyDeletions() {
    var request = new CreateBucket("photos", null, null, null, Map.of(), "ann");
    assertThat(catalog.createBucket(".blocks").softDelete()).isNull();
    catalog.sql(
        "INSERT INTO bucket (deleted_name, deleted_seq, k, m, class, strategy, owner)"
            + " SELECT 'old', -i, 1, 1, 'standard', '', 'ann' FROM generate_series(1, 1000) i");
    assertThat(catalog.expectFailure(CREATE_BUCKET, request)).hasMessageContaining("buckets purge");
    assertThat(catalog.createBucket("others").softDeleteSeconds()).isEqualTo(60);
  }
}
