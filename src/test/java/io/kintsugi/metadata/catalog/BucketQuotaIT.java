package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogAttributeContract.SET_BUCKET_DOCUMENT;
import static io.kintsugi.contract.catalog.CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES;
import static io.kintsugi.contract.catalog.CatalogContract.CHARGE_GARBAGE;
import static io.kintsugi.contract.catalog.CatalogContract.CHECK_QUOTA;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.CREATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.GET_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_USER_QUOTAS;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_VERSIONS;
import static io.kintsugi.contract.catalog.CatalogContract.SET_USER_QUOTA;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogGcContract.RETIRE_SEGMENTS;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.ACQUIRE_LEASE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.GC_LEASE;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.ABORT_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMMIT_PART;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMPLETE_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.CREATE_UPLOAD;
import static io.kintsugi.contract.retention.RetentionContract.CHANGE_RETENTION_POLICY;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract.ChargeGarbage;
import io.kintsugi.contract.catalog.CatalogContract.CheckQuota;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeletedKey;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.ListUserQuotas;
import io.kintsugi.contract.catalog.CatalogContract.ListVersions;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.CatalogContract.SetUserQuota;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogContract.UserQuota;
import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogMultipartContract.AbortUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Executors;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests usage counters and quotas with two catalogs on one database, as in a cluster (D2).
class BucketQuotaIT {
  private static final String MD5 = "0cc175b9c0f1b6a831c399e269772661";
  private static final String LARGE = "x".repeat(30_000);
  private static CatalogFixture catalog;
  private static CatalogFixture otherNode;
  private static int bucketCount;
  private String session = "";
  private String bucket = "";

  @BeforeAll
  static void start() {
    catalog = new CatalogFixture();
    otherNode = CatalogFixture.onSameDatabase(catalog);
  }

  @AfterAll
  static void stop() {
    otherNode.close();
    catalog.close();
  }

  @BeforeEach
  void createBucket() {
    session = catalog.openSession();
    bucket = catalog.createBucket("bucket-" + ++bucketCount).name();
  }

  @AfterEach
  void countersMatchTheRows() {
    assertThat(BucketUsageAudit.countMismatches(catalog)).isZero();
  }

  private BucketQuota setQuota(@Nullable Long maxBytes, @Nullable Long maxObjects) {
    var change = new QuotaChange(maxBytes, maxObjects);
    return catalog
        .call(
            UPDATE_BUCKET,
            new UpdateBucket(
                bucket, null, null, null, null, null, null, change, null, null, null, null))
        .quota();
  }

  private void setVersioning(String status) {
    catalog.call(UPDATE_BUCKET, new UpdateBucket(bucket, null, null, null, null, null, status));
  }

  private BucketUsage usage() {
    return catalog.call(GET_BUCKET, new GetBucket(bucket)).usage();
  }

  private List<Segment> segments(long sizeBytes) {
    return List.of(catalog.segment(session, 0, 0, sizeBytes, new ErasureLayout(2, 1)));
  }

  private CommitObject object(String key, long sizeBytes) {
    return CatalogFixture.commitRequest(
        session, bucket, key, WritePrecondition.NONE, segments(sizeBytes));
  }

  private CommitPart part(String key, String uploadId, int number, long sizeBytes) {
    return new CommitPart(
        session, bucket, key, uploadId, number, sizeBytes, MD5, segments(sizeBytes), null);
  }

  private CreateUpload uploadOf(String key) {
    return new CreateUpload(bucket, key, CatalogFixture.info(0, ""));
  }

  private String createUpload(String key) {
    return catalog.call(CREATE_UPLOAD, uploadOf(key)).uploadId();
  }

  private CompleteUpload completion(String key, String uploadId) {
    return new CompleteUpload(
        bucket,
        key,
        uploadId,
        List.of(new PartRef(1, MD5)),
        WritePrecondition.NONE,
        null,
        null,
        null,
        null);
  }

