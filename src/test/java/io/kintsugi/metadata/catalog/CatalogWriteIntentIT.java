package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogLeaseContract.TREE_WRITER_LEASE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogLeaseContract.CheckLeaseEpoch;
import io.kintsugi.contract.catalog.CatalogLeaseContract.OwnedOrigin;
import io.kintsugi.contract.catalog.CatalogLeaseContract.ReleaseLease;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.DropTree;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FindFileRecords;
import io.kintsugi.contract.tree.CatalogTreeContract.GetFileRoot;
import io.kintsugi.contract.tree.CatalogTreeContract.LoadTrees;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.tree.CatalogTreeObjectContract;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.FindTreeObjects;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObjects;
import io.kintsugi.contract.tree.CatalogUnfencedRemovalContract;
import io.kintsugi.contract.tree.CatalogUnfencedRemovalContract.ListUnfencedRemovals;
import io.kintsugi.contract.tree.CatalogUnfencedRemovalContract.UnfencedRemoval;
import io.kintsugi.contract.tree.CatalogWriteIntentContract;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.ClaimWriteIntents;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.IntentKind;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.ListWriteIntents;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.OpenWriteIntent;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.PendingReplica;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.ReleaseWriteIntents;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.UndoWriteIntent;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.UpdateWriteIntent;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.sql.SQLException;
import java.time.Instant;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the storage of write intents for trees (B2).
class CatalogWriteIntentIT {
  private static final String CHECKSUM = "1".repeat(64);
  private static final Instant MODIFIED = Instant.parse("2026-01-02T03:04:05.123456789Z");
  private static final Fingerprint OLD_FINGERPRINT = new Fingerprint(5, MODIFIED, "t-1");

  private final CatalogFixture catalog = new CatalogFixture();

  @BeforeEach
  void createTree() {
    acquireLease("node-1");
    var sources = List.of(new Source("nas", "a", 1), new Source("box", "", 2));
    var tree =
        catalog.call(
            CatalogTreeContract.SAVE_TREE,
            new PutTree(
                "b-1", sources, ConflictPolicy.PRIORITY, null, true, 2, null, false, List.of()));
    assertThat(tree.writes()).isTrue();
    assertThat(tree.replicationFactor()).isEqualTo(2);
  }

  @AfterEach
  void tearDown() {
    catalog.close();
  }

  private static PendingReplica unobserved(@Nullable Fingerprint fingerprint) {
    return new PendingReplica("box", "k", false, fingerprint, false);
  }

  private static PendingReplica observed(boolean target) {
    return new PendingReplica("nas", "a/k", true, OLD_FINGERPRINT, target);
  }

  private static String id(int n) {
    return Integer.toString(n).repeat(32);
  }

  private WriteIntent open(int n, IntentKind kind, boolean open, PendingReplica... replicas) {
    return catalog.call(
        CatalogWriteIntentContract.OPEN_WRITE_INTENT, request(n, kind, open, replicas));
  }

  private static OpenWriteIntent request(
      int n, IntentKind kind, boolean open, PendingReplica... replicas) {
    return new OpenWriteIntent(
        id(n),
        "b-1",
        "k",
        kind,
        CHECKSUM,
        7,
        open,
        List.of(replicas),
        "node-1",
        "now",
        1,
        null,
        null);
  }

  private void retain(WriteIntent intent, PendingReplica... pending) {
    catalog.call(
        CatalogWriteIntentContract.RETAIN_WRITE_INTENT,
        new UpdateWriteIntent(intent.id(), "b-1", "k", List.of(pending), List.of(), List.of(), 0));
  }

  private List<WriteIntent> findIntents() {
    return catalog
        .call(
            CatalogTreeObjectContract.FIND_TREE_OBJECTS,
            new FindTreeObjects("b-1", List.of("k", "l")))
        .intents();
  }

