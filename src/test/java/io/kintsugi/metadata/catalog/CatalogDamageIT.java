package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CLOSE_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.HEAD_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_VERSIONS;
import static io.kintsugi.contract.catalog.CatalogGcContract.CLASSIFY_ORPHANS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RETIRE_SEGMENTS;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FINISH_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.ACQUIRE_LEASE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.GC_LEASE;
import static io.kintsugi.contract.catalog.CatalogScanContract.RECORD_ORPHAN_CANDIDATES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.DatabaseIntegrityCheck;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListVersions;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.ClassifyOrphans;
import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ReferencePart;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ClientCopy;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.catalog.CatalogScanContract.RecordOrphanCandidates;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.JournalSynced;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.node.DatabaseContract.GetDatabaseStatus;
import io.kintsugi.contract.retention.BucketRestoreContract;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.io.RandomAccessFile;
import java.sql.Connection;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// A page of zeros hides rows without an error. The catalog must not act on their absence.
class CatalogDamageIT {
  private static final FindObject FIND = new FindObject("files", "key", null);
  private static final ListVersions VERSIONS = new ListVersions("files", "", null, null, null, 10);
  private static final DeleteObjects DELETE =
      new DeleteObjects("files", List.of(new DeleteKey("key", null, WritePrecondition.NONE)));

  private String shardPath = "";
  private String versionId = "";

  @Test
  void refusesSnapshot() throws Exception {
    try (var catalog = startWithZeroed("object")) {
      assertSnapshotRefused(catalog);
      awaitFence(catalog);
    }
  }

