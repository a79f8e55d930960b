package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.GET_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogGcContract.HOLD_DATA;
import static io.kintsugi.contract.catalog.CatalogGcContract.RETIRE_SEGMENTS;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.ACQUIRE_LEASE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.GC_LEASE;
import static io.kintsugi.contract.catalog.CatalogRetainedContract.PURGE_RETAINED;
import static io.kintsugi.contract.catalog.CatalogRetainedContract.SHARE_VERSIONS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeletedKey;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.GetGarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.HoldData;
import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.CreateHealRequest;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ClientCopy;
import io.kintsugi.contract.catalog.CatalogRetainedContract.MakeUndoable;
import io.kintsugi.contract.catalog.CatalogRetainedContract.PurgeRetained;
import io.kintsugi.contract.catalog.CatalogRetainedContract.Purged;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareOutcome;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareResult;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.DataName;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.DataNames;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.ListDataNames;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.ListRange;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.SegmentSource;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.SplitSegments;
import io.kintsugi.contract.catalog.PrefixUsageContract;
import io.kintsugi.contract.catalog.PrefixUsageContract.MeasurePrefixes;
import io.kintsugi.contract.catalog.PrefixUsageContract.UsagePosition;
import io.kintsugi.contract.catalog.PrefixUsageContract.UsageSums;
import io.kintsugi.contract.importer.KeptVersionContract;
import io.kintsugi.contract.importer.KeptVersionContract.DiscardKept;
import io.kintsugi.contract.importer.KeptVersionContract.KeepVersion;
import io.kintsugi.contract.importer.KeptVersionContract.KeptDiscarded;
import io.kintsugi.contract.importer.KeptVersionContract.KeptPage;
import io.kintsugi.contract.importer.KeptVersionContract.ListKept;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.ObjectLockConfiguration;
import io.kintsugi.contract.model.bucket.ObjectLockConfiguration.DefaultRetention;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.scan.ScanTarget;
import io.kintsugi.core.FailureCode;
import io.vertx.core.Future;
import java.sql.SQLException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests when the segments of retained and shared versions die, and what they count as until then.
class RetainedVersionIT {
  private static CatalogFixture catalog;
  private static int bucketCount;

  private String session = "";
  private String bucket = "";

  @BeforeAll
  static void start() {
    catalog = new CatalogFixture();
  }

  @AfterAll
  static void stop() {
    catalog.close();
  }

  @BeforeEach
  void createBucket() {
    session = catalog.openSession();
    bucket = catalog.createBucket("bucket-" + ++bucketCount).name();
    setPeriod(3600);
  }

  @AfterEach
  void countersAndSegmentsMatchTheRows() {
    assertThat(BucketUsageAudit.countMismatches(catalog)).isZero();
  }

  static void setVersioning(CatalogFixture on, String name, String status) {
    on.call(UPDATE_BUCKET, new UpdateBucket(name, null, null, null, null, null, status));
  }

  private void setPeriod(long seconds) {
    catalog.call(UPDATE_BUCKET, UpdateBucket.ofSoftDelete(bucket, seconds, true));
  }

  private void setQuota(String assignment) {
    catalog.sql("UPDATE bucket SET %s WHERE name = '%s'".formatted(assignment, bucket));
  }

  private BucketUsage usage() {
    return catalog.call(GET_BUCKET, new GetBucket(bucket)).usage();
  }

  private String put(String key) {
    return catalog.put(session, bucket, key).versionId();
  }

  private DeletedKey delete(String key, @Nullable String versionId) {
    var keys = List.of(new DeleteKey(key, versionId, WritePrecondition.NONE));
    return catalog.call(DELETE_OBJECTS, new DeleteObjects(bucket, keys)).keys().getFirst();
  }

  private ShareVersions sharing(String key, String source, @Nullable String head, boolean restore) {
    return new ShareVersions(bucket, List.of(new SharedVersion(key, source, head, null)), restore);
  }

  private static ShareResult share(ShareVersions request) {
    return catalog.call(SHARE_VERSIONS, request).results().getFirst();
  }