  private DeleteObjects deletion(String key, @Nullable String versionId) {
    return new DeleteObjects(
        bucket, List.of(new DeleteKey(key, versionId, WritePrecondition.NONE)));
  }

  /// Returns false if the quota refused the request. Any other failure fails the test.
  private static boolean fits(Future<?> response) {
    return CatalogFixture.await(
        response
            .map(true)
            .recover(cause ->
                KintsugiException.from(cause).is(FailureCode.QUOTA_EXCEEDED)
                    ? Future.succeededFuture(false)
                    : Future.failedFuture(cause)));
  }

  /// Also asserts that the early check predicts the result.
  private boolean put(String key, long sizeBytes) {
    var check = new CheckQuota(bucket, key, sizeBytes, null, 0, 0);
    boolean predicted = fits(catalog.bus.request(CHECK_QUOTA, check));
    assertThat(fits(catalog.bus.request(COMMIT_OBJECT, object(key, sizeBytes))))
        .isEqualTo(predicted);
    return predicted;
  }

  private boolean putPart(String key, String uploadId, int number, long sizeBytes) {
    var check = new CheckQuota(bucket, key, sizeBytes, uploadId, number, 0);
    boolean predicted = fits(catalog.bus.request(CHECK_QUOTA, check));
    assertThat(fits(catalog.bus.request(COMMIT_PART, part(key, uploadId, number, sizeBytes))))
        .isEqualTo(predicted);
    return predicted;
  }

