package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogRetainedContract.PURGE_RETAINED;
import static io.kintsugi.contract.retention.BucketRestoreContract.CANCEL_RESTORE;
import static io.kintsugi.contract.retention.BucketRestoreContract.CREATE_RESTORE;
import static io.kintsugi.contract.retention.BucketRestoreContract.LIST_HISTORY;
import static io.kintsugi.contract.retention.BucketRestoreContract.RESTORE_PAGE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListVersions;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListParts;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListUploads;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.catalog.CatalogRetainedContract.PurgeRetained;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.GetKeyHistories;
import io.kintsugi.contract.importer.CatalogImportContract.ListKeys;
import io.kintsugi.contract.importer.KeptVersionContract;
import io.kintsugi.contract.importer.KeptVersionContract.DiscardKept;
import io.kintsugi.contract.importer.KeptVersionContract.ListKept;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteHistories;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.retention.BucketRestoreContract.ListHistory;
import io.kintsugi.contract.retention.BucketRestoreContract.NewRestore;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreScope;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FindFileRecords;
import io.kintsugi.contract.tree.CatalogTreeObjectContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.bus.RpcMethod;
import java.sql.SQLException;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/// No request takes a lost row for an absent one. A row that is deleted without its triggers stands
/// for one whose page was zeroed and whose index entries are gone.
class LostRowIT {
  private static final ErasureLayout LAYOUT = new ErasureLayout(2, 1);
  private static final String MD5 = "a".repeat(32);

  private static CatalogFixture catalog;

  @BeforeAll
  static void start() {
    catalog = new CatalogFixture();
  }

  @AfterAll
  static void stop() {
    catalog.close();
  }

  @Test
  void lostKeyFailsOnlyTheRequestsThatReachIt() {
    catalog.createBucket("keys");
    var session = catalog.openSession();
    List.of("a", "b", "c", "d/e").forEach(key -> catalog.put(session, "keys", key));
    lose("object WHERE key = 'd/e'");

    for (var delimiter : List.of("", "/")) {
      var first = new ListObjects("keys", "", delimiter, null, 2);
      assertThat(catalog.call(CatalogContract.LIST_OBJECTS, first).objects()).hasSize(2);
      assertDamaged(CatalogContract.LIST_OBJECTS, new ListObjects("keys", "", delimiter, "b", 2));
    }
    assertDamaged(CatalogContract.FIND_OBJECT, new FindObject("keys", "d/e", null));
    assertDamaged(CatalogContract.HEAD_OBJECT, new HeadObject("keys", "d/e", "null"));
    assertDamaged(CatalogContract.DELETE_OBJECTS, delete("keys", "d/e", null));
    var keys = catalog.call(CatalogImportContract.LIST_KEYS, new ListKeys("keys", "a", null, 9));
    assertThat(keys.keys()).containsExactly("b", "c", "d/e");
    assertDamaged(
        CatalogImportContract.GET_KEY_HISTORIES, new GetKeyHistories("keys", keys.keys()));
    assertDamaged(
        SiteFeedContract.READ_SITE_HISTORIES, new ReadSiteHistories("keys", List.of(), "", null));
    var absent = new HeadObject("keys", "absent", null);
    assertThat(catalog.expectFailure(CatalogContract.HEAD_OBJECT, absent).code())
        .isEqualTo(FailureCode.NOT_FOUND);
  }

  @Test
  void lostNoncurrentVersionIsNeitherSkippedNorReplacedByAnOlderOne() {
    createVersionedBucket("history");
    var session = catalog.openSession();
    catalog.put(session, "history", "key");
    var lost = catalog.put(session, "history", "key").versionId();
    var current = catalog.put(session, "history", "key").versionId();
    lose("version WHERE version_id = '" + lost + "'");

    assertDamaged(CatalogContract.LIST_VERSIONS, versions("history"));
    assertDamaged(CatalogContract.HEAD_OBJECT, new HeadObject("history", "key", lost));
    assertDamaged(CatalogContract.DELETE_OBJECTS, delete("history", "key", lost));
    assertDamaged(CatalogContract.DELETE_OBJECTS, delete("history", "key", current));
  }

