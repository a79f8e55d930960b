package io.kintsugi.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.contract.retention.ExpiryKind;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.ExpirePage;
import io.kintsugi.contract.retention.RetentionContract.ExpiredItem;
import io.kintsugi.contract.retention.RetentionContract.SweepCursor;
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.FailureReason;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests expiry in the catalog (A13). The fixture's objects are dated far in the past.
class ObjectExpiryIT {
  private static final long SECOND = 1_000;
  private static CatalogFixture catalog;
  private String session = "";
  private long epoch;

  @BeforeAll
  static void start() {
    catalog = new CatalogFixture();
  }

  @AfterAll
  static void stop() {
    catalog.close();
  }

  @BeforeEach
  void acquireLease() {
    session = catalog.openSession();
    epoch =
        catalog
            .call(
                CatalogLeaseContract.ACQUIRE_LEASE,
                new CatalogLeaseContract.AcquireLease(RetentionContract.LEASE, "test"))
            .epoch();
  }

  private static RetentionRule expiring(String prefix) {
    return new RetentionRule("r" + prefix, true, prefix, SECOND, null, 0, false, null);
  }

  private static void setRules(String bucket, RetentionRule... rules) {
    catalog.call(
        RetentionContract.CHANGE_RETENTION_POLICY,
        ChangeRetentionPolicy.ofBucket(bucket, List.of(rules)));
  }

  private static void createVersioned(String bucket) {
    catalog.createBucket(bucket);
    catalog.call(
        CatalogContract.UPDATE_BUCKET,
        new CatalogContract.UpdateBucket(bucket, null, null, null, null, null, "Enabled"));
  }

  private List<ExpiredItem> sweep(String bucket) {
    var items = new ArrayList<ExpiredItem>();
    for (var phase : SweepPhase.values()) {
      SweepCursor after = null;
      do {
        var page =
            catalog.call(
                RetentionContract.EXPIRE_PAGE, new ExpirePage(bucket, phase, after, epoch, null));
        items.addAll(page.items());
        after = page.next();
      } while (after != null);
    }
    return items;
  }

  private static long liveVersions(String bucket) {
    return catalog.sql(
        "SELECT count(*) FROM version JOIN bucket b USING (bucket_id) WHERE deleted_seq IS NULL"
            + " AND b.name = '"
            + bucket
            + "'");
  }

  @Test
  void onlyEnabledRulesWithMatchingPrefixAndAgeExpireObjects() {
    catalog.createBucket("prefixes");
    List.of("a/1", "b/1", "c/1", "d/1", "e/1")
        .forEach(key -> catalog.put(session, "prefixes", key));
    assertThat(sweep("prefixes")).isEmpty();

    setRules(
        "prefixes",
        expiring("a/"),
        expiring("e/"),
        new RetentionRule("off", false, "b/", SECOND, null, 0, false, null),
        new RetentionRule(
            "young", true, "c/", Duration.ofDays(36_000).toMillis(), null, 0, false, null));

    assertThat(sweep("prefixes")).extracting(ExpiredItem::key).containsExactly("a/1", "e/1");
    assertThat(liveVersions("prefixes")).isEqualTo(3);
  }

  @Test
  void objectOverwrittenDuringSweepSurvives() throws Exception {
    catalog.createBucket("race");
    catalog.put(session, "race", "contended");
    catalog.put(session, "race", "other");
    setRules("race", expiring(""));
    try (var blocker = catalog.connect();
        var statement = blocker.createStatement()) {
      blocker.setAutoCommit(false);
      statement.execute("SELECT FROM object WHERE key = 'contended' FOR UPDATE");
      var overwrite =
          catalog.bus.request(
              CatalogContract.COMMIT_OBJECT,
              catalog.commitRequest(session, "race", "contended", WritePrecondition.NONE));
      catalog.awaitLockWaiters(1);
      var page =
          catalog.bus.request(
              RetentionContract.EXPIRE_PAGE,
              new ExpirePage("race", SweepPhase.CURRENT, null, epoch, null));
      catalog.awaitLockWaiters(2);
      blocker.commit();

      CatalogFixture.await(overwrite);
      assertThat(CatalogFixture.await(page).items())
          .extracting(ExpiredItem::key)
          .containsExactly("other");
    }
    assertThat(catalog.sql("SELECT count(*) FROM object WHERE key = 'contended'")).isOne();
  }

  @Test
  void formerLeaseHolderDeletesNothing() {
    catalog.createBucket("lease");
    catalog.put(session, "lease", "k");
    setRules("lease", expiring(""));

    var failure =
        catalog.expectFailure(
            RetentionContract.EXPIRE_PAGE,
            new ExpirePage("lease", SweepPhase.CURRENT, null, epoch - 1, null));

    assertThat(failure.is(FailureReason.LEASE)).isTrue();
    assertThat(liveVersions("lease")).isOne();
  }

  @Test
  void deleteMarkerStaysUntilItHidesNothing() {
    createVersioned("markers");
    catalog.put(session, "markers", "k");
    setRules("markers", new RetentionRule("r", true, "", SECOND, null, 0, true, null));
    assertThat(sweep("markers")).extracting(ExpiredItem::kind).containsExactly(ExpiryKind.OBJECTS);
    assertThat(sweep("markers")).isEmpty();

    // The version is old, but became noncurrent only now.
    setRules("markers", new RetentionRule("r", true, "", null, 3_600 * SECOND, 0, true, null));
    assertThat(sweep("markers")).isEmpty();

    catalog.sql("UPDATE object SET created = created - interval '2 hours' WHERE marker");
    assertThat(sweep("markers"))
        .extracting(ExpiredItem::kind)
        .containsExactly(ExpiryKind.NONCURRENT_VERSIONS, ExpiryKind.DELETE_MARKERS);
    assertThat(liveVersions("markers")).isZero();
  }

  @Test
  void newestNoncurrentVersionsAreKeptAcrossPages() {
    createVersioned("history");
    var commits = new ArrayList<Future<?>>();
    for (int i = 0; i < 520; i++) {
      commits.add(
          catalog.bus.request(
              CatalogContract.COMMIT_OBJECT,
              catalog.commitRequest(session, "history", "many", WritePrecondition.NONE)));
      if (i % 40 == 39) {
        CatalogFixture.await(Future.all(commits));
      }
    }
    long thirdNewest =
        catalog.sql("SELECT seq FROM version WHERE key = 'many' ORDER BY seq DESC OFFSET 2");
    setRules("history", new RetentionRule("r", true, "", null, SECOND, 2, false, null));
    acquireLease();

    assertThat(sweep("history")).hasSize(517);
    assertThat(
            catalog.sql("SELECT min(seq) FROM version WHERE key = 'many' AND deleted_seq IS NULL"))
        .isEqualTo(thirdNewest);
  }

  @Test
  void recreatedBucketDoesNotInheritRules() {
    catalog.createBucket("again");
    setRules("again", expiring(""));
    catalog.call(CatalogContract.DELETE_BUCKET, new CatalogContract.DeleteBucket("again"));
    catalog.createBucket("again");
    catalog.put(session, "again", "k");

    assertThat(sweep("again")).isEmpty();
  }
}
