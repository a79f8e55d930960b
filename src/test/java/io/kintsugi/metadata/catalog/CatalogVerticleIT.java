package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CLOSE_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.CREATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.GET_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.HEAD_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_BUCKETS;
import static io.kintsugi.contract.catalog.CatalogContract.RENEW_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.capacity.ClassCapacities.WriteRoom;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeletedKey;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.testing.TestPools;
import io.vertx.core.Future;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Tests buckets, sessions and commits against PostgreSQL (A7).
@Tag("smoke")
class CatalogVerticleIT {
  private static final WritePrecondition ABSENT = new WritePrecondition(null, "*");
  private static CatalogFixture catalog;

  @BeforeAll
  static void setUp() {
    catalog = new CatalogFixture();
  }

  @AfterAll
  static void tearDown() {
    catalog.close();
  }

  @Test
  void protectionOfStoredDataIsLoweredOnlyWithConfirmation() {
    var created = catalog.call(CREATE_BUCKET, new CreateBucket("guarded", null, null, null));
    assertThat(created.layoutMode()).isEqualTo(LayoutMode.AUTO);
    catalog.put(catalog.openSession(), "guarded", "a");
    var weaker = new ErasureLayout(6, 1);
    var lower = new UpdateBucket("guarded", weaker, null, null, null, null, null);
    assertThat(catalog.expectFailure(UPDATE_BUCKET, lower).detail("what"))
        .isEqualTo("lowers-protection");
    var confirmed =
        new UpdateBucket(
            "guarded", weaker, null, null, null, null, null, null, null, null, true, null);
    assertThat(catalog.call(UPDATE_BUCKET, confirmed).layoutMode()).isEqualTo(LayoutMode.FIXED);

    var replicate =
        new UpdateBucket("guarded", null, null, PlacementStrategy.REPLICATED, null, null, null);
    assertThat(catalog.call(UPDATE_BUCKET, replicate).layoutMode()).isEqualTo(LayoutMode.FIXED);
    var encode =
        new UpdateBucket("guarded", null, null, PlacementStrategy.ROUND_ROBIN, null, null, null);
    assertThat(catalog.expectFailure(UPDATE_BUCKET, encode).detail("what"))
        .isEqualTo("lowers-protection");
  }

  @Test
  void layoutIsNeitherChosenNorChangedWithoutTheListOfOrigins() {
    var existing = catalog.createBucket("unchanged");
    var create = new CreateBucket("uncreated", null, null, null);
    var update =
        new UpdateBucket("unchanged", new ErasureLayout(6, 2), null, null, null, null, null);
    catalog.originListTimesOut = true;
    try {
      assertThat(catalog.expectFailure(CREATE_BUCKET, create).code())
          .isEqualTo(FailureCode.TIMEOUT);
      assertThat(catalog.expectFailure(UPDATE_BUCKET, update).code())
          .isEqualTo(FailureCode.TIMEOUT);
    } finally {
      catalog.originListTimesOut = false;
    }
    assertThat(catalog.call(LIST_BUCKETS, new ListBuckets()).buckets())
        .contains(existing)
        .noneMatch(bucket -> bucket.name().equals("uncreated"));
  }

  @Test
  void listReturnsOnlyTheSelectedBuckets() {
    Map.of("pick-a", "ann;ann=FULL_CONTROL", "pick-b", "ann;ann=FULL_CONTROL,bob=READ")
        .forEach((name, acl) ->
            catalog.call(
                CREATE_BUCKET,
                new CreateBucket(
                    name, null, null, "pick-1", Map.of(BucketDocumentKind.ACL, acl), null)));
    Map.of(
            Selection.ALL, List.of("pick-a", "pick-b"),
            Selection.ONE_PER_LAYOUT, List.of("pick-a"),
            Selection.SHARED, List.of("pick-b"))
        .forEach((selection, names) -> {
          var list = catalog.call(LIST_BUCKETS, new ListBuckets(selection, List.of("pick-*"), 9));
          assertThat(list.buckets()).extracting(bucket -> bucket.name()).isEqualTo(names);
        });
    for (var request :
        List.of(
            new ListBuckets(Selection.ALL, List.of("pick-", "pick-a", "pick-a*"), null),
            new ListBuckets(Selection.ALL, List.of("pick-*"), 1))) {
      assertThat(catalog.call(LIST_BUCKETS, request).buckets())
          .extracting(bucket -> bucket.name())
          .containsExactly("pick-a");
    }
  }