  private static String idOf(ShareResult result) {
    return Objects.requireNonNull(result.committed()).versionId();
  }

  private Purged purge() {
    return catalog.call(PURGE_RETAINED, new PurgeRetained(bucket, null, null, null));
  }

  private static boolean isLive(String owner) {
    return catalog.sql("SELECT count(*) FROM segment WHERE live AND owner_id = '" + owner + "'")
        > 0;
  }

  private static void collect() {
    long epoch = catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).epoch();
    catalog.call(RETIRE_SEGMENTS, new RetireSegments(epoch, 500, true));
  }

  private static void runForTwoHours() {
    runFor(Duration.ofHours(2));
  }

  private static void runFor(Duration time) {
    collect();
    catalog.sql(
        "INSERT INTO run_clock SELECT max(run_millis) + %d, max(seq) FROM run_clock"
            .formatted(time.toMillis()));
    collect();
  }

  @Test
  void segmentsDieWithTheLastLiveOrRetainedVersion() {
    var first = put("k");
    delete("k", null);
    assertThat(usage()).isEqualTo(BucketUsage.ofRetained(1, 100));
    assertThat(share(sharing("k", first, null, false)).outcome())
        .isEqualTo(ShareOutcome.SOURCE_GONE);
    assertThat(share(sharing("other", first, null, true)).outcome())
        .isEqualTo(ShareOutcome.SOURCE_GONE);

    var second = idOf(share(sharing("k", first, null, true)));
    assertThat(share(sharing("k", first, null, true)).outcome())
        .isEqualTo(ShareOutcome.KEY_CHANGED);
    assertThat(usage().retainedBytes()).isZero();
    assertThat(purge().bytes()).isZero();
    share(sharing("k", second, second, false));
    delete("k", null);
    assertThat(usage()).isEqualTo(BucketUsage.ofRetained(2, 100, 1));
    assertThat(isLive(first)).isTrue();

    assertThat(purge().bytes()).isEqualTo(100);
    assertThat(isLive(first)).isFalse();
    assertThat(usage()).isEqualTo(BucketUsage.ZERO);
    catalog.sql("UPDATE version_tombstone SET since = since - interval '2 hours'");
    collect();
    assertThat(catalog.sql("SELECT count(*) FROM version WHERE data_id = '" + first + "'"))
        .isZero();
  }

  /// Returns the sums of each folder, and those of the other keys under the empty name.
  private Map<String, UsageSums> measure(String prefix, int pageVersions, boolean everything) {
    var sums = new HashMap<String, UsageSums>();
    var total = UsageSums.ZERO;
    UsagePosition after = null;
    do {
      var request =
          new MeasurePrefixes(bucket, prefix, after, pageVersions, 100, everything, everything);
      var page = catalog.call(PrefixUsageContract.MEASURE_PREFIXES, request);
      page.largest().forEach(each -> assertThat(sums.put(each.prefix(), each.sums())).isNull());
      sums.merge("", page.direct(), UsageSums::plus);
      total = total.plus(page.total());
      after = page.next();
    } while (after != null);
    assertThat(sums.values().stream().reduce(UsageSums.ZERO, UsageSums::plus)).isEqualTo(total);
    return sums;
  }

  private void copy(String sourceKey, String key) {
    var source = catalog.call(CatalogContract.FIND_OBJECT, new FindObject(bucket, sourceKey, null));
    var copy =
        new ClientCopy(catalog.nextId(session), source.info(), WritePrecondition.NONE, sourceKey);
    var version = new SharedVersion(key, source.versionId(), null, copy);
    share(new ShareVersions(bucket, List.of(version), false));
  }

  @Test
  void prefixUsageCountsDataOnceWhateverThePageSize() {
    put("top");
    long size = usage().bytes();
    List.of("a/over", "a/over", "a/over", "a0", "gone/x", "old/x", "s/x").forEach(this::put);
    delete("gone/x", null);
    copy("old/x", "new/x");
    delete("old/x", null);
    copy("s/x", "t/x");
    setVersioning(catalog, bucket, "Enabled");
    List.of("a/over", "a/over", "a/\uD83D\uDE00/%_", "m/x").forEach(this::put);
    delete("m/x", null);

    for (int pageVersions : List.of(1, 2, 3, 100)) {
      assertThat(measure("", pageVersions, true))
          .isEqualTo(
              Map.of(
                  "", new UsageSums(2, 2 * size, 0, 0, 0),
                  "a/", new UsageSums(6, 2 * size, 2 * size, 2 * size, 0),
                  "gone/", new UsageSums(1, 0, 0, size, 0),
                  "m/", new UsageSums(1, 0, size, 0, 0),
                  "new/", new UsageSums(1, size, 0, 0, 0),
                  "old/", new UsageSums(1, 0, 0, 0, 0),
                  "s/", new UsageSums(1, size / 2, 0, 0, size / 2),
                  "t/", new UsageSums(1, size / 2, 0, 0, size / 2)));
    }
    assertThat(usage().retainedBytes()).isEqualTo(3 * size);
    assertThat(measure("a/", 2, false))
        .isEqualTo(
            Map.of(
                "", new UsageSums(3, size, 2 * size, 0, 0),
                "a/\uD83D\uDE00/", new UsageSums(1, size, 0, 0, 0)));
    assertThat(measure("s/x", 1, false)).isEqualTo(Map.of("", new UsageSums(1, size, 0, 0, 0)));
    assertThat(measure("", 100, false)).doesNotContainKeys("gone/", "old/");
  }

  private ShareVersions copying(ObjectEntry source, WritePrecondition condition) {
    var copy =
        new ClientCopy(UUID.randomUUID().toString().replace("-", ""), source.info(), condition);
    return new ShareVersions(
        bucket, List.of(new SharedVersion("k", source.versionId(), null, copy)), false);
  }

  private ObjectEntry current() {
    return catalog.call(CatalogContract.FIND_OBJECT, new FindObject(bucket, "k", null));
  }

  private ShareVersions copyingTo(String key, ObjectEntry source) {
    var id = UUID.randomUUID().toString().replace("-", "");
    var copy = new ClientCopy(id, source.info(), WritePrecondition.NONE, source.key());
    return new ShareVersions(
        bucket, List.of(new SharedVersion(key, source.versionId(), null, copy)), false);
  }

  private ObjectEntry find(String key) {
    return catalog.call(CatalogContract.FIND_OBJECT, new FindObject(bucket, key, null));
  }

  @Test
  void dataOfACopyToAnotherKeyDiesWithItsLastName() {
    setPeriod(0);
    var owner = put("k");
    var source = current();
    share(copyingTo("renamed", source));
    assertThat(usage().bytes()).isEqualTo(200);
    delete("k", null);

    assertThat(share(copyingTo("late", source)).outcome()).isEqualTo(ShareOutcome.SOURCE_GONE);
    var runningRead = find("renamed").lookupOf(ByteRange.ALL);
    assertThat(catalog.call(CatalogContract.FIND_OBJECT, runningRead).segments())
        .isEqualTo(source.segments());
    assertThat(isLive(owner)).isTrue();
    delete("renamed", null);
    assertThat(isLive(owner)).isFalse();
  }

  @Test
  void deleteThatRacesWithAFirstCopyFreesOnlyUnusedData() {
    setPeriod(0);
    for (int i = 0; i < 20; i++) {
      var owner = put("k");
      var request = copyingTo("copy" + i, current());
      var copied = CompletableFuture.supplyAsync(() -> share(request));
      delete("k", null);
      boolean committed = copied.join().outcome() == ShareOutcome.COMMITTED;
      assertThat(isLive(owner)).isEqualTo(committed);
    }
  }

  @Test
  void clientCopyIsConditionalAndIdempotent() {
    setPeriod(0);
    put("k");
    var source = current();
    var unchanged = new WritePrecondition(source.info().etag(), null);
    var request = copying(source, unchanged);
    var first = share(request);
    var concurrent = idOf(share(copying(source, unchanged)));
    assertThat(share(request)).isEqualTo(first);
    assertThat(current().versionId()).isEqualTo(concurrent);
    assertThat(current().segments()).isEqualTo(source.segments());
    var runningRead = source.lookupOf(ByteRange.ALL);
    assertThat(catalog.call(CatalogContract.FIND_OBJECT, runningRead).segments())
        .isEqualTo(source.segments());

    delete("k", null);
    assertThat(catalog.expectFailure(SHARE_VERSIONS, copying(source, unchanged)).code())
        .isEqualTo(FailureCode.PRECONDITION_FAILED);
    assertThat(share(copying(source, WritePrecondition.NONE)).outcome())
        .isEqualTo(ShareOutcome.SOURCE_GONE);
  }

  @Test
  void runningReadKeepsItsDataUntilEveryHoldIsReleasedOrHasExpired() {
    setPeriod(0);
    var owner = put("k");
    var source = current();
    var runningRead = source.lookupOf(ByteRange.ALL);
    var released = "1".repeat(32);
    catalog.call(HOLD_DATA, new HoldData(released, List.of(owner), List.of()));
    catalog.call(HOLD_DATA, new HoldData("2".repeat(32), List.of(owner), List.of()));
    delete("k", null);
    catalog.call(DELETE_BUCKET, new DeleteBucket(bucket));
    catalog.sql("UPDATE segment SET deleted_at = 'epoch' WHERE owner_id = '" + owner + "'");

    catalog.call(HOLD_DATA, new HoldData(released, List.of(), List.of(owner)));
    collect();
    assertThat(catalog.call(CatalogContract.FIND_OBJECT, runningRead).segments())
        .isEqualTo(source.segments());

    catalog.call(CatalogClockContract.CORRECT_TIMES, new CatalogClockContract.CorrectTimes(false));
    catalog.sql("UPDATE trusted_clock SET run_millis = run_millis + 3600000");
    collect();
    assertThat(catalog.expectFailure(CatalogContract.FIND_OBJECT, runningRead).code())
        .isEqualTo(FailureCode.NOT_FOUND);
  }

  @Test
  void heldGarbageStaysChargedOnlyBeyondTheQuota() {
    setPeriod(0);
    var owner = put("k");
    var holder = "3".repeat(32);
    catalog.call(HOLD_DATA, new HoldData(holder, List.of(owner), List.of()));
    delete("k", null);
    catalog.sql("UPDATE version SET size_bytes = 100 << 20 WHERE version_id = '" + owner + "'");
    var charged = "SELECT count(*) FROM quota_garbage WHERE bytes = 100 << 20";

    setQuota("quota_bytes = 100 << 20");
    collect();
    assertThat(catalog.sql(charged)).isZero();
    setQuota("quota_bytes = 50 << 20");
    collect();
    collect();
    assertThat(catalog.sql(charged)).isOne();
    catalog.call(HOLD_DATA, new HoldData(holder, List.of(), List.of(owner)));
    collect();
    assertThat(catalog.sql(charged)).isZero();
  }

  @Test
  void scansAndHealsOfAKeyReachSharedAndRetainedData() {
    var owner = put("k");
    share(copying(current(), WritePrecondition.NONE));
    purge();
    var retained = put("gone");
    delete("gone", null);

    var source = new SegmentSource(null, new ScanTarget(bucket, null, "", null));
    var range =
        catalog
            .call(CatalogScanSelectionContract.SPLIT_SEGMENTS, new SplitSegments(source, ""))
            .ranges()
            .getFirst();
    var list = new ListRange(source, "", range.until(), null);
    assertThat(catalog.call(CatalogScanSelectionContract.LIST_SEGMENT_RANGE, list).writeIds())
        .containsExactly(owner, retained);

    catalog.call(
        CatalogHealContract.CREATE_HEAL_REQUEST,
        new CreateHealRequest(bucket, "k", null, Priority.HIGH, HealMode.ON_DEMAND, 0, 10));
    assertThat(catalog.sql("SELECT count(*) FROM heal_task WHERE write_id = '" + owner + "'"))
        .isOne();
  }

  @Test
  void reportsNameAndCountEveryLiveVersionOfSharedData() {
    setVersioning(catalog, bucket, "Enabled");
    var owner = put("k");
    var older = idOf(share(sharing("k", owner, owner, false)));
    var newest = idOf(share(sharing("k", owner, older, false)));
    delete("k", owner);

    assertThat(listNames(owner).names()).map(DataName::versionId).containsExactly(newest, older);
    var row = findShards(owner);
    assertThat(row.versionId()).isEqualTo(newest);
    assertThat(row.countNames()).isEqualTo(2);
    assertThat(countReportedObjects()).isEqualTo(2);

    delete("k", older);
    delete("k", newest);
    assertThat(listNames(owner).names()).as("retained versions").hasSize(3);
    assertThat(countReportedObjects()).isOne();
    catalog.call(
        CatalogHealContract.CREATE_HEAL_REQUEST,
        new CreateHealRequest(bucket, "k", older, Priority.HIGH, HealMode.ON_DEMAND, 0, 10));
  }

  @Test
  void namingDataReadsFewOfItsManyNames() {
    var owner = put("k");
    share(sharing("k", owner, owner, false));
    catalog.sql(
        """
        INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata,
                             created, segments, part_sizes, data_id, deleted_seq)
        SELECT gen_random_uuid(), bucket_id, 'name-' || n, seq, 0, '', '{}', '{}', now(), 1, '{}',
               version_id, nullif(n %% 2, 0)
          FROM version, generate_series(1, 10000) n WHERE version_id = '%s'
        """
            .formatted(owner));

    long rows =
        catalog.rowsRead(
            "version",
            () -> {
              assertThat(findShards(owner).key()).isEqualTo("k");
              assertThat(listNames(owner).truncated()).isTrue();
              assertThat(listNames(owner, new ScanTarget(bucket, "name-9998", null, null)).names())
                  .map(DataName::key)
                  .containsExactly("name-9998");
            });

    catalog.sql("DELETE FROM version WHERE key LIKE 'name-%'");
    assertThat(rows).isLessThan(500);
  }

  private static DataNames listNames(String writeId, ScanTarget... targets) {
    return catalog.call(
        CatalogScanSelectionContract.LIST_DATA_NAMES, new ListDataNames(writeId, List.of(targets)));
  }

  private static SegmentRow findShards(String writeId) {
    var request = new CatalogPackContract.FindShards(List.of(writeId));
    return catalog.call(CatalogPackContract.FIND_SHARDS, request).segments().getFirst();
  }

  private long countReportedObjects() {
    return catalog.freshDurability().buckets().stream()
        .filter(report -> report.bucket().equals(bucket))
        .mapToLong(CatalogContract.BucketDurability::objects)
        .sum();
  }

  @Test
  void lostRowOfASharingVersionReleasesNoData() {
    var first = put("k");
    var second = idOf(share(sharing("k", first, first, false)));
    catalog.sql("CREATE TABLE lost AS SELECT * FROM version WHERE version_id = '" + second + "'");
    catalog.sql("DELETE FROM version WHERE version_id = '" + second + "'");

    assertThat(purge().versions()).isEqualTo(1);

    assertThat(isLive(first)).isTrue();
    catalog.sql("INSERT INTO version SELECT * FROM lost; DROP TABLE lost");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void restoreAndPurgeOfADeletedKeyTakeTurns(boolean restoreFirst) throws SQLException {
    var id = put("k");
    delete("k", null);
    Supplier<Future<?>> restore =
        () -> catalog.bus.request(SHARE_VERSIONS, sharing("k", id, null, true));
    Supplier<Future<?>> purge =
        () -> catalog.bus.request(PURGE_RETAINED, new PurgeRetained(bucket, null, null, null));
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      statement.execute("BEGIN; SELECT FROM change_sequence FOR UPDATE");
      var first = (restoreFirst ? restore : purge).get();
      catalog.awaitLockWaiters(1);
      var second = (restoreFirst ? purge : restore).get();
      catalog.awaitLockWaiters(2);
      statement.execute("COMMIT");
      CatalogFixture.await(Future.all(first, second));
    }

    assertThat(isLive(id)).isEqualTo(restoreFirst);
    assertThat(usage()).isEqualTo(restoreFirst ? BucketUsage.ofVersion(100) : BucketUsage.ZERO);
  }

  @Test
  void periodEndsOnlyWhenBothClocksSaySo() {
    var earlier = put("earlier");
    delete("earlier", null);
    runForTwoHours();
    assertThat(isLive(earlier)).isTrue();

    var later = put("later");
    delete("later", null);
    catalog.sql("UPDATE retained_version SET deleted_at = deleted_at - interval '1 year'");
    collect();
    assertThat(isLive(earlier)).isFalse();
    assertThat(isLive(later)).isTrue();

    setPeriod(0);
    assertThat(catalog.call(CatalogGcContract.GET_GARBAGE_STATS, new GetGarbageStats()).purgeSoon())
        .isTrue();
    collect();
    assertThat(isLive(later)).isFalse();
  }

  @ParameterizedTest
  @ValueSource(longs = {0, 3600})
  void undoableVersionIsRetainedForSevenDaysWhateverTheBucketsPeriod(long periodSeconds) {
    setPeriod(periodSeconds);
    var removed = put("removed");
    var overwritten = put("overwritten");
    var ofClient = put("client");
    catalog.call(
        CatalogRetainedContract.MAKE_UNDOABLE, new MakeUndoable(bucket, "removed", removed));
    catalog.call(
        CatalogRetainedContract.MAKE_UNDOABLE,
        new MakeUndoable(bucket, "overwritten", overwritten));
    delete("removed", null);
    put("overwritten");
    delete("overwritten", null);
    delete("client", null);
    catalog.call(DELETE_BUCKET, new DeleteBucket(bucket));
    catalog.sql(
        "UPDATE retained_version SET deleted_at = deleted_at - interval '1 year' WHERE bucket_id IN (SELECT bucket_id FROM bucket WHERE deleted_name = '%s')"
            .formatted(bucket));

    runFor(Duration.ofDays(6));
    assertThat(isLive(ofClient)).isFalse();
    assertThat(List.of(removed, overwritten)).allMatch(RetainedVersionIT::isLive);

    runFor(Duration.ofDays(2));
    assertThat(List.of(removed, overwritten)).noneMatch(RetainedVersionIT::isLive);
  }

  @Test
  void confirmedPurgeEndsTheRetentionOfAnUndoableVersion() {
    var id = put("k");
    catalog.call(CatalogRetainedContract.MAKE_UNDOABLE, new MakeUndoable(bucket, "k", id));
    put("k");
    delete("k", null);

    assertThat(purge().versions()).isEqualTo(2);
    assertThat(usage()).isEqualTo(BucketUsage.ZERO);
  }

  @Test
  void deletionByAClockThatWasAheadAgesFromItsCorrectionAndFreesItsSpace() {
    var version = put("k");
    delete("k", null);
    catalog.sql(
        "UPDATE retained_version SET deleted_at = now() + '1 year' WHERE version_id = '%s'"
            .formatted(version));
    catalog.sql("INSERT INTO clock_lag VALUES (now() + '1 year', now(), now())");
    runForTwoHours();
    assertThat(isLive(version)).isTrue();

    catalog.sql("UPDATE clock_lag SET first_shown = now() - interval '2 hours'");
    collect();
    catalog.sql("DELETE FROM clock_lag");

    assertThat(isLive(version)).isFalse();
    assertThat(catalog.sql("SELECT count(*) FROM segment WHERE deleted_at > now()")).isZero();
  }

  @Test
  void interruptedPurgeContinuesAfterARestartAndSparesLaterDeletions() {
    var large = put("large");
    var rest = put("rest");
    delete("large", null);
    delete("rest", null);
    var resize = "UPDATE version SET segments = %d WHERE version_id = '%s'";
    catalog.sql(resize.formatted(20_000, large));
    assertThat(purge().versions()).isEqualTo(1);
    catalog.sql(resize.formatted(1, large));
    var later = put("later");
    delete("later", null);
    collect();
    assertThat(isLive(rest)).as("left to the request that counts it").isTrue();

    try (var restarted = CatalogFixture.onSameDatabase(catalog)) {
      long epoch = restarted.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).epoch();
      restarted.call(RETIRE_SEGMENTS, new RetireSegments(epoch, 500, true));
      restarted.call(RETIRE_SEGMENTS, new RetireSegments(epoch, 500, true));
    }

    assertThat(isLive(rest)).isFalse();
    assertThat(isLive(later)).isTrue();
    assertThat(catalog.sql("SELECT count(*) FROM bucket_purge")).isZero();
  }

  @Test
  void deletedBucketIsDroppedAtTheEndOfItsPeriod() {
    var count = "SELECT count(*) FROM bucket WHERE deleted_name = '" + bucket + "'";
    catalog.call(DELETE_BUCKET, new DeleteBucket(bucket));
    catalog.sql("UPDATE bucket SET deleted_at = deleted_at - interval '1 year'");
    collect();
    assertThat(catalog.sql(count)).isEqualTo(1);
    runForTwoHours();
    assertThat(catalog.sql(count)).isZero();
  }

  @Test
  void runClockStaysSmallAndAddsEachIntervalOnce() {
    catalog.sql(
        "DELETE FROM run_clock; INSERT INTO run_clock SELECT generate_series(0, 10000) * 60000, 0");
    catalog.sql(
        "SELECT count(advance_run_clock(tick_id, 7)) FROM run_clock, generate_series(1, 2)"
            + " WHERE run_millis = 600000000");

    assertThat(catalog.sql("SELECT max(run_millis) FROM run_clock")).isEqualTo(600_000_007);
    assertThat(catalog.sql("SELECT count(*) FROM run_clock")).isBetween(500L, 1500L);
  }

  @Test
  void fullQuotaRefusesOverwritesButNoDeleteOrRestore() {
    setQuota("quota_bytes = 200, quota_objects = 2");
    var first = put("k");
    put("k");

    var third = catalog.commitRequest(session, bucket, "k", WritePrecondition.NONE);
    assertThat(catalog.expectFailure(COMMIT_OBJECT, third).code())
        .isEqualTo(FailureCode.QUOTA_EXCEEDED);
    delete("k", null);
    assertThat(usage()).isEqualTo(BucketUsage.ofRetained(2, 200));
    assertThat(share(sharing("k", first, null, true)).outcome()).isEqualTo(ShareOutcome.COMMITTED);
  }

  @Test
  void restoreIgnoresADefaultRetentionThatWasSetLater() {
    var source = put("k");
    delete("k", null);
    setVersioning(catalog, bucket, "Enabled");
    var lock =
        new ObjectLockConfiguration(new DefaultRetention(ObjectRetention.Mode.COMPLIANCE, 0, 99));
    catalog.call(
        CatalogAttributeContract.SET_BUCKET_DOCUMENT,
        new SetBucketDocument(
            bucket, BucketDocumentKind.OBJECT_LOCK, StoredPolicyCodec.encode(lock)));

    var restored = Objects.requireNonNull(share(sharing("k", source, null, true)).committed());

    assertThat(ObjectRetention.fromAttributes(restored.info().attributes())).isNull();
  }

  /// Keeps a version while the site is a replica.
  static void keep(CatalogFixture on, KeepVersion request) {
    on.sql("INSERT INTO site_bucket (name) VALUES ('%s')".formatted(request.bucket()));
    on.sql("INSERT INTO site (id, role) VALUES ('here', 'replica')");
    try {
      on.call(KeptVersionContract.KEEP_VERSION, request);
    } finally {
      on.sql("DELETE FROM site");
      on.sql("DELETE FROM site_bucket");
    }
  }

  private static KeptPage listKept(String name, long after) {
    return catalog.call(KeptVersionContract.LIST_KEPT, new ListKept(name, after, 1));
  }

  private KeptDiscarded discard(@Nullable String id) {
    return catalog.call(KeptVersionContract.DISCARD_KEPT, new DiscardKept(bucket, id, 0));
  }

  @Test
  void keptVersionIsReadableAndOutlastsPurgesUntilItIsDiscarded() {
    var id = put("k");
    keep(catalog, new KeepVersion(bucket, "k", id, false));
    keep(catalog, new KeepVersion(bucket, "other", put("other"), false));
    var byId = new FindObject(bucket, "k", id);

    assertThat(purge().versions()).isZero();
    assertThatThrownBy(this::current).hasMessageContaining("does not exist");
    var page = listKept(bucket, 0);
    assertThat(page.versions().getFirst().versionId()).isEqualTo(id);
    assertThat(listKept(bucket, Objects.requireNonNull(page.next())).versions().getFirst().key())
        .isEqualTo("other");
    assertThat(catalog.call(CatalogContract.FIND_OBJECT, byId).segments()).isNotEmpty();

    assertThat(discard(id)).isEqualTo(new KeptDiscarded(1, 0, null));
    assertThatThrownBy(() -> catalog.call(CatalogContract.FIND_OBJECT, byId))
        .hasMessageContaining("does not exist");
    assertThat(purge().versions()).isOne();
    assertThat(isLive(id)).isFalse();
  }

  @Test
  void versionIsKeptInABucketWithoutSoftDelete() {
    setPeriod(0);
    var id = put("k");
    keep(catalog, new KeepVersion(bucket, "k", id, false));

    assertThat(purge().versions()).isZero();
    assertThat(isLive(id)).isTrue();
    assertThat(discard(id).discarded()).isOne();
    assertThat(purge().versions()).isOne();
  }

  @Test
  void keptVersionOutlastsSoftDeleteAndItsBucket() {
    var id = put("k");
    var source = current();
    keep(catalog, new KeepVersion(bucket, "k", id, false));
    setPeriod(0);
    share(copying(source, WritePrecondition.NONE));

    delete("k", null);
    catalog.call(DELETE_BUCKET, new DeleteBucket(bucket));
    runForTwoHours();

    assertThat(isLive(id)).isTrue();
    long seq = catalog.sql("SELECT max(deleted_seq) FROM bucket");
    assertThat(listKept(bucket + "~" + seq, 0).versions()).hasSize(1);
  }

  @Test
  void lockedVersionIsKeptOnlyOnRequestAndCannotBeDiscarded() {
    setVersioning(catalog, bucket, "Enabled");
    var lock =
        new ObjectLockConfiguration(new DefaultRetention(ObjectRetention.Mode.COMPLIANCE, 1, 0));
    catalog.call(
        CatalogAttributeContract.SET_BUCKET_DOCUMENT,
        new SetBucketDocument(
            bucket, BucketDocumentKind.OBJECT_LOCK, StoredPolicyCodec.encode(lock)));
    var shared = put("k");
    var older = put("k");
    var newest = put("k");

    assertThatThrownBy(() -> keep(catalog, new KeepVersion(bucket, "k", older, false)))
        .hasMessageContaining("Object Lock");
    keep(catalog, new KeepVersion(bucket, "k", older, true));
    keep(catalog, new KeepVersion(bucket, "k", newest, true));

    assertThat(current().versionId()).isEqualTo(shared);
    assertThat(discard(null)).isEqualTo(new KeptDiscarded(0, 2, null));
    assertThat(discard(older).locked()).isOne();
  }

  @Test
  void repeatedDeletesRetainFewMarkersBeyondAQuota() {
    setVersioning(catalog, bucket, "Suspended");
    setQuota("quota_objects = 1");
    put("k");
    assertThat(delete("k", null).existed()).isTrue();

    for (int i = 0; i < 15; i++) {
      delete("k", null);
    }

    assertThat(usage().retainedVersions()).isEqualTo(11);
  }

  @Test
  void hugeVersionsArePurgedInSeveralTransactionsThatSpareLaterDeletes() {
    for (int i = 0; i < 3; i++) {
      catalog.sql("UPDATE version SET segments = 10000 WHERE version_id = '" + put("k") + "'");
    }
    var last = put("k");

    var page = purge();
    delete("k", null);
    var rest =
        catalog.call(PURGE_RETAINED, new PurgeRetained(bucket, null, null, page.throughSeq()));

    assertThat(page.versions()).isEqualTo(2);
    assertThat(rest.versions()).isEqualTo(1);
    assertThat(isLive(last)).isTrue();
  }
}
