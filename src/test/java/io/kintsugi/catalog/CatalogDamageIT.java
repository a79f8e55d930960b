package io.kintsugi.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CLOSE_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.HEAD_OBJECT;
import static io.kintsugi.contract.catalog.CatalogGcContract.CLASSIFY_ORPHANS;
import static io.kintsugi.contract.catalog.CatalogJournalContract.CREATE_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.ACQUIRE_LEASE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.GC_LEASE;
import static io.kintsugi.contract.catalog.CatalogScanContract.RECORD_ORPHAN_CANDIDATES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogGcContract.ClassifyOrphans;
import io.kintsugi.contract.catalog.CatalogJournalContract.CreateSnapshot;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogScanContract.RecordOrphanCandidates;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/// A page of zeros hides rows without an error. The catalog must not act on their absence.
class CatalogDamageIT {
  private static final FindObject FIND = new FindObject("files", "key", null);

  private String shardPath = "";

  @Test
  void refusesSnapshot() throws Exception {
    try (var catalog = startWithZeroed("object")) {
      assertDamaged(catalog.expectFailure(CREATE_SNAPSHOT, new CreateSnapshot()));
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
          catalog.expectFailure(CLASSIFY_ORPHANS, new ClassifyOrphans(epoch, "o0", null, 100)));
      awaitFence(catalog);
    }
  }

  @Test
  void lookupOfLostKeyFencesTheCatalog() throws Exception {
    try (var catalog = startWithZeroed("object")) {
      awaitFence(catalog);
    }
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

  /// Returns a catalog that had one object before the table was zeroed.
  private CatalogFixture startWithZeroed(String table) throws Exception {
    var original = new CatalogFixture();
    var copy = original.address.database() + "_damaged";
    try (original;
        var connection = original.connect();
        var statement = connection.createStatement()) {
      original.sql(
          "INSERT INTO origin VALUES ('o0', 'local', '/o0', 'ready', '%s')"
              .formatted(CatalogFixture.ORIGIN_INCARNATION));
      original.createBucket("files");
      var session = original.openSession();
      original.put(session, "files", "key");
      var segment = original.call(FIND_OBJECT, FIND).segments().getFirst();
      shardPath =
          StoragePaths.shardPath(
              WriteId.parse(segment.writeId()),
              0,
              WriteId.parse(segment.locations().getFirst().attemptId()));
      original.call(CLOSE_SESSION, new CloseSession(session));

      statement.execute("CHECKPOINT");
      var file =
          statement.executeQuery(
              "SELECT current_setting('data_directory'), pg_relation_filepath('" + table + "')");
      file.next();
      Files.write(Path.of(file.getString(1), file.getString(2)), new byte[8192]);
    }
    // The server has no page of the copy in its cache.
    original.adminSql(
        "CREATE DATABASE %s TEMPLATE %s STRATEGY FILE_COPY"
            .formatted(copy, original.address.database()));
    return new CatalogFixture(
        original.address.withDatabase(copy), new JsonObject().put("embedded", true));
  }
}