  @Test
  void totalsGiveTheSameCapacityAsAllBuckets() {
    var writer = catalog.openSession();
    for (var name : List.of("total-a", "total-b")) {
      catalog.createBucket(name);
      catalog.put(writer, name, "key");
    }
    var all = catalog.call(LIST_BUCKETS, new ListBuckets());
    var totals = catalog.call(LIST_BUCKETS, ListBuckets.of(Selection.TOTALS));
    var pool = TestPools.ofSizes(100, 100, 100);
    assertThat(totals.buckets()).hasSizeLessThan(all.buckets().size());
    assertThat(all.buckets()).hasSize(totals.buckets().stream().mapToInt(totals::count).sum());
    var classes = TestPools.withoutClasses(pool);
    assertThat(classes.rooms(totals.buckets()))
        .map(WriteRoom::capacity)
        .isEqualTo(classes.rooms(all.buckets()).stream().map(WriteRoom::capacity).toList());
  }

  @Test
  void verificationTimeIsRefreshedInTheLastOfManyBuckets() {
    try (var many = new CatalogFixture()) {
      many.sql(
          "INSERT INTO bucket (name, k, m, class, strategy)"
              + " SELECT 'b-' || n, 2, 1, 'standard', 'RoundRobin' FROM generate_series(1, 1200) n");
      many.createBucket("last");
      many.put(many.openSession(), "last", "key");
      many.freshDurability();
      many.sql("UPDATE counted_owner SET verified = 'epoch'");
      Awaitility.await()
          .untilAsserted(() ->
              assertThat(many.freshDurability().buckets().getLast().oldestVerified())
                  .isAfter(Instant.EPOCH));
    }
  }

  @Test
  void bucketIsCreatedUpdatedAndDeleted() {
    var created = catalog.call(CREATE_BUCKET, new CreateBucket("plain", null, null, "eu-1"));
    assertThat(created.layout()).isEqualTo(new ErasureLayout(6, 2));
    assertThat(created.bucketClass()).isEqualTo("standard");
    assertThat(created.version()).isEqualTo(1);
    assertThat(catalog.call(GET_BUCKET, new GetBucket("plain"))).isEqualTo(created);

    var change =
        new UpdateBucket("plain", new ErasureLayout(1, 0), "critical", null, "refuse", 1L, null);
    var changed = catalog.call(UPDATE_BUCKET, change);
    assertThat(changed.layout()).isEqualTo(new ErasureLayout(1, 0));
    assertThat(changed.warning()).isEqualTo("Layout 1+0 has no redundancy");
    assertThat(changed.onShortage()).isEqualTo("refuse");
    assertThat(changed.version()).isEqualTo(2);
    assertThat(catalog.expectFailure(UPDATE_BUCKET, change).code())
        .isEqualTo(FailureCode.PRECONDITION_FAILED);
    assertThat(catalog.call(LIST_BUCKETS, new ListBuckets()).buckets()).contains(changed);

    catalog.put(catalog.openSession(), "plain", "a");
    var notEmpty = catalog.expectFailure(DELETE_BUCKET, new DeleteBucket("plain"));
    assertThat(notEmpty.detail("what")).isEqualTo("bucket-not-empty");
    catalog.call(
        DELETE_OBJECTS,
        new DeleteObjects("plain", List.of(new DeleteKey("a", null, WritePrecondition.NONE))));
    catalog.call(DELETE_BUCKET, new DeleteBucket("plain"));
    assertThat(catalog.expectFailure(GET_BUCKET, new GetBucket("plain")).detail("what"))
        .isEqualTo("bucket");
  }