  @Test
  void lostKeyWithDeleteMarkerShortensNoListOfVersions() {
    createVersionedBucket("marked");
    catalog.put(catalog.openSession(), "marked", "marked");
    catalog.call(CatalogContract.DELETE_OBJECTS, delete("marked", "marked", null));
    lose("object WHERE key = 'marked'");

    assertDamaged(CatalogContract.LIST_VERSIONS, versions("marked"));
  }

  @Test
  void lostBucketIsNeitherAbsentNorCreatedAgain() {
    catalog.createBucket("lost");
    lose("bucket WHERE name = 'lost'");

    assertDamaged(CatalogContract.GET_BUCKET, new GetBucket("lost"));
    assertDamaged(CatalogContract.LIST_BUCKETS, new ListBuckets());
    assertDamaged(CatalogContract.FIND_OBJECT, new FindObject("lost", "key", null));
    assertDamaged(CatalogContract.LIST_OBJECTS, new ListObjects("lost", "", null, null, 9));
    assertDamaged(CatalogContract.CREATE_BUCKET, new CreateBucket("lost", LAYOUT, null, null));
  }

  @Test
  void lostPolicyOrLockConfigurationIsNotIgnored() {
    catalog.createBucket("guarded");
    catalog.sql(
        "INSERT INTO bucket_document VALUES ('guarded', 'policy', ''), ('guarded', 'object-lock', '')");
    lose("bucket_document WHERE bucket = 'guarded'");

    assertDamaged(CatalogAttributeContract.GET_BUCKET_DOCUMENTS, new GetBucketDocuments("guarded"));
    assertDamaged(CatalogContract.DELETE_OBJECTS, delete("guarded", "key", null));
    catalog.sql("DELETE FROM expected_document WHERE bucket = 'guarded'");
  }

  @Test
  void lostPartOrUploadIsNotOmitted() {
    catalog.createBucket("uploads");
    var session = catalog.openSession();
    var create = new CreateUpload("uploads", "key", CatalogFixture.info(0, ""));
    var id = catalog.call(CatalogMultipartContract.CREATE_UPLOAD, create).uploadId();
    var segments = List.of(catalog.segment(session, 0, 0, 100, LAYOUT));
    catalog.call(
        CatalogMultipartContract.COMMIT_PART,
        new CommitPart(session, "uploads", "key", id, 1, 100, MD5, segments, null));
    var parts = new ListParts("uploads", "key", id, 0, 9);
    var uploads = new ListUploads("uploads", "", null, null, 9);
    assertThat(catalog.call(CatalogMultipartContract.LIST_PARTS, parts).parts()).hasSize(1);
    assertThat(catalog.call(CatalogMultipartContract.LIST_UPLOADS, uploads).uploads()).hasSize(1);

    lose("part");
    assertDamaged(CatalogMultipartContract.LIST_PARTS, parts);
    var listed = List.of(new PartRef(1, MD5));
    assertDamaged(
        CatalogMultipartContract.COMPLETE_UPLOAD,
        new CompleteUpload(
            "uploads", "key", id, listed, WritePrecondition.NONE, null, null, null, null));

    catalog.sql("DELETE FROM expected_part");
    lose("upload");
    assertDamaged(CatalogMultipartContract.LIST_UPLOADS, uploads);
    assertDamaged(CatalogMultipartContract.FIND_UPLOAD, new FindUpload("uploads", "key", id));
  }

  @Test
  void lostSegmentOrLocationsFenceUnlessARebuildHasAcceptedGaps() {
    catalog.createBucket("shards");
    var session = catalog.openSession();
    lose(
        "segment WHERE write_id = '%s'".formatted(catalog.put(session, "shards", "a").versionId()));
    lose(
        "location WHERE shard_index > 0 AND write_id = '%s'"
            .formatted(catalog.put(session, "shards", "b").versionId()));

    for (var key : List.of("a", "b")) {
      var find = new FindObject("shards", key, null);
      assertDamaged(CatalogContract.FIND_OBJECT, find);
      catalog.sql("UPDATE cluster SET accepted_missing_rows = 2");
      var failure = catalog.expectFailure(CatalogContract.FIND_OBJECT, find);
      catalog.sql("UPDATE cluster SET accepted_missing_rows = 0");
      assertThat(failure).hasMessageContaining("lacks a segment");
      assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    }
  }

