package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogAttributeContract.SET_BUCKET_DOCUMENT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FINISH_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.LOAD_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.REPLAY_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.RESTORE_TABLES;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.ACQUIRE_LEASE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.TREE_WRITER_LEASE;
import static io.kintsugi.contract.catalog.CatalogOriginContract.SAVE_ORIGIN_ROW;
import static io.kintsugi.contract.catalog.CatalogPolicyContract.SAVE_POLICY_ROW;
import static io.kintsugi.contract.notification.CatalogNotificationContract.READ_EVENTS;
import static io.kintsugi.contract.origin.CatalogRegistryContract.DROP_ORIGIN;
import static io.kintsugi.contract.origin.CatalogRegistryContract.SAVE_DEFINITION;
import static io.kintsugi.contract.origin.CatalogRegistryContract.SAVE_DRAIN;
import static io.kintsugi.contract.retention.RetentionContract.CHANGE_RETENTION_POLICY;
import static io.kintsugi.contract.tree.CatalogTreeContract.DROP_TREE;
import static io.kintsugi.contract.tree.CatalogTreeContract.SAVE_TREE;
import static io.kintsugi.contract.tree.CatalogTreeObjectContract.SAVE_TREE_OBJECT;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.LoadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.RestoreTables;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.notification.CatalogNotificationContract.ReadEvents;
import io.kintsugi.contract.origin.CatalogRegistryContract.DropOrigin;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDefinition;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.DropTree;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.SaveTreeObject;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObject;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.core.changelog.ChangeKind;
import io.vertx.core.json.JsonObject;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests that policies, trees, origin definitions, drains and bucket settings survive a rebuild.
class JournaledSettingsIT {
  private static final String DUMP =
      """
      SELECT 'policy ' || r::text FROM policy r
      UNION ALL SELECT 'tree ' || r::text FROM tree r
      UNION ALL SELECT 'tree_object ' || r::text FROM tree_object r
      UNION ALL SELECT 'tree_file ' || r::text FROM tree_file r
      UNION ALL SELECT 'bucket_document ' || r::text FROM bucket_document r
      UNION ALL SELECT 'bucket ' || name || settings::text FROM bucket
      UNION ALL SELECT 'origin_definition ' || r::text FROM origin_definition r
      UNION ALL SELECT 'origin_secret ' || r::text FROM origin_secret r
      UNION ALL SELECT 'origin_drain ' || r::text FROM origin_drain r
      ORDER BY 1
      """;

  private final CatalogFixture original = new CatalogFixture();
  private final CatalogFixture rebuilt = new CatalogFixture(new JsonObject().put("journal", true));

  @AfterEach
  void close() {
    original.close();
    rebuilt.close();
  }

  @Test
  void settingsSurviveARebuildFromChangesFromASnapshotAndFromAnOlderCatalog() throws SQLException {
    for (var name : List.of("kept", "dropped", "renewed")) {
      createTree(name);
      addFile(name, "old");
      original.call(
          SET_BUCKET_DOCUMENT, new SetBucketDocument(name, BucketDocumentKind.POLICY, name));
      addOrigin(name);
      saveHash(name, "1");
      createBucketWithRule("bucket-" + name);
    }
    original.call(SAVE_POLICY_ROW, new SavePolicyRow("scan", "{}", 0));
    var snapshot = CatalogSnapshots.take(original);
    var atSnapshot = dump(original);
    assertThat(atSnapshot.stream().map(row -> row.substring(0, row.indexOf(' '))).distinct())
        .as("tables with rows")
        .hasSize(9);

    original.call(SAVE_POLICY_ROW, new SavePolicyRow("scan", "{\"a\":1}", 1));
    original.call(
        SAVE_TREE,
        new PutTree(
            "kept", List.of(), ConflictPolicy.NEWEST, null, false, null, null, false, List.of()));
    original.call(DROP_TREE, new DropTree("dropped"));
    original.createBucket("dropped");
    original.call(DROP_TREE, new DropTree("renewed"));
    createTree("renewed");
    addFile("renewed", "new");
    saveHash("kept", "2");
    original.call(SAVE_DEFINITION, new SaveDefinition(definition("kept", "moved"), null, 1));
    original.call(SAVE_DRAIN, new SaveDrain("kept", DrainState.PAUSED, null));
    original.call(SAVE_DRAIN, new SaveDrain("renewed", null, null));
    original.call(DROP_ORIGIN, new DropOrigin("dropped", AcceptedRisks.NONE));
    original.call(DELETE_BUCKET, new DeleteBucket("bucket-renewed"));
    original.createBucket("bucket-renewed");
    original.sql(
        "UPDATE bucket SET settings = settings || '{\"later\": \"1\"}' WHERE name = 'dropped'");
    original.call(
        UPDATE_BUCKET, new UpdateBucket("dropped", null, null, null, "refuse", null, null));
    assertThat(original.sql("SELECT count(*) FROM pending_row_change")).isZero();
    var latest = dump(original);
    assertThat(latest).anyMatch(row -> row.contains("later") && row.contains("refuse"));
    var changes = changes();

    assertThat(rebuild(true, changes)).as("from the first change").isEqualTo(latest);
    assertThat(rebuild(true, changes.subList(0, (int) snapshot.seq()))).isEqualTo(atSnapshot);
    assertThat(rebuild(false, changes)).as("from an older catalog").isEqualTo(latest);
    load(snapshot);
    assertThat(rebuild(false, changes)).as("from a snapshot").isEqualTo(latest);
    load(snapshot);
    assertThat(rebuild(false, List.of())).isEqualTo(atSnapshot);
  }