  private List<WriteIntent> claim(String... origins) {
    return catalog
        .call(
            CatalogWriteIntentContract.CLAIM_WRITE_INTENTS,
            new ClaimWriteIntents(List.of(origins), 10))
        .intents();
  }

  @Test
  @DisplayName("A delete intent and its fingerprints persist until every origin has applied it")
  void deleteIntentPersistsUntilAllOriginsApplyIt() {
    catalog.call(
        CatalogTreeContract.SAVE_FILE_RECORD,
        new SaveFileRecord("box", "k", OLD_FINGERPRINT, CHECKSUM));
    var intent = open(1, IntentKind.DELETED, false, observed(false), unobserved(null));
    assertThat(intent.pendingReplicas()).contains(unobserved(OLD_FINGERPRINT));
    assertThat(open(1, IntentKind.DELETED, false, observed(false), unobserved(null)))
        .as("retry")
        .isEqualTo(intent);
    retain(intent, unobserved(OLD_FINGERPRINT));
    assertThat(findIntents())
        .singleElement()
        .extracting(WriteIntent::pendingReplicas)
        .isEqualTo(List.of(unobserved(OLD_FINGERPRINT)));
    assertThat(
            catalog
                .call(
                    CatalogWriteIntentContract.LIST_WRITE_INTENTS,
                    new ListWriteIntents("b-1", null, 10))
                .intents())
        .hasSize(1);
    assertThat(treesWithIntents()).containsExactly("b-1");
    assertThat(claim("nas")).as("no replica is pending on nas").isEmpty();
    assertThat(claim("box")).hasSize(1);
    assertThat(claim("box")).as("already claimed").isEmpty();
    catalog.call(
        CatalogWriteIntentContract.COMPLETE_WRITE_INTENT,
        new UpdateWriteIntent(intent.id(), "b-1", "k", List.of(), List.of(), List.of(), 0));
    assertThat(findIntents()).isEmpty();
    assertThat(treesWithIntents()).isEmpty();
  }

  private List<String> treesWithIntents() {
    return catalog.call(CatalogTreeContract.LOAD_TREES, new LoadTrees()).withWriteIntents();
  }

  @Test
  @DisplayName("Intents left open by a node's earlier process can be claimed immediately")
  void restartReleasesOpenIntents() {
    open(1, IntentKind.WRITTEN, true, observed(true));
    catalog.call(
        CatalogWriteIntentContract.RELEASE_WRITE_INTENTS, new ReleaseWriteIntents("node-1", "now"));
    catalog.call(
        CatalogWriteIntentContract.RELEASE_WRITE_INTENTS,
        new ReleaseWriteIntents("node-2", "later"));
    assertThat(claim("nas")).as("still in progress").isEmpty();
    catalog.call(
        CatalogWriteIntentContract.RELEASE_WRITE_INTENTS,
        new ReleaseWriteIntents("node-1", "later"));
    assertThat(claim("nas")).singleElement().extracting(WriteIntent::open).isEqualTo(true);
  }

  @Test
  @DisplayName("A write updates the checksum even if size and modification time are unchanged")
  void completionStoresNewChecksum() {
    var file = new FileName("nas", "a/k");
    catalog.call(
        CatalogTreeContract.SAVE_FILE_RECORD,
        new SaveFileRecord("nas", "a/k", OLD_FINGERPRINT, "2".repeat(64)));
    var intent = open(1, IntentKind.WRITTEN, true, observed(true));
    assertThat(
            catalog
                .call(CatalogTreeContract.FIND_FILE_RECORDS, new FindFileRecords(List.of(file)))
                .records())
        .as("the content is unknown during the write")
        .isEmpty();
    catalog.call(
        CatalogWriteIntentContract.COMPLETE_WRITE_INTENT,
        new UpdateWriteIntent(
            intent.id(),
            "b-1",
            "k",
            List.of(),
            List.of(new SaveFileRecord("nas", "a/k", OLD_FINGERPRINT, CHECKSUM)),
            List.of(),
            0));
    assertThat(
            catalog
                .call(CatalogTreeContract.FIND_FILE_RECORDS, new FindFileRecords(List.of(file)))
                .records())
        .singleElement()
        .satisfies(record -> {
          assertThat(record.sha256()).isEqualTo(CHECKSUM);
          assertThat(record.corruptSha256()).isNull();
        });
  }