  @Test
  void lostRetainedVersionFailsHistoryRestoreAndPurge() {
    for (var table : List.of("retained_version", "version")) {
      var bucket = createSoftBucket("soft-" + table.length());
      putAndDelete(bucket, "a");
      var lost = putAndDelete(bucket, "b");
      putAndDelete(bucket, "c");
      lose("%s WHERE version_id = '%s'".formatted(table, lost));

      for (var intact : List.of("a", "c")) {
        assertThat(catalog.call(LIST_HISTORY, history(bucket, null, intact)).objects()).hasSize(1);
      }
      assertDamaged(LIST_HISTORY, history(bucket, null, ""));
      assertDamaged(LIST_HISTORY, history(bucket, "b", ""));
      assertDamaged(LIST_HISTORY, new ListHistory(bucket, null, null, "", false, true, null, 9));
      var scope = new RestoreScope(null, List.of(), List.of(), null, false, false);
      var restore = catalog.call(CREATE_RESTORE, new NewRestore(bucket, null, scope));
      assertDamaged(RESTORE_PAGE, restore.id());
      catalog.call(CANCEL_RESTORE, restore.id());
      var first = catalog.call(PURGE_RETAINED, new PurgeRetained(bucket, null, null, null));
      assertDamaged(PURGE_RETAINED, new PurgeRetained(bucket, null, null, first.throughSeq()));
    }
  }

  @Test
  void historyOffersNoOlderVersionInPlaceOfALostOne() {
    var soft = createSoftBucket("older-retained");
    putAndDelete(soft, "key");
    lose("retained_version WHERE version_id = '%s'".formatted(putAndDelete(soft, "key")));
    assertDamaged(LIST_HISTORY, history(soft, null, ""));

    var versioned = "older-noncurrent";
    createVersionedBucket(versioned);
    putAndDelete(versioned, "key");
    lose("version WHERE version_id = '%s'".formatted(putAndDelete(versioned, "key")));
    assertDamaged(LIST_HISTORY, history(versioned, null, ""));
  }

  @Test
  void historyOmitsNoLostKey() {
    createVersionedBucket("headless");
    putAndDelete("headless", "headless");
    lose("object WHERE key = 'headless'");

    assertDamaged(LIST_HISTORY, history("headless", null, ""));
  }

  @Test
  void lostKeptVersionIsNeitherOmittedNorDiscarded() {
    catalog.createBucket("kept");
    var id = catalog.put(catalog.openSession(), "kept", "key").versionId();
    catalog.sql(
        "UPDATE version SET undoable = true, attributes = '{\"import:kept\": \"\"}' WHERE version_id = '%s'"
            .formatted(id));
    catalog.call(CatalogContract.DELETE_OBJECTS, delete("kept", "key", null));
    var list = new ListKept("kept", 0, 9);
    assertThat(catalog.call(KeptVersionContract.LIST_KEPT, list).versions()).hasSize(1);
    lose("retained_version WHERE kept");

    assertDamaged(KeptVersionContract.LIST_KEPT, list);
    assertDamaged(KeptVersionContract.DISCARD_KEPT, new DiscardKept("kept", null, 0));
    assertDamaged(LIST_HISTORY, history("kept", null, ""));
  }

  @Test
  void lostCountersGiveNoDurabilityReport() {
    for (var table : List.of("version_count", "placement_count")) {
      try (var own = new CatalogFixture()) {
        own.createBucket("counted");
        own.put(own.openSession(), "counted", "key");
        own.call(CatalogContract.GET_DURABILITY, new GetDurability());
        own.sql("DELETE FROM " + table);

        assertThat(own.expectFailure(CatalogContract.GET_DURABILITY, new GetDurability()))
            .hasMessageStartingWith("The database is damaged");
      }
    }
  }

  @Test
  void lostDeletedBucketIsNotAbsent() {
    putAndDelete(createSoftBucket("deleted"), "key");
    catalog.call(CatalogContract.DELETE_BUCKET, new DeleteBucket("deleted"));
    lose("bucket WHERE deleted_name = 'deleted'");

    assertDamaged(LIST_HISTORY, history("deleted", null, ""));
    assertDamaged(CatalogContract.LIST_BUCKETS, ListBuckets.of(ListBuckets.Selection.DELETED));
  }