  @Test
  void lookupReturnsCommittedObject() {
    catalog.createBucket("found");
    var session = catalog.openSession();
    var layout = new ErasureLayout(4, 2);
    var segments =
        List.of(
            catalog.segment(session, 0, 0, 70, layout),
            catalog.segment(session, 1, 70, 30, layout));
    var request =
        CatalogFixture.commitRequest(session, "found", "ä/𝄞", WritePrecondition.NONE, segments);
    var committed = catalog.call(COMMIT_OBJECT, request);
    var entry = catalog.call(FIND_OBJECT, new FindObject("found", "ä/𝄞", null));
    assertThat(entry.versionId()).isEqualTo(committed.versionId());
    assertThat(entry.info()).isEqualTo(request.info());
    assertThat(entry.segments()).isEqualTo(segments);
    assertThat(catalog.call(FIND_OBJECT, new FindObject("found", "ä/𝄞", entry.versionId())))
        .isEqualTo(entry);
    var head = catalog.call(HEAD_OBJECT, new HeadObject("found", "ä/𝄞", null));
    assertThat(head.info()).isEqualTo(request.info());
    assertThat(head.partSizes()).isEmpty();

    assertThat(notFoundReason(new FindObject("found", "nothing", null))).isEqualTo("key");
    assertThat(catalog.call(FIND_OBJECT, new FindObject("found", "ä/𝄞", "null"))).isEqualTo(entry);
    assertThat(notFoundReason(new FindObject("found", "ä/𝄞", "other"))).isEqualTo("version");
    assertThat(notFoundReason(new FindObject("nowhere", "ä/𝄞", null))).isEqualTo("bucket");
  }

  @Test
  void concurrentLookupsGetTheirOwnResults() {
    catalog.createBucket("batched");
    var session = catalog.openSession();
    var expected = new ArrayList<ObjectEntry>();
    for (var key : List.of("a", "b", "c")) {
      var versionId = catalog.put(session, "batched", key).versionId();
      expected.add(catalog.call(FIND_OBJECT, new FindObject("batched", key, versionId)));
    }
    var requests =
        List.of(
            new FindObject("batched", "a", null),
            new FindObject("batched", "b", null),
            new FindObject("batched", "c", null),
            new FindObject("nowhere", "a", null),
            new FindObject("batched", "missing", null),
            new FindObject("batched", "\0", null));

    var results =
        IntStream.range(0, 100 * requests.size())
            .mapToObj(i ->
                catalog
                    .bus
                    .request(FIND_OBJECT, requests.get(i % requests.size()))
                    .<Object>map(entry -> entry)
                    .otherwise(
                        cause -> String.valueOf(KintsugiException.from(cause).detail("what"))))
            .toList();

    var outcomes =
        List.of(expected.get(0), expected.get(1), expected.get(2), "bucket", "key", "key");
    for (int i = 0; i < results.size(); i++) {
      assertThat(CatalogFixture.await(results.get(i))).isEqualTo(outcomes.get(i % outcomes.size()));
    }
  }

  @Test
  void concurrentDeletesGetTheirOwnResults() {
    catalog.createBucket("emptied");
    var session = catalog.openSession();
    var keys = IntStream.range(0, 20).mapToObj(Integer::toString).toList();
    keys.forEach(key -> catalog.put(session, "emptied", key));
    var mismatch = new WritePrecondition("other", null);

    var results =
        keys.stream()
            .map(key ->
                new DeleteKey(key, null, key.endsWith("3") ? mismatch : WritePrecondition.NONE))
            .map(key ->
                catalog.bus.request(DELETE_OBJECTS, new DeleteObjects("emptied", List.of(key))))
            .toList();

    for (int i = 0; i < keys.size(); i++) {
      var key = keys.get(i);
      var deleted = CatalogFixture.await(results.get(i)).keys();
      assertThat(deleted).hasSize(1);
      assertThat(deleted.getFirst().key()).isEqualTo(key);
      var lookup = new FindObject("emptied", key, null);
      if (key.endsWith("3")) {
        assertThat(deleted.getFirst().failedCode()).isEqualTo("PRECONDITION_FAILED");
        assertThat(catalog.call(FIND_OBJECT, lookup).key()).isEqualTo(key);
      } else {
        assertThat(deleted.getFirst().failedCode()).isNull();
        assertThat(notFoundReason(lookup)).isEqualTo("key");
      }
    }
  }