  @Test
  void refusesToTreatShardsOfLostRowsAsOrphans() throws Exception {
    try (var catalog = startWithZeroed("location")) {
      var partition = shardPath.split("/", -1)[1];
      catalog.call(
          RECORD_ORPHAN_CANDIDATES,
          new RecordOrphanCandidates("o0", partition, List.of(shardPath)));
      catalog.sql("UPDATE orphan_candidate SET first_seen = first_seen - interval '2 days'");
      long epoch = catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).epoch();

      assertDamaged(
          catalog.expectFailure(
              CLASSIFY_ORPHANS, new ClassifyOrphans(epoch, "o0", null, 100, false)));
      awaitFence(catalog);
    }
  }

  /// Every page has been checked, and each request finds the index entry that the first has killed.
  @Test
  void zeroedPageOfKeysFailsEveryRequestForThem() throws Exception {
    try (var catalog = startWithZeroed("object")) {
      var create =
          catalog.commitRequest(
              catalog.openSession(), "files", "key", new WritePrecondition(null, "*"));
      for (var delimiter : List.of("", "/")) {
        var list = new ListObjects("files", "", delimiter, null, 10);
        assertDamaged(catalog.expectFailure(LIST_OBJECTS, list));
        unfence(catalog);
      }
      assertDamaged(catalog.expectFailure(LIST_VERSIONS, VERSIONS));
      unfence(catalog);
      assertDamaged(catalog.expectFailure(HEAD_OBJECT, new HeadObject("files", "key", null)));
      unfence(catalog);
      assertDamaged(catalog.expectFailure(COMMIT_OBJECT, create));
      unfence(catalog);
      awaitFence(catalog);
    }
  }

  @Test
  void zeroedIndexPageFailsTheLookup() throws Exception {
    try (var catalog = startWithZeroed("object_pkey", 1)) {
      assertDamaged(catalog.expectFailure(FIND_OBJECT, FIND));
    }
  }

  @Test
  void largeDatabaseServesButDeletesNothingUntilItsPagesAreChecked() throws Exception {
    try (var first = startIntact(new JsonObject());
        var blocker = first.connect();
        var catalog = startUnchecked(first, blocker)) {
      long epoch = catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).epoch();
      var retire = new RetireSegments(epoch, 10, false);
      catalog.call(FIND_OBJECT, FIND);
      assertThat(catalog.expectFailure(FIND_OBJECT, new FindObject("files", "no", null)).code())
          .isEqualTo(FailureCode.NOT_FOUND);
      assertThat(catalog.expectFailure(RETIRE_SEGMENTS, retire))
          .hasMessageContaining("still being checked");
      assertThat(pendingCheck(catalog)).contains("still being checked");
      var abort = new RetentionContract.AbandonedPage(null, false);
      assertThat(catalog.expectFailure(RetentionContract.EXPIRE_ABANDONED_PAGE, abort))
          .hasMessageContaining("still being checked");
      var restore = new BucketRestoreContract.RestoreId("files", "1");
      assertThat(catalog.expectFailure(BucketRestoreContract.RESTORE_PAGE, restore))
          .hasMessageContaining("still being checked");
      catalog.put(catalog.openSession(), "files", "key");
      catalog.call(DELETE_OBJECTS, DELETE);

      blocker.rollback();
      await()
          .atMost(Duration.ofSeconds(50))
          .ignoreExceptions()
          .untilAsserted(() -> catalog.call(RETIRE_SEGMENTS, retire));
      assertThat(pendingCheck(catalog)).isNull();
    }
  }

  @Test
  void uncheckedPageHidesNeitherKeyNorContentsOfBucket() throws Exception {
    try (var first = startWithZeroed("object", "VACUUM object");
        var blocker = first.connect();
        var catalog = startUnchecked(first, blocker)) {
      assertThat(catalog.expectFailure(DELETE_BUCKET, new DeleteBucket("files")))
          .hasMessageContaining("not empty");
      var overwrite =
          catalog.commitRequest(catalog.openSession(), "files", "key", WritePrecondition.NONE);
      assertThat(catalog.call(LIST_VERSIONS, VERSIONS).versions()).hasSize(1);
      assertDamaged(catalog.expectFailure(FIND_OBJECT, FIND));
      unfence(catalog);
      assertDamaged(catalog.expectFailure(DELETE_OBJECTS, DELETE));
      unfence(catalog);
      assertDamaged(catalog.expectFailure(COMMIT_OBJECT, overwrite));
      unfence(catalog);
      var copy = new ClientCopy("c".repeat(32), overwrite.info(), WritePrecondition.NONE);
      var share =
          new ShareVersions(
              "files", List.of(new SharedVersion("key", versionId, null, copy)), false);
      assertDamaged(catalog.expectFailure(CatalogRetainedContract.SHARE_VERSIONS, share));
    }
  }

  @Test
  void uncheckedPageHidesNoVersion() throws Exception {
    // Leaves the first version alone on the page that is zeroed.
    var supersede =
        """
        ALTER TABLE version SET (fillfactor = 10);
        UPDATE version SET noncurrent = true;
        UPDATE object SET version_id = gen_random_uuid();
        INSERT INTO version SELECT version_id, bucket_id, key, 99, 0, repeat('e', 900), NULL, '{}',
                                   '{}', now(), 0, '{}' FROM object
        """;
    try (var first = startWithZeroed("version", supersede, "VACUUM (INDEX_CLEANUP ON) version");
        var blocker = first.connect();
        var catalog = startUnchecked(first, blocker)) {
      catalog.call(HEAD_OBJECT, new HeadObject("files", "key", null));

      assertDamaged(catalog.expectFailure(LIST_VERSIONS, VERSIONS));
      unfence(catalog);
      assertDamaged(catalog.expectFailure(HEAD_OBJECT, new HeadObject("files", "key", versionId)));
    }
  }

  @Test
  void uncheckedPageMisleadsNeitherCollectionNorCompactionNorSnapshot() throws Exception {
    try (var first = startWithZeroed("location");
        var blocker = first.connect();
        var catalog = startUnchecked(first, blocker)) {
      long epoch = catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).epoch();
      var classify = new ClassifyOrphans(epoch, "o0", null, 100, true);
      var compact = new CatalogGcContract.FindSparsePacks("o0", "aa", List.of(), 50);
      var snapshot =
          CompletableFuture.runAsync(
              () -> assertSnapshotRefused(catalog), Thread::startVirtualThread);
      assertThat(catalog.expectFailure(CLASSIFY_ORPHANS, classify))
          .hasMessageContaining("still being checked");
      assertThat(catalog.expectFailure(CatalogGcContract.FIND_SPARSE_PACKS, compact))
          .hasMessageContaining("still being checked");

      blocker.rollback();

      snapshot.join();
      assertDamaged(catalog.expectFailure(CLASSIFY_ORPHANS, classify));
      assertDamaged(catalog.expectFailure(CatalogGcContract.FIND_SPARSE_PACKS, compact));
    }
  }

  private static @Nullable String pendingCheck(CatalogFixture catalog) {
    return catalog.call(DatabaseContract.GET_STATUS, new GetDatabaseStatus()).pendingCheck();
  }

  /// Makes the database look large, and starts a catalog whose first check waits for `blocker`.
  private static CatalogFixture startUnchecked(CatalogFixture first, Connection blocker)
      throws Exception {
    first.adminSql(
        "ALTER DATABASE %s SET enable_seqscan = off".formatted(first.address.database()));
    blocker.setAutoCommit(false);
    try (var statement = blocker.createStatement()) {
      statement.execute("LOCK tree_file");
      var path =
          statement.executeQuery(
              "SELECT current_setting('data_directory') || '/' || pg_relation_filepath('bucket')");
      path.next();
      try (var ballast = new RandomAccessFile(path.getString(1) + "-ballast", "rw")) {
        ballast.setLength(DatabaseIntegrityCheck.STARTUP_BYTES);
      }
    }
    return CatalogFixture.onSameDatabase(first, new JsonObject().put("embedded", true));
  }

  @Test
  void lookupNeverReturnsTheObjectThatReusedThePage() throws Exception {
    try (var catalog = startWithZeroed("object")) {
      catalog.put(catalog.openSession(), "files", "other");

      assertDamaged(catalog.expectFailure(FIND_OBJECT, FIND));
    }
  }

  @Test
  void headNeverDescribesTheObjectThatReusedThePage() throws Exception {
    try (var catalog = startWithZeroed("object")) {
      catalog.put(catalog.openSession(), "files", "other");

      assertDamaged(catalog.expectFailure(HEAD_OBJECT, new HeadObject("files", "key", null)));
    }
  }

  /// The bucket documents are not referred to by another table.
  @Test
  void refusesSnapshotAfterThePageWasFilledAgain() throws Exception {
    try (var catalog = startWithZeroed("bucket_document")) {
      catalog.sql("INSERT INTO bucket_document VALUES ('files', 'cors', '')");

      assertSnapshotRefused(catalog);
    }
  }

  /// A deleted row stands for one whose index entries are gone too.
  @Test
  void refusesSnapshotOfTablesThatDisagree() {
    try (var catalog = startIntact()) {
      for (var table : List.of("bucket", "object", "version", "segment", "location")) {
        catalog.sql("CREATE TABLE saved AS TABLE %1$s; TRUNCATE %1$s".formatted(table));
        assertSnapshotRefused(catalog);
        catalog.sql(
            "BEGIN; SET LOCAL session_replication_role = replica; INSERT INTO %s OVERRIDING SYSTEM VALUE TABLE saved; DROP TABLE saved; COMMIT"
                .formatted(table));
        unfence(catalog);
      }
      CatalogSnapshots.take(catalog);

      catalog.sql("TRUNCATE object, version, segment, location");
      assertSnapshotRefused(catalog);
    }
  }

  @Test
  void keepsQuarantinedShardsOfRowsThatLeftNoTraceInTheIndex() {
    try (var catalog = startIntact()) {
      catalog.sql("TRUNCATE location");
      catalog.sql(
          "INSERT INTO orphan_candidate (origin_id, name, state, expedited, horizon) VALUES ('o0', '%s', 'quarantined', true, '3')"
              .formatted(shardPath));
      long epoch = catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).epoch();

      assertDamaged(
          catalog.expectFailure(
              CLASSIFY_ORPHANS, new ClassifyOrphans(epoch, "o0", null, 100, false)));
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "live_references = 0",
        "live_references = 2",
        "part_references = 1",
        "live_references = 0, retained_references = 1"
      })
  void refusesSnapshotOfWrongReferenceCounts(String fault) {
    try (var catalog = startWithSharedData()) {
      CatalogSnapshots.take(catalog);
      catalog.sql("UPDATE version SET %s WHERE data_id IS NULL".formatted(fault));

      assertSnapshotRefused(catalog);
      assertFenced(catalog, "miscounts the objects that share data");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"live_references", "part_references"})
  void keepsDataThatALowCountHasReleasedAndTakesItBackInARebuild(String count) {
    try (var catalog = startWithSharedData()) {
      if (count.equals("part_references")) {
        copyToPart(catalog);
        catalog.call(DELETE_OBJECTS, DELETE);
      }
      catalog.sql("UPDATE version SET %s = 0 WHERE data_id IS NULL".formatted(count));
      catalog.sql("UPDATE segment SET live = false, deleted_at = now() - interval '1 day'");
      long epoch = catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).epoch();
      var retire = new RetireSegments(epoch, 10, false);
      await().untilAsserted(() -> assertDamaged(catalog.expectFailure(RETIRE_SEGMENTS, retire)));
      assertFenced(catalog, "a reference count is too low");
      assertThat(catalog.sql("SELECT count(*) FROM garbage_shard")).isZero();

      catalog.call(SET_FENCE, new SetFence(FenceCode.REBUILDING, "test", null));
      catalog.call(FINISH_REBUILD, new FinishRebuild());
      unfence(catalog);

      assertThat(catalog.sql("SELECT count(*) FROM segment WHERE live")).isOne();
      assertThat(BucketUsageAudit.countMismatches(catalog)).isZero();
      assertThat(catalog.sql("SELECT accepted_missing_rows FROM cluster")).isZero();
    }
  }

  @Test
  void rebuildLowersNoReferenceCount() {
    try (var catalog = startWithSharedData()) {
      catalog.sql("DELETE FROM version WHERE data_id IS NOT NULL");
      catalog.call(SET_FENCE, new SetFence(FenceCode.REBUILDING, "test", null));
      catalog.call(FINISH_REBUILD, new FinishRebuild());

      assertThat(catalog.sql("SELECT live_references FROM version")).isOne();
    }
  }

  @Test
  void concurrentCopiesAreNoDamage() {
    try (var catalog = startWithSharedData()) {
      var copies =
          CompletableFuture.runAsync(
              () -> IntStream.range(0, 100).forEach(_ -> copyOntoItself(catalog)),
              Thread::startVirtualThread);
      while (!copies.isDone()) {
        assertThat(catalog.sql("SELECT count(*) FROM miscounted_data")).isZero();
      }
      copies.join();
      CatalogSnapshots.take(catalog);
    }
  }

  /// Returns a catalog whose object uses the data of a deleted version.
  private CatalogFixture startWithSharedData() {
    var catalog = startIntact();
    copyOntoItself(catalog);
    return catalog;
  }

  private static void copyOntoItself(CatalogFixture catalog) {
    var source = catalog.call(FIND_OBJECT, FIND);
    var id = UUID.randomUUID().toString().replace("-", "");
    var copy = new ClientCopy(id, source.info(), WritePrecondition.NONE);
    var version = new SharedVersion("key", source.versionId(), null, copy);
    catalog.call(
        CatalogRetainedContract.SHARE_VERSIONS,
        new ShareVersions("files", List.of(version), false));
  }

  private static void copyToPart(CatalogFixture catalog) {
    var create = new CreateUpload("files", "copy", CatalogFixture.info(0, ""));
    var id = catalog.call(CatalogMultipartContract.CREATE_UPLOAD, create).uploadId();
    var source = catalog.call(FIND_OBJECT, FIND).versionId();
    var upload = new FindUpload("files", "copy", id);
    catalog.call(
        CatalogMultipartContract.REFERENCE_PART,
        new ReferencePart(upload, 1, "d".repeat(32), "key", source, 0, 100, "e".repeat(32), null));
  }

  /// The garbage page shows this failure.
  private static void assertFenced(CatalogFixture catalog, String reason) {
    var request = new CatalogGcContract.GetGarbageStats();
    await()
        .untilAsserted(() ->
            assertThat(catalog.expectFailure(CatalogGcContract.GET_GARBAGE_STATS, request))
                .hasMessageContainingAll("fenced", reason, "garbage collection has stopped"));
  }

  @Test
  void acceptsWhatARebuildCouldNotRestore() {
    try (var catalog = startIntact()) {
      catalog.sql("TRUNCATE location");
      catalog.call(SET_FENCE, new SetFence(FenceCode.REBUILDING, "test", null));
      catalog.call(FINISH_REBUILD, new FinishRebuild());
      unfence(catalog);

      assertThat(CatalogSnapshots.take(catalog).seq()).isPositive();
    }
  }

  @Test
  void deleteAndOverwriteSpareTheObjectThatReusedThePage() throws Exception {
    try (var catalog = startWithReusedPage()) {
      var overwrite =
          catalog.commitRequest(catalog.openSession(), "files", "key", WritePrecondition.NONE);
      assertDamaged(catalog.expectFailure(COMMIT_OBJECT, overwrite));
      unfence(catalog);
      assertDamaged(
          catalog.expectFailure(
              DELETE_OBJECTS,
              new DeleteObjects(
                  "files", List.of(new DeleteKey("key", null, WritePrecondition.NONE)))));

      assertThat(catalog.sql("SELECT count(*) FROM segment WHERE NOT live")).isZero();
    }
  }

  @Test
  void listingsNeverShowTheObjectThatReusedThePage() throws Exception {
    try (var catalog = startWithReusedPage()) {
      // Small tables are otherwise read without their indexes.
      catalog.adminSql(
          "ALTER DATABASE %s SET enable_seqscan = off".formatted(catalog.address.database()));
      try (var second = CatalogFixture.onSameDatabase(catalog)) {
        for (var delimiter : List.of("", "/")) {
          // An index-only scan still knows the lost row.
          var request = new ListObjects("files", "", delimiter, null, 10);
          try {
            assertThat(second.call(LIST_OBJECTS, request).objects())
                .allMatch(object -> object.versionId().equals(versionId));
          } catch (KintsugiException failure) {
            assertDamaged(failure);
            unfence(second);
          }
        }
        try {
          assertThat(second.call(LIST_VERSIONS, VERSIONS).versions())
              .singleElement()
              .matches(version -> version.etag().endsWith(versionId));
        } catch (KintsugiException failure) {
          assertDamaged(failure);
        }
      }
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "DROP TABLE change_sequence",
        "TRUNCATE change_sequence",
        "TRUNCATE origin, change"
      })
  void emptiedDatabaseIsFenced(String statement) {
    try (var catalog = startIntact(new JsonObject().put("journal", true))) {
      catalog.sql(statement);

      catalog.expectFailure(
          READ_CHANGES,
          new ReadChanges(catalog.sql("SELECT coalesce(max(seq), 0) FROM change"), 10, 10_000));
      assertThat(catalog.expectFailure(FIND_OBJECT, FIND)).hasMessageContaining("fenced");
    }
  }

  private static void unfence(CatalogFixture catalog) {
    catalog.call(SET_FENCE, new SetFence(FenceCode.READY, null, null));
  }

  private static void assertSnapshotRefused(CatalogFixture catalog) {
    assertDamaged(
        catchThrowableOfType(KintsugiException.class, () -> CatalogSnapshots.take(catalog)));
  }

  private static void assertDamaged(KintsugiException failure) {
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(failure).hasMessageContaining("damaged");
  }

  /// Gives up before the first background check is due.
  private static void awaitFence(CatalogFixture catalog) {
    await()
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(() ->
            assertThat(catalog.expectFailure(FIND_OBJECT, FIND))
                .hasMessageContainingAll("fenced", "has lost rows"));
  }

  private CatalogFixture startIntact() {
    return startIntact(new JsonObject().put("embedded", true));
  }

  /// Returns a catalog with one object.
  private CatalogFixture startIntact(JsonObject config) {
    var catalog = new CatalogFixture(config);
    catalog.bus.handle(JournalContract.SYNC, _ -> Future.succeededFuture(new JournalSynced(0)));
    unfence(catalog);
    catalog.sql(
        "INSERT INTO origin VALUES ('o0', 'local', '/o0', 'ready', '%s')"
            .formatted(CatalogFixture.ORIGIN_INCARNATION));
    catalog.createBucket("files");
    catalog.sql("INSERT INTO bucket_document VALUES ('files', 'policy', '')");
    var session = catalog.openSession();
    catalog.put(session, "files", "key");
    var segment = catalog.call(FIND_OBJECT, FIND).segments().getFirst();
    versionId = segment.writeId();
    shardPath =
        StoragePaths.shardPath(
            WriteId.parse(segment.writeId()),
            0,
            WriteId.parse(segment.locations().getFirst().attemptId()));
    catalog.call(CLOSE_SESSION, new CloseSession(session));
    catalog.freshDurability();
    return catalog;
  }

  /// Returns a catalog in which the same key of another bucket has taken the place of the lost row.
  private CatalogFixture startWithReusedPage() throws Exception {
    var catalog = startWithZeroed("object");
    catalog.createBucket("other");
    catalog.put(catalog.openSession(), "other", "key");
    return catalog;
  }

  /// Returns a catalog that had one object before the table was zeroed.
  private CatalogFixture startWithZeroed(String table, String... preparations) throws Exception {
    return startWithZeroed(table, 0, preparations);
  }

  private CatalogFixture startWithZeroed(String table, int page, String... preparations)
      throws Exception {
    var original = startIntact(new JsonObject());
    var copy = original.address.database() + "_damaged";
    try (original;
        var connection = original.connect();
        var statement = connection.createStatement()) {
      for (var sql : preparations) {
        statement.execute(sql);
      }
      statement.execute("CHECKPOINT");
      var file =
          statement.executeQuery(
              "SELECT current_setting('data_directory'), pg_relation_filepath('" + table + "')");
      file.next();
      try (var heap = new RandomAccessFile(file.getString(1) + "/" + file.getString(2), "rw")) {
        heap.seek(page * 8192L);
        heap.write(new byte[8192]);
      }
    }
    // The server has no page of the copy in its cache.
    original.adminSql(
        "CREATE DATABASE %s TEMPLATE %s STRATEGY FILE_COPY"
            .formatted(copy, original.address.database()));
    return new CatalogFixture(
        original.address.withDatabase(copy), new JsonObject().put("embedded", true));
  }
}
