package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.REPLAY_CHANGES;
import static io.kintsugi.contract.catalog.CatalogStorageClassContract.PUT_STORAGE_CLASS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.sql.PgPoolFactory;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.PutStorageClass;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.object.StorageClassAssigner;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests how the catalog makes data follow its storage class. The origins `o0` to `o3` are in
/// STANDARD, and `o4` to `o7` form the class `archive`.
class CatalogTransitionIT {
  private static final ErasureLayout STANDARD_LAYOUT = new ErasureLayout(2, 1);
  private static final ErasureLayout ARCHIVE_LAYOUT = new ErasureLayout(2, 2);
  private static final List<String> ARCHIVE_ORIGINS = List.of("o4", "o5", "o6", "o7");
  private static final long SIZE = 200_000;

  private static CatalogFixture catalog;
  private static Database db;
  private static String session;
  private static int bucketCounter;
  private String bucket = "";

  @BeforeAll
  static void setUp() {
    catalog = new CatalogFixture();
    session = catalog.openSession();
    for (int i = 0; i < 8; i++) {
      catalog.sql(
          "INSERT INTO origin VALUES ('o%d', 'local', '/o%d', 'ready', '%s')"
              .formatted(i, i, CatalogFixture.ORIGIN_INCARNATION));
    }
    catalog.call(
        PUT_STORAGE_CLASS,
        new PutStorageClass(StorageClass.of("archive", ARCHIVE_ORIGINS, ARCHIVE_LAYOUT)));
    db =
        new Database(
            PgPoolFactory.open(catalog.vertx, catalog.address, 1),
            VertxEnvironment.of(catalog.vertx, TestVerticles.PROCESS),
            new CatalogRollbackDetector());
  }

  @AfterAll
  static void tearDown() {
    catalog.close();
  }

  @BeforeEach
  void reset() {
    catalog.sql(
        "DELETE FROM heal_damage; DELETE FROM heal_task; DELETE FROM pending_transition; UPDATE segment SET live = false");
    bucket = "classes-" + ++bucketCounter;
    catalog.createBucket(bucket);
  }

  /// Stores an object in STANDARD, and returns the id of its version.
  private String put(String key, int segments) {
    var request =
        CatalogFixture.commitRequest(
            session,
            bucket,
            key,
            WritePrecondition.NONE,
            IntStream.range(0, segments)
                .mapToObj(i -> catalog.segment(session, i, i * SIZE, SIZE, STANDARD_LAYOUT))
                .toList());
    catalog.call(COMMIT_OBJECT, request);
    return request.versionId();
  }

  private ObjectEntry find(String key) {
    return catalog.call(FIND_OBJECT, new FindObject(bucket, key, null));
  }

  private static Future<List<UUID>> startAssign(String storageClass, String... ownerIds) {
    return db.inTransaction(tx -> {
      var sequencer = new ChangeSequencer();
      return StorageClassAssigner.assign(
              tx, Stream.of(ownerIds).map(SqlIds::uuid).toList(), storageClass, sequencer)
          .compose(changed ->
              sequencer.isEmpty()
                  ? Future.succeededFuture(changed)
                  : sequencer.append(tx).map(changed));
    });
  }

  private static List<UUID> assign(String storageClass, String... ownerIds) {
    return CatalogFixture.await(startAssign(storageClass, ownerIds));
  }

  private static long countPending() {
    return catalog.sql("SELECT count(*) FROM pending_transition");
  }

  @Test
  void assignmentQueuesEverySegmentOnceAndChangesNothingThatClientsSee() {
    var id = put("k", 3);
    put("other", 1);
    var before = find("k");

    assertThat(assign("archive", id)).containsExactly(SqlIds.uuid(id));
    assertThat(assign("archive", id)).as("repeated").isEmpty();

    assertThat(countPending()).isEqualTo(3);
    assertThat(find("k")).isEqualTo(before);
    assertThatThrownBy(() -> assign("tape", id)).hasMessageContaining("'tape' does not exist");
  }

  @Test
  void rebuildReplaysAssignments() {
    var id = put("k", 1);
    long seq = catalog.sql("SELECT seq FROM change_sequence");
    assign("archive", id);
    var changes = catalog.call(READ_CHANGES, new ReadChanges(0, 10_000, 1 << 28)).changes();
    assertThat(changes.getLast().seq()).isEqualTo(seq + 1);

    try (var rebuilt = new CatalogFixture(new JsonObject().put("journal", true))) {
      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      rebuilt.call(REPLAY_CHANGES, new ReplayChanges(changes, false));

      assertThat(
              rebuilt.sql(
                  "SELECT count(*) FROM version WHERE storage_class = 'archive' AND version_id = '%s'"
                      .formatted(id)))
          .isEqualTo(1);
    }
  }
}