  @Test
  void journalThatEndsWithinADeletionLeavesNoSettingsBehind() throws SQLException {
    createBucketWithRule("photos");
    addOrigin("nas");
    original.call(DELETE_BUCKET, new DeleteBucket("photos"));
    assertThat(rebuild(true, changesUpTo(ChangeKind.BUCKET_DELETED)))
        .noneMatch(row -> row.contains("photos"));

    original.call(DROP_ORIGIN, new DropOrigin("nas", AcceptedRisks.NONE));
    assertThat(rebuild(true, changesUpTo(ChangeKind.ORIGIN_DROPPED))).isEmpty();
  }

  /// A node that restarts during the rebuild needs them to find the journal again.
  @Test
  void originsStayDefinedWhileTheirCatalogIsRebuilt() throws SQLException {
    addOrigin("nas");
    var before = rebuild(true, changes());
    rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
    assertThat(dump(rebuilt)).isNotEmpty().isEqualTo(before);
  }

  @Test
  void progressOfADrainIsNotJournaled() {
    addOrigin("nas");
    var before = changes();
    original.sql("UPDATE origin_drain SET moved_segments = 1, moved_bytes = 100");
    assertThat(changes()).isEqualTo(before);
  }

  @Test
  void deletingATreeIsABucketEvent() {
    createTree("files");
    original.call(DROP_TREE, new DropTree("files"));
    assertThat(original.call(READ_EVENTS, new ReadEvents(0L)).events())
        .extracting(event -> event.type() + " " + event.bucket())
        .containsExactly(BucketEventType.BUCKET_REMOVED + " files");
  }

  private void createTree(String name) {
    var sources = List.of(new Source("files", name, 1));
    original.call(
        SAVE_TREE,
        new PutTree(
            name, sources, ConflictPolicy.PRIORITY, null, false, null, null, false, List.of()));
  }

  private void addFile(String tree, String key) {
    long epoch = original.call(ACQUIRE_LEASE, new AcquireLease(TREE_WRITER_LEASE, "me")).epoch();
    var file = new TreeObject(key, CatalogFixture.info(1, "etag"), null, List.of(), false);
    original.call(SAVE_TREE_OBJECT, new SaveTreeObject(tree, key, file, epoch, null));
  }

  private static OriginDefinition definition(String id, String host) {
    return OriginDefinition.of(id, OriginKind.SFTP, Map.of("host", host));
  }

  /// Defines an origin and starts to drain it.
  private void addOrigin(String id) {
    original.call(SAVE_DEFINITION, new SaveDefinition(definition(id, "host"), "w1.sealed", 0));
    original.call(
        SAVE_ORIGIN_ROW,
        new SaveOriginRow(
            id,
            OriginKind.SFTP,
            id,
            OriginLifecycle.NEW,
            CatalogFixture.ORIGIN_INCARNATION,
            null,
            false));
    original.call(SAVE_DRAIN, new SaveDrain(id, DrainState.RUNNING, null));
  }

  private void createBucketWithRule(String name) {
    original.createBucket(name);
    var rule =
        new RetentionRule("expire", true, "", 86_400_000L, null, 0, false, null, null, null, false);
    original.call(CHANGE_RETENTION_POLICY, ChangeRetentionPolicy.ofBucket(name, List.of(rule)));
  }

  private List<Change> changes() {
    return original.call(READ_CHANGES, new ReadChanges(0, 10_000, 1 << 28)).changes();
  }

  private List<Change> changesUpTo(ChangeKind last) {
    var changes = changes();
    int count = changes.stream().map(Change::kind).toList().indexOf(last.storedName()) + 1;
    assertThat(count).isBetween(1, changes.size() - 1);
    return changes.subList(0, count);
  }

  private void load(CatalogSnapshots.Snapshot snapshot) {
    rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
    rebuilt.call(LOAD_SNAPSHOT, new LoadSnapshot(snapshot.rows(), snapshot.seq()));
  }

  private List<String> rebuild(boolean fromEmpty, List<Change> changes) throws SQLException {
    rebuilt.call(BEGIN_REBUILD, new BeginRebuild(fromEmpty));
    rebuilt.call(REPLAY_CHANGES, new ReplayChanges(changes, false));
    rebuilt.call(RESTORE_TABLES, new RestoreTables(CatalogJournalContract.NO_EPOCH));
    rebuilt.call(FINISH_REBUILD, new FinishRebuild());
    return dump(rebuilt);
  }

  private static List<String> dump(CatalogFixture catalog) throws SQLException {
    var dump = new ArrayList<String>();
    try (var connection = catalog.connect();
        var statement = connection.createStatement();
        var rows = statement.executeQuery(DUMP)) {
      while (rows.next()) {
        dump.add(rows.getString(1));
      }
    }
    return dump;
  }

  private void saveHash(String originId, String digit) {
    var fingerprint = new Fingerprint(5, Instant.EPOCH, digit);
    original.call(
        CatalogTreeContract.SAVE_FILE_RECORD,
        new SaveFileRecord(originId, "k", fingerprint, digit.repeat(64)));
  }
}