  @Test
  void refusesWhatDoesNotFitAndKeepsARebuildFromImportingIt() {
    setQuota(100L, 3L);
    assertThat(put("a", 60)).isTrue();
    var tooLarge = object("b", 41);
    var failure = catalog.expectFailure(COMMIT_OBJECT, tooLarge);
    assertThat(failure.code()).isEqualTo(FailureCode.QUOTA_EXCEEDED);
    assertThat(failure.text()).contains(bucket, "60 of its quota of 100 bytes", "does not fit");
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM refused_write WHERE write_id = '%s'"
                    .formatted(tooLarge.versionId())))
        .isOne();
    assertThat(put("b", 40)).isTrue();
    assertThat(put("empty", 0)).isTrue();
    assertThat(catalog.expectFailure(COMMIT_OBJECT, object("fourth", 0)).details())
        .containsEntry("quota", "objects")
        .containsEntry("limit", "3")
        .containsEntry("used", "3");
    assertThat(usage()).isEqualTo(new BucketUsage(3, 100, 0, 0, 0, 0));

    assertThat(setQuota(null, QuotaChange.NO_LIMIT)).isEqualTo(new BucketQuota(100L, null));
    assertThat(put("fourth", 0)).isTrue();
    assertThat(put("huge", Long.MAX_VALUE - 10_000)).isFalse();
  }

  @Test
  void bucketAboveALoweredQuotaCanOnlyShrink() {
    var first = object("a", 100);
    var committed = catalog.call(COMMIT_OBJECT, first);
    put("b", 100);
    setQuota(10L, 1L);
    assertThat(catalog.call(COMMIT_OBJECT, first)).as("a retry").isEqualTo(committed);
    assertThat(put("a", 101)).isFalse();
    assertThat(put("c", 0)).isFalse();
    assertThat(put("a", 100)).isTrue();
    assertThat(put("a", 50)).isTrue();
    catalog.call(DELETE_OBJECTS, deletion("b", null));
    assertThat(usage()).isEqualTo(new BucketUsage(1, 50, 0, 0, 0, 0));
  }

  @Test
  void versionsCountAndAFullBucketCanStillHideAnObject() {
    setQuota(100L, 2L);
    put("a", 30);
    setVersioning("Enabled");
    assertThat(put("a", 70)).isTrue();
    assertThat(put("a", 0)).isFalse();
    catalog.call(DELETE_OBJECTS, deletion("a", null));
    assertThat(usage()).isEqualTo(new BucketUsage(2, 100, 0, 1, 0, 0));

    // The noncurrent null version is overwritten.
    setVersioning("Suspended");
    assertThat(put("a", 31)).isFalse();
    assertThat(put("a", 20)).isTrue();
    catalog.call(DELETE_OBJECTS, deletion("a", null));
    assertThat(usage()).isEqualTo(new BucketUsage(1, 70, 0, 2, 0, 0));
  }

  @Test
  void partsCountFromTheirCommitUntilTheUploadEnds() {
    setQuota(100L, 1L);
    var id = createUpload("a");
    assertThat(putPart("a", id, 1, 60)).isTrue();
    assertThat(putPart("a", id, 2, 41)).isFalse();
    assertThat(catalog.expectFailure(COMMIT_OBJECT, object("b", 41)).text())
        .contains("multipart uploads (60 bytes)");
    var retried = part("a", id, 2, 40);
    catalog.call(COMMIT_PART, retried);
    catalog.call(COMMIT_PART, retried);
    assertThat(putPart("a", id, 1, 50)).isTrue();
    assertThat(usage()).isEqualTo(new BucketUsage(0, 90, 90, 0, 1, 2));

    assertThat(put("b", 10)).as("the upload holds the only place").isFalse();
    setQuota(1L, null);
    catalog.call(COMPLETE_UPLOAD, completion("a", id));
    catalog.call(COMPLETE_UPLOAD, completion("a", id));
    assertThat(usage()).as("without the unused part").isEqualTo(new BucketUsage(1, 50, 0, 0, 0, 0));
  }

  private DeleteObjects deletionOfMissingKeys(String prefix, int count) {
    return new DeleteObjects(
        bucket,
        IntStream.range(0, count)
            .mapToObj(i -> new DeleteKey(prefix + i, null, WritePrecondition.NONE))
            .toList());
  }

  @Test
  void markersAndUploadsFillTheQuotaAndCanBeRemovedFromIt() {
    setQuota(null, 4L);
    setVersioning("Enabled");
    var id = createUpload("a");
    var results = catalog.call(DELETE_OBJECTS, deletionOfMissingKeys("k", 5)).keys();
    assertThat(results)
        .extracting(DeletedKey::failedCode)
        .containsExactly(null, null, null, "QUOTA_EXCEEDED", "QUOTA_EXCEEDED");
    assertThat(fits(catalog.bus.request(CREATE_UPLOAD, uploadOf("b")))).isFalse();
    assertThat(put("b", 0)).isFalse();

    catalog.call(DELETE_OBJECTS, deletion("k0", results.getFirst().markerId()));
    catalog.call(ABORT_UPLOAD, new AbortUpload(bucket, "a", id));
    catalog.call(ABORT_UPLOAD, new AbortUpload(bucket, "a", id));
    assertThat(usage()).isEqualTo(new BucketUsage(0, 0, 0, 2, 0, 0));
  }

  @Test
  void deleteThatLosesTheRoomRefusesOnlyItsMarkers() throws SQLException {
    setQuota(null, 4L);
    setVersioning("Enabled");
    assertThat(
            race(
                () -> catalog.bus.request(DELETE_OBJECTS, deletionOfMissingKeys("a", 3)),
                () -> otherNode.bus.request(DELETE_OBJECTS, deletionOfMissingKeys("b", 3))))
        .containsExactly(true, true);
    assertThat(usage().markers()).isEqualTo(4);
  }

  @Test
  void limitOnBytesAlsoBoundsEmptyEntries() {
    setQuota(100L, null);
    setVersioning("Enabled");
    var id = createUpload("a");
    assertThat(putPart("a", id, 1, 0)).isTrue();
    catalog.call(DELETE_OBJECTS, deletionOfMissingKeys("k", 1000));
    assertThat(usage().markers()).isEqualTo(998);
    assertThat(put("b", 0)).isFalse();
    assertThat(putPart("a", id, 2, 0)).isFalse();
    catalog.call(COMPLETE_UPLOAD, completion("a", id));
  }

  private static ObjectInfo withTag(String value) {
    return CatalogFixture.info(0, MD5).withAttributes(Map.of("tag:t", value));
  }

  private Future<?> commit(String key, ObjectInfo info) {
    var segments = segments(0);
    var id = segments.getFirst().writeId();
    return catalog.bus.request(
        COMMIT_OBJECT,
        new CommitObject(
            session, bucket, key, id, info, segments, WritePrecondition.NONE, 0, null));
  }

  private Future<?> tag(String key, String value) {
    return catalog.bus.request(
        UPDATE_VERSION_ATTRIBUTES,
        new UpdateVersionAttributes(bucket, key, null, List.of(), Map.of("tag:t", value), false));
  }

  private static long countWhile(IntPredicate accepted) {
    return IntStream.range(0, 40).takeWhile(accepted).count();
  }

  @Test
  void largeMetadataCountsUntilItsObjectIsDeleted() {
    setQuota(1_000_000L, null);
    assertThat(countWhile(i -> fits(commit("k" + i, withTag(LARGE))))).isEqualTo(8);
    assertThat(usage().bytes()).isZero();
    assertThat(
            fits(catalog.bus.request(CHECK_QUOTA, new CheckQuota(bucket, "new", 0, null, 0, 116))))
        .isFalse();
    catalog.call(CHECK_QUOTA, new CheckQuota(bucket, "k0", 0, null, 0, 116));
    assertThat(fits(commit("k0", withTag(LARGE)))).as("an overwrite").isTrue();

    assertThat(put("plain", 0)).isTrue();
    assertThat(fits(tag("k0", ""))).isTrue();
    assertThat(fits(tag("plain", LARGE))).as("the shards of k0 keep its tag").isFalse();
    catalog.call(DELETE_OBJECTS, deletion("k0", null));
    assertThat(fits(tag("plain", LARGE))).isTrue();
    assertThat(fits(tag("plain", ""))).isTrue();
    assertThat(fits(commit("k0", withTag(LARGE)))).isTrue();
  }

  @Test
  void uploadsPartsAndMarkersCountWithTheirMetadata() {
    setQuota(1_000_000L, null);
    setVersioning("Enabled");
    var key = "k".repeat(1000);
    var id = catalog.call(CREATE_UPLOAD, new CreateUpload(bucket, key, withTag(LARGE))).uploadId();
    assertThat(countWhile(i -> putPart(key, id, i + 1, 0))).isEqualTo(7);
    catalog.call(COMPLETE_UPLOAD, completion(key, id));
    catalog.call(DELETE_OBJECTS, deletionOfMissingKeys(key, 400));
    assertThat(usage().markers()).isEqualTo(293);
    assertThat(catalog.call(DELETE_OBJECTS, deletion(key, null)).keys().getFirst().failedCode())
        .isNull();
  }

  @Test
  void commitsAndSqlMeasureEveryKindOfCharacterAlike() {
    for (int c : new int[] {1, 8, 9, 10, 11, 12, 13, '"', '\\', '/', 0x7f, 0xe9, 0x2028, 0x1f600}) {
      var text = Character.toString(c).repeat(256);
      assertThat(fits(commit(text, withTag(text)))).isTrue();
      assertThat(BucketUsageAudit.countMismatches(catalog)).as("code point %s", c).isZero();
    }
    var everySize =
        IntStream.range(512, 768)
            .mapToObj(size -> commit("k".repeat(size), CatalogFixture.info(0, MD5)))
            .toList();
    assertThat(everySize).allMatch(BucketQuotaIT::fits);
  }

  @Test
  void metadataIsRecountedAfterThePreviousReleaseHasRun() {
    assertThat(fits(commit("a", withTag(LARGE)))).isTrue();
    var expected = usage();
    catalog.sql("INSERT INTO usage_recount DEFAULT VALUES");
    catalog.sql("UPDATE bucket_usage SET extra_entries = -5");
    try (var _ = CatalogFixture.onSameDatabase(catalog)) {
      Awaitility.await().until(() -> catalog.sql("SELECT count(*) FROM usage_recount") == 0);
    }
    assertThat(usage()).isEqualTo(expected);
  }

  private Future<?> setCors(String name, int sizeBytes) {
    return catalog.bus.request(
        SET_BUCKET_DOCUMENT,
        new SetBucketDocument(name, BucketDocumentKind.CORS, "x".repeat(sizeBytes)));
  }

  private Future<?> setLifecycle(int ruleCount) {
    var rules =
        IntStream.range(0, ruleCount)
            .mapToObj(i ->
                new RetentionRule(
                    "r" + i,
                    true,
                    "p".repeat(900) + i,
                    86_400_000L,
                    null,
                    0,
                    false,
                    null,
                    null,
                    null,
                    false))
            .toList();
    return catalog.bus.request(
        CHANGE_RETENTION_POLICY, ChangeRetentionPolicy.ofBucket(bucket, rules));
  }

  @Test
  void documentsOfOneOwnerShareALimit() {
    catalog.call(SET_USER_QUOTA, new SetUserQuota("cy", 1_000_000L, null));
    catalog.call(CREATE_BUCKET, creation("cy-1", "cy"));
    bucket = catalog.call(CREATE_BUCKET, creation("cy-2", "cy")).name();
    assertThat(fits(setCors("cy-1", 240_000))).isTrue();
    assertThat(fits(setLifecycle(20))).isFalse();
    assertThat(fits(setLifecycle(10))).isTrue();
    assertThat(fits(setCors(bucket, 10_000))).isFalse();
    assertThat(fits(setCors("cy-1", 100_000))).isTrue();
    assertThat(fits(setCors(bucket, 10_000))).isTrue();
  }

  private void assertThrottledWithin(int requests, IntFunction<Future<?>> request) {
    createBucket();
    setQuota(1_000_000L, null);
    put("a", 0);
    assertThat(
            countWhile(i ->
                CatalogFixture.await(
                    request
                        .apply(i)
                        .map(true)
                        .recover(cause ->
                            KintsugiException.from(cause).is(FailureReason.SLOW_DOWN)
                                ? Future.succeededFuture(false)
                                : Future.failedFuture(cause)))))
        .isBetween(2L, (long) requests);
    assertThat(fits(setLifecycle(1))).as("a small change").isTrue();
    assertThat(put("a", 1)).isTrue();
    catalog.call(DELETE_OBJECTS, deletion("a", null));
  }

  @Test
  void rewritingLargeMetadataIsThrottled() {
    assertThrottledWithin(4, _ -> setLifecycle(200));
    assertThrottledWithin(4, _ -> setCors(bucket, 200_000));
    assertThrottledWithin(20, i -> tag("a", LARGE + i));
    assertThrottledWithin(
        20, _ -> catalog.bus.request(CHECK_QUOTA, new CheckQuota(bucket, "a", 0, null, 0, 116)));
    assertThrottledWithin(
        20,
        _ ->
            catalog
                .bus
                .request(CREATE_UPLOAD, new CreateUpload(bucket, "a", withTag(LARGE)))
                .compose(upload ->
                    catalog.bus.request(
                        ABORT_UPLOAD, new AbortUpload(bucket, "a", upload.uploadId()))));
  }

  /// Asserts that a write waits, and goes on after a GC pass.
  private void assertWriteWaitsForCollection() {
    var waiting = catalog.bus.request(CHECK_QUOTA, new CheckQuota(bucket, "next", 0, null, 0, 0));
    Awaitility.await().during(Duration.ofMillis(300)).until(() -> !waiting.isComplete());
    long epoch = catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).epoch();
    catalog.call(RETIRE_SEGMENTS, new RetireSegments(epoch, 1000, false));
    assertThat(fits(waiting)).isTrue();
  }

  @Test
  void overwritesBeyondTheQuotaEndTheGracePeriodOfTheirBucketOnly() {
    put("overwritten", 1);
    put("overwritten", 1);
    createBucket();
    setQuota(50_000_000L, null);
    for (int i = 0; i < 3; i++) {
      assertThat(put("overwritten", 40_000_000)).isTrue();
    }
    catalog.call(DELETE_OBJECTS, deletion("overwritten", null));
    catalog.sql("UPDATE segment SET deleted_at = deleted_at - interval '6 seconds' WHERE NOT live");
    assertWriteWaitsForCollection();
    assertThat(
            catalog.sql(
                "SELECT sum(s.size_bytes) FROM segment s JOIN version ON version_id = owner_id"
                    + " WHERE key = 'overwritten' AND retired"))
        .isEqualTo(120_000_000);
  }

  @Test
  void partsFailedWritesAndDeletedBucketsAddToTheGarbageOfTheirOwner() {
    catalog.call(SET_USER_QUOTA, new SetUserQuota("di", 50_000_000L, null));
    bucket = catalog.call(CREATE_BUCKET, creation("di-1", "di")).name();
    var id = createUpload("a");
    putPart("a", id, 1, 15_000_000);
    putPart("a", id, 1, 15_000_000);
    catalog.call(ABORT_UPLOAD, new AbortUpload(bucket, "a", id));
    catalog.call(CHARGE_GARBAGE, new ChargeGarbage(bucket, 15_000_000));
    putPart("a", createUpload("a"), 1, 15_000_000);
    catalog.call(DELETE_BUCKET, new DeleteBucket(bucket));
    bucket = catalog.call(CREATE_BUCKET, creation("di-2", "di")).name();
    assertWriteWaitsForCollection();
  }

  @Test
  void completedUploadIsNotGarbage() {
    setQuota(50_000_000L, null);
    put("a", 40_000_000);
    catalog.call(DELETE_OBJECTS, deletion("a", null));
    var id = createUpload("a");
    putPart("a", id, 1, 40_000_000);
    catalog.call(COMPLETE_UPLOAD, completion("a", id));
    assertThat(put("b", 1)).isTrue();
  }

  private static CreateBucket creation(String name, String owner) {
    return new CreateBucket(name, new ErasureLayout(2, 1), null, null, Map.of(), owner);
  }

  @Test
  void concurrentCreationsStopAtTheOwnersLimit() {
    catalog.call(SET_USER_QUOTA, new SetUserQuota("ann", 5L, null));
    assertThat(catalog.call(LIST_USER_QUOTAS, new ListUserQuotas(null)).users())
        .containsEntry("ann", new UserQuota(5L, 100L, 0, 0));
    catalog.call(SET_USER_QUOTA, new SetUserQuota("ann", null, 3L));
    var creations =
        IntStream.range(0, 10)
            .mapToObj(i ->
                (i % 2 == 0 ? catalog : otherNode)
                    .bus.request(CREATE_BUCKET, creation("ann-" + i, "ann")))
            .toList();
    var created = creations.stream().filter(BucketQuotaIT::fits).toList();
    assertThat(created).hasSize(3);
    var existing = created.getFirst().result().name();
    assertThat(catalog.expectFailure(CREATE_BUCKET, creation(existing, "ann")).code())
        .isEqualTo(FailureCode.CONFLICT);

    catalog.call(DELETE_BUCKET, new DeleteBucket(existing));
    catalog.call(CREATE_BUCKET, creation("ann-again", "ann"));
    catalog.call(SET_USER_QUOTA, new SetUserQuota("ann", null, QuotaChange.NO_LIMIT));
    catalog.call(CREATE_BUCKET, creation("ann-more", "ann"));
    assertThat(catalog.call(LIST_USER_QUOTAS, new ListUserQuotas(null)).users())
        .containsEntry("ann", new UserQuota(5L, null, 0, 4));
  }

  @Test
  void bucketsOfOneOwnerShareTheLimitOnBytes() throws SQLException {
    catalog.call(SET_USER_QUOTA, new SetUserQuota("bob", 100L, null));
    bucket = catalog.call(CREATE_BUCKET, creation("bob-1", "bob")).name();
    var winner = object("a", 60);
    bucket = catalog.call(CREATE_BUCKET, creation("bob-2", "bob")).name();
    assertThat(
            race(
                () -> catalog.bus.request(COMMIT_OBJECT, winner),
                () -> otherNode.bus.request(COMMIT_OBJECT, object("a", 60))))
        .containsExactly(true, false);
    assertThat(putPart("a", createUpload("a"), 1, 41)).isFalse();
    assertThat(put("a", 40)).isTrue();
    assertThat(catalog.expectFailure(COMMIT_OBJECT, object("b", 1)).text())
        .contains("user bob uses 100 of its quota of 100 bytes");
    assertThat(catalog.call(LIST_USER_QUOTAS, new ListUserQuotas(null)).users())
        .containsEntry("bob", new UserQuota(100L, 100L, 100, 2));
  }

  @Test
  void recreatedBucketHasNeitherUsageNorQuota() {
    setQuota(100L, null);
    putPart("a", createUpload("a"), 1, 60);
    catalog.call(DELETE_BUCKET, new DeleteBucket(bucket));
    var created = catalog.createBucket(bucket);
    assertThat(created.quota()).isEqualTo(BucketQuota.NONE);
    assertThat(created.usage()).isEqualTo(BucketUsage.ZERO);
  }

  /// Holds both requests at the last statement of their transactions, which shows that neither
  /// waits for the other before it.
  private List<Boolean> race(Supplier<Future<?>> first, Supplier<Future<?>> second)
      throws SQLException {
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      statement.execute("SELECT FROM change_sequence FOR UPDATE");
      var firstResponse = first.get();
      catalog.awaitLockWaiters(1);
      var secondResponse = second.get();
      catalog.awaitLockWaiters(2);
      assertThat(
              catalog.sql(
                  "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()"
                      + " AND wait_event_type = 'Lock' AND query LIKE '%UPDATE change_sequence%'"))
          .isEqualTo(2);
      connection.commit();
      return List.of(fits(firstResponse), fits(secondResponse));
    }
  }

  @Test
  void nodesThatBothSawEnoughRoomCannotOvershoot() throws SQLException {
    setQuota(100L, null);
    var loser = object("b", 60);
    assertThat(
            race(
                () -> catalog.bus.request(COMMIT_OBJECT, object("a", 60)),
                () -> otherNode.bus.request(COMMIT_OBJECT, loser)))
        .containsExactly(true, false);
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM refused_write WHERE write_id = '%s'"
                    .formatted(loser.versionId())))
        .isOne();
    var id = createUpload("c");
    assertThat(
            race(
                () -> catalog.bus.request(COMMIT_OBJECT, object("b", 30)),
                () -> otherNode.bus.request(COMMIT_PART, part("c", id, 1, 30))))
        .containsExactly(true, false);
    assertThat(usage()).isEqualTo(new BucketUsage(2, 90, 0, 0, 1, 0));
  }

  @Test
  void quotaAppliesToACommitThatWasAlreadyRunning() throws SQLException {
    var change =
        new UpdateBucket(
            bucket,
            null,
            null,
            null,
            null,
            null,
            null,
            new QuotaChange(10L, null),
            null,
            null,
            null,
            null);
    assertThat(
            race(
                () -> catalog.bus.request(UPDATE_BUCKET, change),
                () -> otherNode.bus.request(COMMIT_OBJECT, object("a", 60))))
        .containsExactly(true, false);
  }

  @Test
  void concurrentBatchesFillTheQuotaExactlyAndSpareOtherBuckets() {
    var unlimited = catalog.createBucket("unlimited").name();
    setQuota(1_000L, null);
    var limited = new ArrayList<Future<?>>();
    var others = new ArrayList<Future<?>>();
    for (int i = 0; i < 300; i++) {
      var bus = (i % 2 == 0 ? catalog : otherNode).bus;
      limited.add(bus.request(COMMIT_OBJECT, object("key-" + i, 10)));
      others.add(
          bus.request(
              COMMIT_OBJECT,
              catalog.commitRequest(session, unlimited, "key-" + i, WritePrecondition.NONE)));
    }
    assertThat(limited.stream().filter(BucketQuotaIT::fits).count()).isEqualTo(100);
    assertThat(others).allMatch(BucketQuotaIT::fits);
    assertThat(usage()).isEqualTo(new BucketUsage(100, 1_000, 0, 0, 0, 0));
  }

  private void runRandomOperation(CatalogFixture node, Random random) {
    var key = "key-" + "k".repeat(120 * random.nextInt(8)) + ".";
    switch (random.nextInt(10)) {
      case 0, 1, 2, 3 -> {
        var request = object(key, random.nextInt(200));
        if (fits(node.bus.request(COMMIT_OBJECT, request)) && random.nextBoolean()) {
          node.call(COMMIT_OBJECT, request);
        }
      }
      case 4 -> node.call(DELETE_OBJECTS, deletion(key, null));
      case 5, 6, 7 -> {
        var versions =
            node.call(LIST_VERSIONS, new ListVersions(bucket, key, null, null, null, 100))
                .versions();
        if (!versions.isEmpty()) {
          var version = versions.get(random.nextInt(versions.size()));
          node.call(DELETE_OBJECTS, deletion(key, version.publicId()));
        }
      }
      default -> {
        var created = node.bus.request(CREATE_UPLOAD, uploadOf(key));
        if (!fits(created)) {
          return;
        }
        var id = created.result().uploadId();
        boolean hasPart = fits(node.bus.request(COMMIT_PART, part(key, id, 1, random.nextInt(99))));
        fits(node.bus.request(COMMIT_PART, part(key, id, 1 + random.nextInt(2), 20)));
        if (hasPart && random.nextBoolean()) {
          fits(node.bus.request(COMPLETE_UPLOAD, completion(key, id)));
        } else if (random.nextInt(8) > 0) {
          node.call(ABORT_UPLOAD, new AbortUpload(bucket, key, id));
        }
      }
    }
  }

  @Test
  void countersStayExactAndWithinTheQuotaUnderRandomConcurrentOperations() throws Exception {
    setQuota(800L, 7L);
    var seeds = new Random(1);
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (var versioning : List.of("Enabled", "Suspended", "Enabled", "Suspended")) {
        var clients =
            IntStream.range(0, 4)
                .mapToObj(i -> {
                  var random = new Random(seeds.nextLong());
                  return threads.submit(() -> runClient(i % 2 == 0 ? catalog : otherNode, random));
                })
                .toList();
        for (var client : clients) {
          client.get();
        }
        setVersioning(versioning);
      }
    }
  }

  private void runClient(CatalogFixture node, Random random) {
    for (int i = 0; i < 25; i++) {
      runRandomOperation(node, random);
      var usage = usage();
      assertThat(usage.bytes()).isBetween(0L, 800L);
      assertThat(usage.objects() + usage.uploads()).isBetween(0L, 7L);
      assertThat(usage.countedObjects()).isBetween(0L, 14L);
      assertThat(BucketUsageAudit.countMismatches(catalog)).isZero();
    }
  }
}