  /// Otherwise the first request could delete what the client writes after its retry succeeded.
  @Test
  void retriedDeleteDoesNotOvertakeTheQueuedOriginal() throws SQLException {
    catalog.createBucket("queued");
    var session = catalog.openSession();
    catalog.put(session, "queued", "locked-key");
    catalog.put(session, "queued", "retried");

    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      statement.execute("SELECT FROM object WHERE key = 'locked-key' FOR UPDATE");
      var blocked = requestDelete("queued", "locked-key");
      catalog.awaitLockWaiters(1);
      var original = requestDelete("queued", "retried");
      var retry = requestDelete("queued", "retried");
      await().during(Duration.ofMillis(300)).until(() -> !retry.isComplete());
      connection.rollback();

      CatalogFixture.await(Future.all(blocked, original, retry));
    }
    assertThat(notFoundReason(new FindObject("queued", "retried", null))).isEqualTo("key");
  }

  private static Future<?> requestDelete(String bucket, String key) {
    var keys = List.of(new DeleteKey(key, null, WritePrecondition.NONE));
    return catalog.bus.request(DELETE_OBJECTS, new DeleteObjects(bucket, keys));
  }

  @Test
  void lookupReturnsPackLocations() {
    catalog.createBucket("packed");
    var session = catalog.openSession();
    var file = catalog.segment(session, 0, 0, 70, new ErasureLayout(1, 2));
    var locations = new ArrayList<ShardLocation>();
    for (var location : file.locations()) {
      var packed =
          location.index() == 1 ? null : new PackLocation("packs/" + session + "-7", 64, 700);
      locations.add(
          new ShardLocation(
              location.index(),
              location.attemptId(),
              location.originId(),
              location.incarnation(),
              true,
              packed));
    }
    var segments = List.of(file.withLocations(locations));
    catalog.call(
        COMMIT_OBJECT,
        CatalogFixture.commitRequest(session, "packed", "k", WritePrecondition.NONE, segments));
    assertThat(catalog.call(FIND_OBJECT, new FindObject("packed", "k", null)).segments())
        .isEqualTo(segments);
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM change WHERE body->>'key' = 'k' AND body->>'bucket' ="
                    + " 'packed' AND body->'segments'->0->'locations'->2->'packed'->>'sizeBytes' ="
                    + " '700'"))
        .isEqualTo(1);
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM location WHERE origin_id = 'o2' AND at_offset = 64"
                    + " AND length = 700 AND container = 'packs/"
                    + session
                    + "-7'"))
        .isEqualTo(1);
  }

  private static String notFoundReason(FindObject request) {
    var failure = catalog.expectFailure(FIND_OBJECT, request);
    assertThat(failure.code()).isEqualTo(FailureCode.NOT_FOUND);
    return String.valueOf(failure.detail("what"));
  }

  @Test
  void commitIsIdempotentEvenAfterOverwrite() {
    catalog.createBucket("twice");
    var session = catalog.openSession();
    var request = catalog.commitRequest(session, "twice", "k", ABSENT);
    var first = catalog.call(COMMIT_OBJECT, request);
    assertThat(catalog.call(COMMIT_OBJECT, request)).isEqualTo(first);
    var second = catalog.put(session, "twice", "k");
    assertThat(second.seq()).isGreaterThan(first.seq());
    assertThat(catalog.call(COMMIT_OBJECT, request)).isEqualTo(first);
    catalog.call(CLOSE_SESSION, new CloseSession(session));
    assertThat(catalog.call(COMMIT_OBJECT, request)).isEqualTo(first);
    assertThat(catalog.call(FIND_OBJECT, new FindObject("twice", "k", null)).versionId())
        .isEqualTo(second.versionId());
  }

  @Test
  void rejectedCommitDoesNotAffectItsBatch() {
    catalog.createBucket("drops");
    var good = catalog.openSession();
    var closed = catalog.openSession();
    var low = catalog.openSession();
    catalog.call(CLOSE_SESSION, new CloseSession(closed));
    catalog.put(good, "drops", "taken");
    var below = catalog.commitRequest(low, "drops", "below", WritePrecondition.NONE);
    catalog.call(RENEW_SESSION, new RenewSession(low, 1_000_000));
    var responses = new ArrayList<Future<CommitResult>>();
    for (var request :
        List.of(
            catalog.commitRequest(good, "drops", "fine-1", WritePrecondition.NONE),
            catalog.commitRequest(closed, "drops", "closed", WritePrecondition.NONE),
            below,
            catalog.commitRequest(good, "nowhere", "x", WritePrecondition.NONE),
            catalog.commitRequest(good, "drops", "taken", ABSENT),
            catalog.commitRequest(good, "drops", "nul\u0000", WritePrecondition.NONE),
            catalog.commitRequest(good, "drops", "fine-2", ABSENT))) {
      responses.add(catalog.bus.request(COMMIT_OBJECT, request));
    }
    CatalogFixture.await(Future.join(responses).transform(_ -> Future.succeededFuture()));
    assertThat(responses.stream().map(CatalogVerticleIT::outcome))
        .containsExactly(
            "done",
            "CONFLICT session",
            "CONFLICT session",
            "NOT_FOUND bucket",
            "PRECONDITION_FAILED null",
            "INVALID_REQUEST null",
            "done");
  }

  private static String outcome(Future<CommitResult> response) {
    if (response.succeeded()) {
      return "done";
    }
    var failure = KintsugiException.from(response.cause());
    return failure.code() + " " + failure.detail("what");
  }

  @Test
  void exactlyOneConcurrentCreateSucceeds() {
    catalog.createBucket("race");
    var session = catalog.openSession();
    for (int round = 0; round < 5; round++) {
      var key = "k" + round;
      var responses =
          IntStream.range(0, 50)
              .mapToObj(_ -> catalog.commitRequest(session, "race", key, ABSENT))
              .map(request -> catalog.bus.request(COMMIT_OBJECT, request))
              .toList();
      CatalogFixture.await(Future.join(responses).transform(_ -> Future.succeededFuture()));
      assertThat(responses.stream().filter(Future::succeeded)).hasSize(1);
      assertThat(responses.stream().filter(Future::failed).map(CatalogVerticleIT::outcome))
          .hasSize(49)
          .containsOnly("PRECONDITION_FAILED null");
    }
  }

  @Test
  void createThatLosesItsKeyToAnotherTransactionLeavesNoRows() throws SQLException {
    catalog.createBucket("lost-race");
    var session = catalog.openSession();
    catalog.put(session, "lost-race", "winner");
    var request = catalog.commitRequest(session, "lost-race", "contested", ABSENT);
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      statement.execute("UPDATE object SET key = 'contested' WHERE key = 'winner'");
      statement.execute("UPDATE version SET key = 'contested' WHERE key = 'winner'");
      var response = catalog.bus.request(COMMIT_OBJECT, request);
      catalog.awaitLockWaiters(1);
      connection.commit();

      CatalogFixture.await(response.transform(_ -> Future.succeededFuture()));
      assertThat(outcome(response)).isEqualTo("PRECONDITION_FAILED null");
      var versions = statement.executeQuery("SELECT count(*) FROM version WHERE key = 'contested'");
      versions.next();
      assertThat(versions.getInt(1)).isOne();
    }
  }

  @Test
  void deleteReportsExistenceAndChecksPreconditions() {
    catalog.createBucket("gone");
    var session = catalog.openSession();
    var kept = catalog.put(session, "gone", "kept");
    catalog.put(session, "gone", "a");
    var deleteKeys =
        List.of(
            new DeleteKey("a", null, WritePrecondition.NONE),
            new DeleteKey("a", null, WritePrecondition.NONE),
            new DeleteKey("never", null, WritePrecondition.NONE),
            new DeleteKey("kept", null, new WritePrecondition("other", null)));
    assertThat(catalog.call(DELETE_OBJECTS, new DeleteObjects("gone", deleteKeys)).keys())
        .containsExactly(
            new DeletedKey("a", true, null, null, null),
            new DeletedKey("a", false, null, null, null),
            new DeletedKey("never", false, null, null, null),
            new DeletedKey("kept", true, "PRECONDITION_FAILED", null, null));
    assertThat(notFoundReason(new FindObject("gone", "a", null))).isEqualTo("key");
    assertThat(catalog.call(FIND_OBJECT, new FindObject("gone", "kept", null)).versionId())
        .isEqualTo(kept.versionId());
  }
}
