package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogAttributeContract.GET_BUCKET_DOCUMENTS;
import static io.kintsugi.contract.catalog.CatalogAttributeContract.SET_BUCKET_DOCUMENT;
import static io.kintsugi.contract.catalog.CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.model.bucket.ObjectLockConfiguration;
import io.kintsugi.contract.retention.LifecycleDocument;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/// Tests the behavior of bucket documents and version attributes that only PostgreSQL has.
class BucketDocumentIT {
  private static CatalogFixture catalog;

  @BeforeAll
  static void start() {
    catalog = new CatalogFixture();
  }

  @AfterAll
  static void stop() {
    catalog.close();
  }

  private static void setPolicy(String bucket) {
    catalog.call(
        SET_BUCKET_DOCUMENT, new SetBucketDocument(bucket, BucketDocumentKind.POLICY, "{}"));
  }

  @Test
  void treeHasDocumentsUntilItIsDroppedButNoObjectLock() {
    var create = "INSERT INTO tree (name, definition) VALUES ('files', '{}')";
    var get = new GetBucketDocuments("files");
    catalog.sql(create);
    setPolicy("files");
    var lock =
        new SetBucketDocument(
            "files",
            BucketDocumentKind.OBJECT_LOCK,
            StoredPolicyCodec.encode(new ObjectLockConfiguration(null)));
    assertThat(catalog.expectFailure(SET_BUCKET_DOCUMENT, lock).reason())
        .isEqualTo(FailureReason.BUCKET_STATE);
    assertThat(catalog.call(GET_BUCKET_DOCUMENTS, get).documents())
        .containsOnlyKeys(BucketDocumentKind.POLICY);

    catalog.call(CatalogTreeContract.DROP_TREE, new CatalogTreeContract.DropTree("files"));
    catalog.sql(create);
    assertThat(catalog.call(GET_BUCKET_DOCUMENTS, get).documents()).isEmpty();
  }

  @Test
  void concurrentLookupsOfMadeUpNamesShareStatements() throws SQLException {
    catalog.createBucket("real");
    setPolicy("real");
    // A sequence counts the statements, because each evaluates the view's subquery once.
    catalog.sql("CREATE SEQUENCE tree_reads");
    catalog.sql("ALTER TABLE tree RENAME TO stored_tree");
    catalog.sql(
        "CREATE VIEW tree AS SELECT * FROM stored_tree WHERE (SELECT nextval('tree_reads')) > 0");
    try (var lock = catalog.connect();
        var statement = lock.createStatement()) {
      lock.setAutoCommit(false);
      statement.execute("LOCK TABLE stored_tree");
      var guesses =
          IntStream.range(0, 500)
              .mapToObj(
                  i -> catalog.bus.request(GET_BUCKET_DOCUMENTS, new GetBucketDocuments("no-" + i)))
              .toList();
      var real = catalog.bus.request(GET_BUCKET_DOCUMENTS, new GetBucketDocuments("real"));
      catalog.awaitLockWaiters(1);
      lock.rollback();

      assertThat(CatalogFixture.await(real).documents())
          .containsOnlyKeys(BucketDocumentKind.POLICY);
      CatalogFixture.await(Future.join(guesses).otherwiseEmpty().map(true));
      assertThat(guesses)
          .allMatch(guess -> KintsugiException.from(guess.cause()).is(FailureReason.BUCKET));
      assertThat(catalog.sql("SELECT last_value FROM tree_reads")).isLessThan(100);
    } finally {
      catalog.sql("DROP VIEW tree");
      catalog.sql("ALTER TABLE stored_tree RENAME TO tree");
    }
  }

