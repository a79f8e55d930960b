package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.CorrectTimes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.model.bucket.ObjectLockConfiguration;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.retention.ExpiryKind;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.ExpirePage;
import io.kintsugi.contract.retention.RetentionContract.ExpiredItem;
import io.kintsugi.contract.retention.RetentionContract.SweepCursor;
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.contract.retention.RetentionFilter;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.VertxMessageBus;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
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

  @AfterEach
  void usageCountersMatchTheRows() {
    assertThat(BucketUsageAudit.countMismatches(catalog)).isZero();
  }

  /// Without its rows, the clock trusts the date. Nothing ticks it here.
  @BeforeEach
  void trustDate() {
    catalog.sql("DELETE FROM trusted_clock; DELETE FROM clock_checkpoint");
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
    return new RetentionRule(
        "r" + prefix, true, prefix, SECOND, null, 0, false, null, null, null, false);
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
        "SELECT count(*) FROM version JOIN bucket b USING (bucket_id) WHERE version.deleted_seq IS NULL"
            + " AND b.name = '"
            + bucket
            + "'");
  }

  @Test
  void onlyRestUploadsWithoutARecentPartExpireByThemselves() {
    catalog.createBucket("idle");
    var rest = Map.of(VersionAttributes.REST_UPLOAD, "true");
    createUploadWithPart("abandoned", rest);
    createUploadWithPart("over-s3", Map.of());
    catalog.sql("UPDATE part SET created = now() - interval '2 hours' RETURNING 1");
    createUploadWithPart("slow", rest);
    catalog.sql("UPDATE upload SET created = now() - interval '3 hours' RETURNING 1");

    var request = new RetentionContract.ExpireHistory(3_600 * SECOND, false);
    assertThat(catalog.call(RetentionContract.EXPIRE_IDLE_UPLOADS, request).count()).isEqualTo(1);

    var listing = new CatalogMultipartContract.ListUploads("idle", "", null, null, 10);
    assertThat(catalog.call(CatalogMultipartContract.LIST_UPLOADS, listing).uploads())
        .extracting(CatalogMultipartContract.Upload::key)
        .containsExactly("over-s3", "slow");
  }

  private void createUploadWithPart(String key, Map<String, String> attributes) {
    var info = CatalogFixture.info(0, "").withAttributes(attributes);
    var upload =
        catalog.call(
            CatalogMultipartContract.CREATE_UPLOAD,
            new CatalogMultipartContract.CreateUpload("idle", key, info));
    var segment = catalog.segment(session, 0, 0, 100, new ErasureLayout(2, 1));
    catalog.call(
        CatalogMultipartContract.COMMIT_PART,
        new CatalogMultipartContract.CommitPart(
            session,
            "idle",
            key,
            upload.uploadId(),
            1,
            100,
            "0".repeat(32),
            List.of(segment),
            null));
  }

  @Test
  void expiryAnnouncesItsBucketEvents() {
    catalog.createBucket("announced");
    catalog.put(session, "announced", "key");
    setRules("announced", expiring(""));
    // The bus of a second catalog carries no hints about the changes above.
    try (var second = CatalogFixture.onSameDatabase(catalog)) {
      var hint = Promise.<Void>promise();
      new VertxMessageBus(second.vertx)
          .subscribe(CatalogNotificationContract.EVENTS_AVAILABLE, _ -> hint.tryComplete());
      second.call(
          RetentionContract.EXPIRE_PAGE,
          new ExpirePage("announced", SweepPhase.CURRENT, null, epoch, null));
      CatalogFixture.await(hint.future());
    }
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
        new RetentionRule("off", false, "b/", SECOND, null, 0, false, null, null, null, false),
        new RetentionRule(
            "young",
            true,
            "c/",
            Duration.ofDays(36_000).toMillis(),
            null,
            0,
            false,
            null,
            null,
            null,
            false));

    assertThat(sweep("prefixes")).extracting(ExpiredItem::key).containsExactly("a/1", "e/1");
    assertThat(liveVersions("prefixes")).isEqualTo(3);
  }

  @Test
  void ageCountsFromTheCorrectionOfAClockThatWasBehind() {
    catalog.createBucket("lagging");
    List.of("during", "old").forEach(key -> catalog.put(session, "lagging", key));
    setRules(
        "lagging",
        new RetentionRule(
            "r", true, "", Duration.ofDays(1).toMillis(), null, 0, false, null, null, null, false));
    catalog.sql("UPDATE clock_mark SET latest = now() + interval '10 days'");
    catalog.call(CatalogClockContract.CORRECT_TIMES, new CorrectTimes(false));
    catalog.sql("UPDATE object SET created = now() WHERE key = 'during'");

    moveStoredTimesBack("10 days 1 minute");
    assertThat(sweep("lagging")).extracting(ExpiredItem::key).containsExactly("old");
    catalog.call(CatalogClockContract.CORRECT_TIMES, new CorrectTimes(false));
    moveStoredTimesBack("23 hours");
    assertThat(sweep("lagging")).isEmpty();
    moveStoredTimesBack("2 hours");
    assertThat(sweep("lagging")).extracting(ExpiredItem::key).containsExactly("during");
  }

  @Test
  void jumpOfTheDateExpiresOnlyWhatHasAgedSinceUntilItIsConfirmed() {
    createVersioned("jumped");
    List.of("after", "before", "before", "dated")
        .forEach(key -> catalog.put(session, "jumped", key));
    var info = CatalogFixture.info(0, "");
    catalog.call(
        CatalogMultipartContract.CREATE_UPLOAD,
        new CatalogMultipartContract.CreateUpload("jumped", "upload", info));
    catalog.sql("UPDATE upload SET created = now() - interval '45 days' WHERE key = 'upload'");
    catalog.sql("UPDATE object SET created = now() - interval '45 days' WHERE key = 'before'");
    catalog.sql("UPDATE object SET created = now() - interval '2 days' WHERE key = 'after'");
    catalog.sql("UPDATE object SET created = now() WHERE key = 'dated'");
    catalog.sql(
        "INSERT INTO trusted_clock (shown, trusted, steady_since)"
            + " VALUES (now(), now() - interval '45 days', now() - interval '3 days')");
    long day = Duration.ofDays(1).toMillis();
    var yesterday = Instant.now().minusMillis(day);
    setRules(
        "jumped",
        new RetentionRule("age", true, "", day, day, 0, false, day, null, null, false),
        new RetentionRule("at", true, "dated", null, null, 0, false, null, null, yesterday, false));

    assertThat(sweep("jumped")).extracting(ExpiredItem::key).containsExactly("after");
    catalog.call(CatalogClockContract.TRUST_DATE, new CatalogClockContract.TrustDate());
    assertThat(sweep("jumped")).extracting(ExpiredItem::key).contains("before", "dated", "upload");
  }

  @Test
  void whatARestoredRuleRemovesIsRetainedUntilTheRuleIsChanged() {
    catalog.createBucket("from-backup");
    var retained =
        "SELECT count(*) FROM retained_version JOIN bucket USING (bucket_id) WHERE name = 'from-backup'";
    catalog.call(
        RetentionContract.RESTORE_RETENTION_POLICY,
        ChangeRetentionPolicy.ofBucket("from-backup", List.of(expiring("a"))));
    setRules("from-backup", expiring("a"), expiring("b"));
    catalog.put(session, "from-backup", "a1");
    assertThat(sweep("from-backup")).hasSize(1);
    assertThat(catalog.sql(retained)).isOne();

    setRules("from-backup");
    setRules("from-backup", expiring("a"));
    catalog.put(session, "from-backup", "a2");
    assertThat(sweep("from-backup")).hasSize(1);
    assertThat(catalog.sql(retained)).isOne();
  }

  /// Has the effect of a step forward.
  private static void moveStoredTimesBack(String interval) {
    var step = " - interval '" + interval + "'";
    catalog.sql("UPDATE object SET created = created" + step + " WHERE key = 'during'");
    catalog.sql("UPDATE clock_mark SET latest = latest" + step);
    catalog.sql(
        ("UPDATE clock_lag SET mark = mark%1$s, first_shown = first_shown%1$s,"
                + " last_shown = last_shown%1$s, corrected = corrected%1$s")
            .formatted(step));
  }

  private static UpdateVersionAttributes replacing(
      String bucket, String key, @Nullable String versionId, Map<String, String> values) {
    return new UpdateVersionAttributes(
        bucket, key, versionId, List.of(VersionAttributes.TAG_PREFIX), values);
  }

  private static RetentionRule filtered(RetentionFilter filter) {
    return new RetentionRule(
        "filtered", true, "", SECOND, null, 0, false, null, filter, null, false);
  }

  private static void createLocked(String bucket) {
    catalog.call(
        CatalogContract.CREATE_BUCKET,
        new CatalogContract.CreateBucket(
            bucket,
            null,
            null,
            null,
            Map.of(
                BucketDocumentKind.OBJECT_LOCK,
                StoredPolicyCodec.encode(new ObjectLockConfiguration(null))),
            null));
  }

  @Test
  void filterNeedsEveryTagAndAnExclusiveSizeRange() {
    catalog.createBucket("filters");
    long size = catalog.put(session, "filters", "untagged").info().sizeBytes();
    var tags = Map.of("a", "1", "b", "2");
    Map.of(
            "all",
            Map.of("a", "1", "b", "2", "c", "3"),
            "one",
            Map.of("a", "1"),
            "other",
            Map.of("a", "1", "b", "x"))
        .forEach((key, own) -> {
          catalog.put(session, "filters", key);
          catalog.call(
              UPDATE_VERSION_ATTRIBUTES,
              replacing("filters", key, null, VersionAttributes.ofTags(own)));
        });
    setRules("filters", filtered(new RetentionFilter(tags, size, null)));
    assertThat(sweep("filters")).isEmpty();
    setRules("filters", filtered(new RetentionFilter(tags, null, size)));
    assertThat(sweep("filters")).isEmpty();
    setRules("filters", filtered(new RetentionFilter(tags, size - 1, size + 1)));
    assertThat(sweep("filters")).extracting(ExpiredItem::key).containsExactly("all");
  }

  @Test
  void dateExpiresObjectsOnlyOnceItHasPassed() {
    catalog.createBucket("dates");
    catalog.put(session, "dates", "past");
    catalog.put(session, "dates", "future");
    setRules(
        "dates",
        new RetentionRule(
            "p", true, "past", null, null, 0, false, null, null, Instant.EPOCH, false),
        new RetentionRule(
            "f",
            true,
            "future",
            null,
            null,
            0,
            false,
            null,
            null,
            Instant.parse("9000-01-01T00:00:00Z"),
            false));
    assertThat(sweep("dates")).extracting(ExpiredItem::key).containsExactly("past");
  }

  @Test
  void objectUntaggedDuringSweepSurvives() throws Exception {
    catalog.createBucket("retag");
    catalog.put(session, "retag", "retagged");
    var tags = Map.of("expire", "yes");
    catalog.call(
        UPDATE_VERSION_ATTRIBUTES,
        replacing("retag", "retagged", null, VersionAttributes.ofTags(tags)));
    setRules("retag", filtered(new RetentionFilter(tags, null, null)));
    var page =
        runAfterUpdate(
            replacing("retag", "retagged", null, Map.of()),
            RetentionContract.EXPIRE_PAGE,
            new ExpirePage("retag", SweepPhase.CURRENT, null, epoch, null));
    assertThat(page.items()).isEmpty();
    assertThat(liveVersions("retag")).isEqualTo(1);
  }

  @Test
  void legalHoldSetDuringDeleteProtectsTheVersion() throws Exception {
    createLocked("hold-race");
    var id = catalog.put(session, "hold-race", "held").versionId();
    var result =
        runAfterUpdate(
            replacing("hold-race", "held", id, Map.of(VersionAttributes.LEGAL_HOLD, "ON")),
            CatalogContract.DELETE_OBJECTS,
            new DeleteObjects(
                "hold-race", List.of(new DeleteKey("held", id, WritePrecondition.NONE, true))));
    assertThat(result.keys().getFirst().failedCode()).isEqualTo("FORBIDDEN");
    assertThat(liveVersions("hold-race")).isEqualTo(1);
  }

  /// Starts a request while the update holds the lock of its key but has not committed.
  private static <Q extends Record, A extends Record> A runAfterUpdate(
      UpdateVersionAttributes update, RpcMethod<Q, A> method, Q request) throws Exception {
    try (var blocker = catalog.connect();
        var statement = blocker.createStatement()) {
      blocker.setAutoCommit(false);
      statement.execute("SELECT FROM change_sequence FOR UPDATE");
      var updated = catalog.bus.request(UPDATE_VERSION_ATTRIBUTES, update);
      catalog.awaitLockWaiters(1);
      var response = catalog.bus.request(method, request);
      catalog.awaitLockWaiters(2);
      blocker.commit();
      CatalogFixture.await(updated);
      return CatalogFixture.await(response);
    }
  }

  @Test
  void sweepKeepsLockedVersionsUntilTheirRetentionEnds() {
    createLocked("locked");
    var future =
        new ObjectRetention(ObjectRetention.Mode.GOVERNANCE, Instant.parse("9000-01-01T00:00:00Z"));
    var ended = new ObjectRetention(ObjectRetention.Mode.COMPLIANCE, Instant.EPOCH);
    Map.of(
            "retained",
            future.toAttributes(),
            "ended",
            ended.toAttributes(),
            "held",
            Map.of(VersionAttributes.LEGAL_HOLD, "ON"))
        .forEach((key, lock) -> {
          catalog.put(session, "locked", key);
          catalog.call(UPDATE_VERSION_ATTRIBUTES, replacing("locked", key, null, lock));
          catalog.put(session, "locked", key);
        });
    setRules(
        "locked",
        new RetentionRule("old", true, "", null, SECOND, 0, false, null, null, null, false));
    assertThat(sweep("locked")).extracting(ExpiredItem::key).containsExactly("ended");
    assertThat(liveVersions("locked")).isEqualTo(5);
  }

  @Test
  void bucketWithoutObjectLockRefusesLockedVersions() {
    catalog.createBucket("unlocked");
    var hold = Map.of(VersionAttributes.LEGAL_HOLD, "ON");
    var plain = catalog.commitRequest(session, "unlocked", "k", WritePrecondition.NONE);
    var held =
        new CatalogContract.CommitObject(
            session,
            "unlocked",
            "k",
            plain.versionId(),
            plain.info().withAttributes(hold),
            plain.segments(),
            plain.condition(),
            0,
            null);
    assertThat(catalog.expectFailure(CatalogContract.COMMIT_OBJECT, held).text())
        .contains("no Object Lock");
    catalog.put(session, "unlocked", "k");
    assertThat(
            catalog
                .expectFailure(UPDATE_VERSION_ATTRIBUTES, replacing("unlocked", "k", null, hold))
                .text())
        .contains("no Object Lock");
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
    setRules(
        "markers",
        new RetentionRule("r", true, "", SECOND, null, 0, true, null, null, null, false));
    assertThat(sweep("markers")).extracting(ExpiredItem::kind).containsExactly(ExpiryKind.OBJECTS);
    assertThat(sweep("markers")).isEmpty();

    // The version is old, but became noncurrent only now.
    setRules(
        "markers",
        new RetentionRule("r", true, "", null, 3_600 * SECOND, 0, true, null, null, null, false));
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
    setRules(
        "history",
        new RetentionRule("r", true, "", null, SECOND, 2, false, null, null, null, false));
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