  @Test
  @DisplayName("A concurrent write is rejected, and an undo restores the previous intent")
  void undoRestoresPreviousIntent() {
    var deleted = open(1, IntentKind.DELETED, false, unobserved(null));
    retain(deleted, unobserved(null));
    var writing = open(2, IntentKind.WRITTEN, true, observed(true), unobserved(null));
    assertThat(writing.previousReplicas()).containsExactly(unobserved(null));
    assertThat(writing.previousCreatedAt()).isEqualTo(deleted.createdAt());
    assertThat(
            catalog
                .expectFailure(
                    CatalogWriteIntentContract.OPEN_WRITE_INTENT,
                    request(3, IntentKind.WRITTEN, true, observed(true)))
                .code())
        .isEqualTo(FailureCode.CONFLICT);
    catalog.call(
        CatalogWriteIntentContract.UNDO_WRITE_INTENT,
        new UndoWriteIntent(writing.id(), "b-1", "k"));
    assertThat(findIntents())
        .singleElement()
        .satisfies(intent -> {
          assertThat(intent.id()).isEqualTo(deleted.id());
          assertThat(intent.kind()).isEqualTo(IntentKind.DELETED);
          assertThat(intent.createdAt()).isEqualTo(deleted.createdAt());
          assertThat(intent.open()).isFalse();
        });
  }

  @Test
  void droppingTreeDeletesItsIntents() {
    retain(open(1, IntentKind.DELETED, false, unobserved(null)), unobserved(null));
    catalog.call(CatalogTreeContract.DROP_TREE, new DropTree("b-1"));
    assertThat(findIntents()).isEmpty();
    assertThat(
            catalog
                .expectFailure(
                    CatalogWriteIntentContract.OPEN_WRITE_INTENT,
                    request(3, IntentKind.DELETED, false, unobserved(null)))
                .code())
        .isEqualTo(FailureCode.NOT_FOUND);
  }

  private static OpenWriteIntent write(int n, String key) {
    var replica = new PendingReplica("nas", "a/" + key, true, null, true);
    return new OpenWriteIntent(
        "%032x".formatted(n),
        "b-1",
        key,
        IntentKind.WRITTEN,
        CHECKSUM,
        7,
        true,
        List.of(replica),
        "node-1",
        "now",
        1,
        CatalogFixture.info(7, "etag-" + key),
        null);
  }

  private static UpdateWriteIntent completion(OpenWriteIntent write) {
    var file = new SaveFileRecord("nas", "a/" + write.key(), OLD_FINGERPRINT, CHECKSUM);
    return new UpdateWriteIntent(
        write.id(), "b-1", write.key(), List.of(), List.of(file), List.of(MODIFIED), 0);
  }