  @Test
  void fileWithLostHashIsNotTakenForUnhashed() {
    catalog.sql(
        "INSERT INTO tree_file VALUES ('nas', 'a.txt', 1, '2026-01-01T00:00:00Z', NULL, 'ab')");
    lose("tree_file");

    var unhashed = new FindFileRecords(List.of(new FileName("nas", "b.txt")));
    catalog.call(CatalogTreeContract.FIND_FILE_RECORDS, unhashed);
    var lost = new FindFileRecords(List.of(new FileName("nas", "a.txt")));
    assertDamaged(CatalogTreeContract.FIND_FILE_RECORDS, lost);
    assertDamaged(
        CatalogTreeObjectContract.FIND_TREE_OBJECTS,
        new CatalogTreeObjectContract.FindTreeObjects("t", List.of("a.txt"), lost.files()));
    var page = Stream.iterate("a.txt", key -> key + "x").limit(200).toList();
    assertDamaged(
        CatalogTreeObjectContract.FIND_TREE_OBJECTS,
        new CatalogTreeObjectContract.FindTreeObjects(
            "t", page, page.stream().map(key -> new FileName("nas", key)).toList()));
  }

  @Test
  void journaledTablesAreComparedWithTheJournalAndItsQueue() throws SQLException {
    catalog.sql("INSERT INTO user_quota VALUES ('ann'), ('bob'), ('eve')");
    // As if the journal had read the queue.
    catalog.sql(
        "WITH taken AS (DELETE FROM pending_row_change WHERE table_name = 'user_quota' RETURNING *)"
            + " INSERT INTO journaled_row SELECT table_name, key, body FROM taken");
    catalog.sql("DELETE FROM user_quota WHERE name = 'eve'");
    catalog.sql("UPDATE user_quota SET max_bytes = 1 WHERE name = 'bob'");
    catalog.sql("INSERT INTO user_quota VALUES ('joe')");
    assertThat(findError("require_journaled_tables()")).isNull();
    assertThat(findError("require_journaled_row('user_quota', 'eve')")).isNull();
    assertThat(findError("require_journaled_row('user_quota', 'ann')")).isNull();

    lose("user_quota WHERE name = 'ann'");
    assertThat(findError("require_journaled_tables()")).contains("user_quota has lost rows");
    assertThat(findError("require_journaled_row('user_quota', 'ann')")).contains("has lost rows");

    lose("journaled_row WHERE table_name = 'user_quota' AND key ->> 'name' = 'ann'");
    lose("pending_row_change WHERE key ->> 'name' = 'joe'");
    assertThat(findError("require_journaled_tables()")).contains("journaled_row has lost rows");
  }

  private static @Nullable String findError(String check) throws SQLException {
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      statement.execute("SELECT " + check);
      return null;
    } catch (SQLException failure) {
      if (!"XX001".equals(failure.getSQLState())) {
        throw failure;
      }
      return failure.getMessage();
    }
  }

  private static void createVersionedBucket(String name) {
    catalog.createBucket(name);
    catalog.call(
        CatalogContract.UPDATE_BUCKET,
        new UpdateBucket(name, null, null, null, null, null, "Enabled"));
  }

  private static String createSoftBucket(String name) {
    catalog.createBucket(name);
    catalog.call(CatalogContract.UPDATE_BUCKET, UpdateBucket.ofSoftDelete(name, 3_600, false));
    return name;
  }

  private static String putAndDelete(String bucket, String key) {
    var versionId = catalog.put(catalog.openSession(), bucket, key).versionId();
    catalog.call(CatalogContract.DELETE_OBJECTS, delete(bucket, key, null));
    return versionId;
  }

  private static ListHistory history(String bucket, @Nullable String key, String prefix) {
    return new ListHistory(bucket, null, key, prefix, false, false, null, 9);
  }

  private static ListVersions versions(String bucket) {
    return new ListVersions(bucket, "", null, null, null, 9);
  }

  private static DeleteObjects delete(String bucket, String key, @Nullable String versionId) {
    return new DeleteObjects(
        bucket, List.of(new DeleteKey(key, versionId, WritePrecondition.NONE)));
  }

  private static void lose(String rows) {
    catalog.sql(
        "BEGIN; SET LOCAL session_replication_role = replica; DELETE FROM " + rows + "; COMMIT");
  }

  private static <Q extends Record, A extends Record> void assertDamaged(
      RpcMethod<Q, A> method, Q request) {
    var failure = catalog.expectFailure(method, request);
    assertThat(failure).hasMessageStartingWith("The database is damaged");
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    catalog.call(CatalogJournalContract.SET_FENCE, new SetFence(FenceCode.READY, null, null));
  }
}