  @Test
  void clusterReusesANameOnlyAfterCachedDocumentsHaveExpired() {
    catalog.sql(
        "INSERT INTO node (name, generation, location, version, started, last_seen, running)"
            + " SELECT n, 1, n, '', now(), now(), true FROM unnest('{a,b}'::text[]) n");
    catalog.createBucket("reused");
    setPolicy("reused");
    catalog.call(CatalogContract.DELETE_BUCKET, new DeleteBucket("reused"));
    catalog.createBucket("reused");
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM bucket_name_hold WHERE bucket = 'reused'"
                    + " AND expires <= clock_timestamp()"))
        .isEqualTo(1);
  }

  @Test
  void updateThatDiesBeforeItIsLoggedChangesNothing() throws Exception {
    catalog.createBucket("crash");
    catalog.put(catalog.openSession(), "crash", "k");
    try (var blocker = catalog.connect();
        var statement = blocker.createStatement()) {
      blocker.setAutoCommit(false);
      statement.execute("SELECT FROM change_sequence FOR UPDATE");
      var update =
          catalog.bus.request(
              UPDATE_VERSION_ATTRIBUTES,
              new UpdateVersionAttributes("crash", "k", null, List.of(), Map.of("tag:a", "1")));
      // Ends the transaction and each of its retries after the version row was written.
      Awaitility.await()
          .atMost(Duration.ofMinutes(1))
          .until(() -> {
            catalog.sql(
                "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity"
                    + " WHERE datname = current_database() AND wait_event_type = 'Lock'");
            return update.isComplete();
          });
      assertThatThrownBy(() -> CatalogFixture.await(update)).isInstanceOf(RuntimeException.class);
    }
    assertThat(
            catalog
                .call(CatalogContract.HEAD_OBJECT, new HeadObject("crash", "k", null))
                .info()
                .attributes())
        .isEmpty();
  }

  @Test
  void lookupCarriesOnlyTheDigestOfLifecycleRules() {
    catalog.createBucket("rules");
    catalog.call(RetentionContract.CHANGE_RETENTION_POLICY, lifecycle("rules", 250));
    var kind = BucketDocumentKind.LIFECYCLE;

    var found = catalog.call(GET_BUCKET_DOCUMENTS, new GetBucketDocuments("rules"));
    var full = catalog.call(GET_BUCKET_DOCUMENTS, new GetBucketDocuments("rules", List.of(kind)));
    catalog.call(RetentionContract.CHANGE_RETENTION_POLICY, lifecycle("rules", 1));

    assertThat(found.documents()).isEmpty();
    var policy = StoredPolicyCodec.decodeRetentionPolicy(full.documents().getOrDefault(kind, ""));
    assertThat(policy.rules()).hasSize(1_000);
    assertThat(policy.document()).isNull();
    assertThat(catalog.call(GET_BUCKET_DOCUMENTS, new GetBucketDocuments("rules")).digests())
        .containsOnlyKeys(kind)
        .isNotEqualTo(found.digests());
  }

  @Test
  void lifecycleRulesAreLimitedForEachBucketAndOwner() {
    var change = RetentionContract.CHANGE_RETENTION_POLICY;
    for (var name : List.of("ann-0", "ann-1", "ann-2", "ann-3", "ann-4", "bob-0")) {
      var acl = Map.of(BucketDocumentKind.ACL, name.substring(0, 3) + ";none");
      catalog.call(
          CatalogContract.CREATE_BUCKET,
          new CatalogContract.CreateBucket(name, null, null, null, acl, null));
    }
    assertThat(catalog.expectFailure(change, lifecycle("ann-0", 300)).text())
        .contains("262144 bytes");
    for (var name : List.of("ann-0", "ann-1", "ann-2", "ann-3", "ann-3")) {
      catalog.call(change, lifecycle(name, 250));
    }

    assertThat(catalog.expectFailure(change, lifecycle("ann-4", 250)).text())
        .contains("4194304 bytes");
    assertThat(catalog.call(GET_BUCKET_DOCUMENTS, new GetBucketDocuments("ann-4")).digests())
        .isEmpty();
    assertThat(catalog.call(change, lifecycle("bob-0", 250)).rules()).hasSize(1_000);
  }

  /// Returns the largest number of rules, with the largest source document.
  private static ChangeRetentionPolicy lifecycle(String bucket, int prefixLength) {
    var rules =
        IntStream.range(0, 1_000)
            .mapToObj(i ->
                new RetentionRule(
                    "r" + i,
                    true,
                    "a".repeat(prefixLength),
                    1_000L,
                    null,
                    0,
                    false,
                    null,
                    null,
                    null,
                    false))
            .toList();
    return ChangeRetentionPolicy.ofBucket(
        bucket, rules, new LifecycleDocument("x".repeat(512 * 1024), null));
  }
}