  /// Holds up the first request until the others are waiting, so that they form one batch.
  private <Q extends Record, A extends Record> List<Future<A>> sendTogether(
      RpcMethod<Q, A> method, List<Q> requests) throws SQLException {
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      statement.execute("LOCK TABLE tree_write_intent");
      var all = requests.stream().map(next -> catalog.bus.request(method, next)).toList();
      // Its response shows that the catalog has received the others.
      catalog.call(CatalogTreeContract.GET_FILE_ROOT, new GetFileRoot("nas"));
      connection.rollback();
      CatalogFixture.await(Future.join(all).otherwiseEmpty());
      return all;
    }
  }

  @Test
  void concurrentWritesShareTheirTransactions() throws SQLException {
    var writes = IntStream.range(0, 20).mapToObj(n -> write(n, "k" + n)).toList();

    var opened = sendTogether(CatalogWriteIntentContract.OPEN_WRITE_INTENT, writes);

    assertThat(opened)
        .map(response -> response.result().key())
        .isEqualTo(writes.stream().map(OpenWriteIntent::key).toList());
    assertThat(catalog.sql("SELECT count(DISTINCT xmin::text) FROM tree_write_intent"))
        .isEqualTo(2);

    var completed =
        sendTogether(
            CatalogWriteIntentContract.COMPLETE_WRITE_INTENT,
            writes.stream().map(CatalogWriteIntentIT::completion).toList());

    assertThat(completed).allMatch(Future::succeeded);
    assertThat(catalog.sql("SELECT count(DISTINCT xmin::text) FROM tree_object")).isEqualTo(2);
    assertThat(catalog.sql("SELECT count(*) FROM change WHERE kind ILIKE 'tree%'")).isEqualTo(40);

    var lookups =
        writes.stream()
            .map(w ->
                new FindTreeObjects(
                    "b-1",
                    List.of(w.key()),
                    List.of(new FileName("usb", w.key()), new FileName("nas", "a/" + w.key()))))
            .toList();
    var found = sendTogether(CatalogTreeObjectContract.FIND_TREE_OBJECTS, lookups);
    for (int n = 0; n < writes.size(); n++) {
      assertThat(found.get(n).result().intents()).isEmpty();
      assertThat(found.get(n).result().records())
          .map(record -> record.path())
          .containsExactly("a/k" + n);
      assertThat(found.get(n).result().objects())
          .map(object -> object.info().etag())
          .containsExactly("etag-k" + n);
    }
  }

  @Test
  void pageFindsRowsAtItsFirstAndLastKey() {
    writeAndFind(100);
    catalog.call(CatalogWriteIntentContract.OPEN_WRITE_INTENT, write(1, "k299"));

    var all = findPage(100, 299);
    assertThat(all.objects()).map(object -> object.key()).contains("k100");
    assertThat(all.records()).map(record -> record.path()).containsExactly("a/k100");
    assertThat(all.intents()).map(intent -> intent.key()).containsExactly("k299");
    assertThat(findPage(101, 298)).isEqualTo(new TreeObjects(List.of(), List.of(), List.of()));
  }

  private TreeObjects findPage(int first, int last) {
    var keys = IntStream.rangeClosed(first, last).mapToObj(n -> "k" + n).toList();
    var files = keys.stream().map(key -> new FileName("nas", "a/" + key)).toList();
    return catalog.call(
        CatalogTreeObjectContract.FIND_TREE_OBJECTS, new FindTreeObjects("b-1", keys, files));
  }

  @Test
  void busyKeyDoesNotFailTheOtherWritesOfItsBatch() throws SQLException {
    var open = CatalogWriteIntentContract.OPEN_WRITE_INTENT;

    var busy = sendTogether(open, List.of(write(1, "a"), write(2, "b"), write(3, "a")));
    var twice = sendTogether(open, List.of(write(4, "c"), write(5, "d"), write(6, "d")));

    assertThat(busy).map(Future::succeeded).containsExactly(true, true, false);
    assertThat(twice).map(Future::succeeded).containsExactlyInAnyOrder(true, true, false);
    assertThat(catalog.sql("SELECT count(*) FROM tree_write_intent")).isEqualTo(4);
  }

  @Test
  void plansCachedForEmptyTablesDoNotScanThemOnceTheyHaveGrown() {
    catalog.sql("ANALYZE tree_file, tree_object, tree_write_intent, expected_file");
    long read =
        catalog.rowsRead(
            "tree_file",
            () -> {
              writeAndFind(1);
              catalog.sql(
                  "INSERT INTO tree_file (origin_id, path, size_bytes, modified, sha256)"
                      + " SELECT 'nas', n, 1, '', n FROM generate_series(1, 2000) n");
              IntStream.range(2, 8).forEach(this::writeAndFind);
            });
    assertThat(read).isLessThan(100);
  }

  private void writeAndFind(int n) {
    var write = write(n, "k" + n);
    catalog.call(CatalogWriteIntentContract.OPEN_WRITE_INTENT, write);
    catalog.call(CatalogWriteIntentContract.COMPLETE_WRITE_INTENT, completion(write));
    var file = new FindFileRecords(List.of(new FileName("nas", "a/k" + n)));
    assertThat(catalog.call(CatalogTreeContract.FIND_FILE_RECORDS, file).records()).hasSize(1);
  }

  private long acquireLease(String holder) {
    return catalog
        .call(CatalogLeaseContract.ACQUIRE_LEASE, new AcquireLease(TREE_WRITER_LEASE, holder))
        .epoch();
  }

  @Test
  void unfencedRemovalNeedsTheOriginAndLastsUntilItEndsOrItsNodeRestarts() {
    var begin = CatalogUnfencedRemovalContract.BEGIN_UNFENCED_REMOVAL;
    catalog.sql(
        "INSERT INTO node (name, generation, location, version, started, last_seen, running)"
            + " SELECT n, 1, n, '', now(), now(), true FROM unnest('{a,b}'::text[]) n");
    catalog.sql("INSERT INTO origin_owner VALUES ('nas', 'a', true, '{}', now())");
    var ended = new UnfencedRemoval("1", "nas", "x", "a");
    var open = new UnfencedRemoval("2", "nas", "y", "a");
    catalog.call(begin, ended);
    catalog.call(begin, open);

    catalog.sql("UPDATE origin_owner SET node = 'b'");
    catalog.call(CatalogUnfencedRemovalContract.END_UNFENCED_REMOVAL, ended);

    assertThatThrownBy(() -> catalog.call(begin, ended)).hasMessageContaining("taken over");
    assertThat(listUnfencedRemovals("nas")).containsExactly(open);
    assertThat(listUnfencedRemovals("box")).isEmpty();
    catalog.sql("UPDATE node SET generation = 2 WHERE name = 'a'");
    assertThat(listUnfencedRemovals("nas")).isEmpty();
  }

  private List<UnfencedRemoval> listUnfencedRemovals(String originId) {
    return catalog
        .call(
            CatalogUnfencedRemovalContract.LIST_UNFENCED_REMOVALS,
            new ListUnfencedRemovals(originId))
        .removals();
  }

  @Test
  void formerOwnerOfAnOriginFailsTheCheckOfTheCurrentEpoch() {
    var check = CatalogLeaseContract.CHECK_LEASE_EPOCH;
    var request = new CheckLeaseEpoch(TREE_WRITER_LEASE, 1, new OwnedOrigin("share", "a"));
    catalog.sql("INSERT INTO origin_owner VALUES ('share', 'a', true, '{}', now())");
    catalog.call(check, request);

    catalog.sql("UPDATE origin_owner SET node = 'b'");

    assertThatThrownBy(() -> catalog.call(check, request)).hasMessageContaining("taken over");
  }

  @Test
  void takeoverRefusesTheIntentsAndEpochOfThePreviousHolder() {
    var check = CatalogLeaseContract.CHECK_LEASE_EPOCH;
    catalog.call(CatalogLeaseContract.RELEASE_LEASE, new ReleaseLease(TREE_WRITER_LEASE, "node-1"));
    catalog.call(check, new CheckLeaseEpoch(TREE_WRITER_LEASE, 1, null));

    catalog.call(check, new CheckLeaseEpoch(TREE_WRITER_LEASE, acquireLease("node-2"), null));

    assertThatThrownBy(() -> catalog.call(check, new CheckLeaseEpoch(TREE_WRITER_LEASE, 1, null)))
        .hasMessageContaining("taken over");
    assertThatThrownBy(() -> open(1, IntentKind.DELETED, false, unobserved(null)))
        .hasMessageContaining("taken over");
    assertThat(findIntents()).isEmpty();
  }
}
