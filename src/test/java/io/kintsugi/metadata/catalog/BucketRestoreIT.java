package io.kintsugi.metadata.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ClientCopy;
import io.kintsugi.contract.catalog.CatalogRetainedContract.MakeUndoable;
import io.kintsugi.contract.catalog.CatalogRetainedContract.PurgeRetained;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.catalog.PrefixUsageContract;
import io.kintsugi.contract.catalog.PrefixUsageContract.MeasurePrefixes;
import io.kintsugi.contract.catalog.PrefixUsageContract.PrefixUsage;
import io.kintsugi.contract.catalog.PrefixUsageContract.UsagePosition;
import io.kintsugi.contract.catalog.PrefixUsageContract.UsageSums;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.retention.BucketRestoreContract;
import io.kintsugi.contract.retention.BucketRestoreContract.ActivityStep;
import io.kintsugi.contract.retention.BucketRestoreContract.Burst;
import io.kintsugi.contract.retention.BucketRestoreContract.GetActivity;
import io.kintsugi.contract.retention.BucketRestoreContract.ListBursts;
import io.kintsugi.contract.retention.BucketRestoreContract.ListHistory;
import io.kintsugi.contract.retention.BucketRestoreContract.NewRestore;
import io.kintsugi.contract.retention.BucketRestoreContract.Restore;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreScope;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreState;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.ExpirePage;
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.SequentialFutures;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the history of a bucket and restores from it in the catalog.
class BucketRestoreIT {
  private static final RestoreScope WITHOUT_TIME =
      new RestoreScope(null, List.of(), List.of(), null, false, false);

  private static CatalogFixture catalog;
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

  @ParameterizedTest
  @ValueSource(strings = {"soft", "versioned", "soft-versioned", "versioned-suspended"})
  void restoreMatchesItsDryRunAndCanBeRepeatedAndUndone(String kind) {
    create(kind);
    put("changed", "deleted", "same");
    var good = now();
    var before = data();
    put("changed", "new");
    delete("deleted");
    var after = data();
    var chart =
        catalog.call(BucketRestoreContract.GET_ACTIVITY, new GetActivity(bucket, null, null, null));
    assertThat(chart.steps().stream().mapToLong(ActivityStep::deletes).sum()).isEqualTo(1);
    assertThat(chart.steps().stream().mapToLong(ActivityStep::overwrites).sum()).isEqualTo(1);
    if (kind.endsWith("suspended")) {
      setVersioning("Suspended");
    }

    var dryRun = run(new RestoreScope(good, List.of(), List.of(), null, false, true));
    assertThat(counts(dryRun)).isEqualTo("{changed=1, newer=1, returned=1, unchanged=1}");
    assertThat(leftBehind(dryRun)).containsExactly(0L, 0L);
    assertThat(dryRun.complete()).isEqualTo(kind.contains("soft"));
    assertThat(data()).isEqualTo(after);

    var restore = run(to(good));
    assertThat(counts(restore)).isEqualTo("{changed=1, removed=1, returned=1, unchanged=1}");
    assertThat(data()).isEqualTo(before);
    assertThat(counts(run(to(good)))).isEqualTo("{unchanged=3}");

    run(to(restore.started()));
    assertThat(data()).isEqualTo(after);
  }

  @Test
  void undoableRemovalsAreRestoredWithoutSoftDeleteOrVersioningAndTheRestoreCanBeUndone() {
    create("inferred");
    for (var key : List.of("changed", "deleted")) {
      var id = catalog.put(session, bucket, key).versionId();
      catalog.call(CatalogRetainedContract.MAKE_UNDOABLE, new MakeUndoable(bucket, key, id));
    }
    var good = now();
    var before = data();
    put("changed", "new");
    delete("deleted");
    var after = data();

    var restore = run(to(good));
    assertThat(counts(restore)).isEqualTo("{changed=1, removed=1, returned=1}");
    assertThat(restore.complete()).isFalse();
    assertThat(data()).isEqualTo(before);

    run(to(restore.started()));
    assertThat(data()).isEqualTo(after);
    assertThat(BucketUsageAudit.countMismatches(catalog)).isZero();
  }

  @Test
  void keysThatClientsChangeAfterTheStartAreLeftAlone() {
    create("soft-busy");
    put("written", "deleted");
    var good = now();
    put("written", "deleted");
    var restore = begin(to(good));
    assertThat(refusal(to(good))).contains("is being restored");
    put("written", "created");
    delete("deleted");
    var clients = data();

    assertThat(counts(finish(restore))).isEqualTo("{skipped=3}");
    assertThat(data()).isEqualTo(clients);
  }

  @Test
  void historyListsAndRestoresFoldersKeysAndVersions() {
    create("soft-browsed");
    var first = catalog.put(session, bucket, "a").versionId();
    put("a", "a.bak", "dir/1", "dir/2", "dir0", "kept/1", "é+%");
    var good = now();
    put("later/1");
    delete("a", "a.bak", "dir/1", "dir/2");

    assertThat(browse(good, null)).containsExactly("a", "a.bak", "dir/", "dir0", "kept/", "é+%");
    assertThat(browse(null, null)).containsExactly("a", "a.bak", "dir/");
    assertThat(browse(null, "a")).containsExactly("a", "a");

    var selection =
        new RestoreScope(null, List.of("dir/"), List.of("dir/1", "a"), null, false, false);
    assertThat(counts(run(selection))).isEqualTo("{returned=3}");
    assertThat(browse(null, null)).containsExactly("a.bak");
    assertThat(counts(run(new RestoreScope(null, List.of(), List.of("a"), first, false, false))))
        .isEqualTo("{changed=1}");
    assertThat(refusal(new RestoreScope(null, List.of(), List.of("dir0"), first, false, false)))
        .contains("no such version");
  }

  @Test
  void restoreThatMatchesNothingIsNeverDone() {
    create("soft-unmatched");
    assertThat(refusal(to(now()))).contains("has no object");
    put("people/a");
    var good = now();
    put("brief/a");
    delete("people/a", "brief/a");

    for (var prefix : List.of("/people", "people/*", bucket + "/people/")) {
      var prefixes = List.of("people/", prefix);
      assertThat(refusal(new RestoreScope(good, prefixes, List.of(), null, false, false)))
          .contains("matches the prefix '" + prefix + "'");
    }
    assertThat(refusal(new RestoreScope(good, List.of(), List.of("people"), null, false, true)))
        .contains("matches the key 'people'");
    var ended = run(new RestoreScope(good, List.of("brief/"), List.of(), null, false, false));
    assertThat(ended.state()).isEqualTo(RestoreState.FAILED);
    assertThat(ended.error()).contains("No object matches");
  }

  @Test
  void timeSelectsTheDeletedBucketAndARefusalDoesNotReviveIt() {
    create("soft-gone");
    put("key");
    var good = now();
    var before = data();
    delete("key");
    catalog.call(CatalogContract.DELETE_BUCKET, new CatalogContract.DeleteBucket(bucket));

    assertThat(refusal(to(good.minusSeconds(600)))).contains("too long ago", "earliest");
    assertThat(refusal(to(good.plusSeconds(600)))).contains("in the future");
    assertThat(refusal(to(now()))).contains("after its deletion");
    assertThat(counts(run(new RestoreScope(good, List.of(), List.of(), null, false, true))))
        .isEqualTo("{returned=1}");
    catalog.createBucket(bucket);
    assertThat(refusal(to(good))).contains("--as");

    finish(
        catalog.call(
            BucketRestoreContract.CREATE_RESTORE, new NewRestore(bucket, "back", to(good))));
    bucket = "back";
    assertThat(data()).isEqualTo(before);
    create("plain");
    assertThat(refusal(to(now()))).contains("no history");
  }

  @Test
  void deletedBucketReturnsAsItWasBeforeASlowEmptying() {
    create("soft-emptied");
    put("obsolete", "a", "b", "c", "a");
    delete("obsolete");
    age("3 days");
    var before = data();
    delete("a");
    age("40 minutes");
    delete("b");
    var halfway = now();
    delete("c");
    deleteBucket();

    var late = run(new RestoreScope(halfway, List.of(), List.of(), null, false, true));
    assertThat(counts(late)).isEqualTo("{returned=1}");
    assertThat(leftBehind(late)).containsExactly(3L, 1L);
    var restore = run(WITHOUT_TIME);
    assertThat(counts(restore)).isEqualTo("{returned=3}");
    assertThat(leftBehind(restore)).containsExactly(1L, 1L);
    assertThat(data()).isEqualTo(before);
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "hidden", "suspended"})
  void deletedBucketReturnsWithItsOldVersionsAndMarkers(String kind) {
    create("soft-versioned-" + kind);
    put("a", "a", "b", "gone");
    var good = now();
    put("a");
    run(to(good));
    delete("gone");
    var before = versions();
    if (kind.equals("hidden")) {
      put("b");
      age("2 minutes");
      before = versions();
      delete("a", "b");
    } else if (kind.equals("suspended")) {
      setVersioning("Suspended");
    }
    deleteAllVersions();
    deleteBucket();

    var restore = run(WITHOUT_TIME);

    assertThat(restore.counts()).containsEntry("returned", 2L).containsEntry("hidden", 1L);
    assertThat(restore.counts()).containsEntry("old_versions", kind.equals("hidden") ? 5L : 4L);
    assertThat(versions()).isEqualTo(before);
    assertThat(countMiscounted()).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"soft-written", "soft-versioned-written"})
  void objectsWrittenDuringTheEmptyingReturnWithTheOthers(String kind) {
    create(kind);
    put("obsolete", "reused", "a", "b", "c");
    delete("obsolete", "reused");
    age("3 days");
    long before = data();
    delete("a");
    long remaining = data();
    put("log", "log", "reused");
    long written = data() - remaining;
    delete("b", "c");
    // An application that misses its file writes a new one, which must not replace the original.
    put("a");
    if (kind.contains("versioned")) {
      deleteAllVersions();
    } else {
      delete("a", "log", "reused");
    }
    deleteBucket();

    var exact = run(new RestoreScope(null, List.of(), List.of(), null, true, true));
    assertThat(exact.counts()).containsEntry("returned", 3L);
    var dryRun = run(new RestoreScope(null, List.of(), List.of(), null, false, true));
    var restore = run(WITHOUT_TIME);

    assertThat(restore.counts()).isEqualTo(dryRun.counts()).containsEntry("returned", 5L);
    assertThat(restore.counts()).containsEntry("hidden", kind.contains("versioned") ? 1L : 0L);
    assertThat(data()).isEqualTo(before + written);
    assertThat(countMiscounted()).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"soft-twice", "soft-versioned-twice"})
  void originalsOfAnEarlierRestoreAreNotLeftBehind(String kind) {
    create(kind);
    put("a", "b");
    for (var added : List.of("c", "d", "e")) {
      put(added);
      long before = versions();
      if (kind.contains("versioned")) {
        deleteAllVersions();
      } else {
        delete("a", "b", "c", "d", "e");
      }
      deleteBucket();

      assertThat(leftBehind(run(WITHOUT_TIME))).containsExactly(0L, 0L);
      assertThat(versions()).isEqualTo(before);
      var present = new RestoreScope(now(), List.of(), List.of(), null, false, true);
      assertThat(leftBehind(run(present))).containsExactly(0L, 0L);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"soft-attacked", "soft-attacked-folder"})
  void damageThatARestoreHasUndoneDoesNotReturn(String kind) {
    create(kind);
    put("dir/a", "dir/b");
    var good = now();
    long before = data();
    put("dir/a", "dir/junk1", "dir/junk2", "dir/junk3");
    List<String> prefixes = kind.endsWith("folder") ? List.of("dir/") : List.of();
    run(new RestoreScope(good, prefixes, List.of(), null, true, false));
    delete("dir/a", "dir/b");
    deleteBucket();

    assertThat(counts(run(WITHOUT_TIME))).isEqualTo("{returned=2}");
    assertThat(data()).isEqualTo(before);
  }

  @Test
  void trialObjectOfANewBucketStaysHidden() {
    create("soft-versioned-trial");
    put("trial");
    delete("trial");
    put("a", "a", "b");
    long before = versions();
    deleteAllVersions();
    deleteBucket();

    assertThat(counts(run(WITHOUT_TIME))).isEqualTo("{hidden=1, old_versions=2, returned=2}");
    assertThat(versions()).isEqualTo(before);
  }

  @Test
  void chartAndBurstCountTheSameDeletes() {
    create("soft-versioned-charted");
    put("a", "b");
    delete("a");
    deleteAllVersions();

    var chart =
        catalog.call(BucketRestoreContract.GET_ACTIVITY, new GetActivity(bucket, null, null, null));

    assertThat(chart.steps().stream().mapToLong(ActivityStep::deletes).sum()).isEqualTo(4);
    assertThat(bursts()).extracting(Burst::deletes).containsExactly(4L);
  }

  @Test
  void keyWithMoreVersionsThanAPageReturnsInOrder() {
    create("soft-versioned-long");
    put("a", "long", "long", "z");
    catalog.sql(
        """
        INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata,
                             created, segments, part_sizes, null_version, noncurrent, marker)
        SELECT gen_random_uuid(), bucket_id, 'long', -n, 0, '', '{}', '{}', created, 0, '{}', false, true, true
          FROM bucket, generate_series(1, 999) n WHERE name = 'soft-versioned-long';
        UPDATE bucket_usage SET markers = 999 WHERE bucket_id = find_bucket('soft-versioned-long', NULL)
        """);
    long before = versions();
    deleteAllVersions();
    deleteBucket();

    assertThat(counts(run(WITHOUT_TIME))).isEqualTo("{old_versions=1, returned=3}");
    assertThat(versions()).isEqualTo(before);
  }

  @Test
  void suffixSelectsOneBucketWhateverTheTime() {
    create("soft-reused");
    put("old");
    var early = now();
    delete("old");
    long id = deleteBucket();
    create("soft-reused");
    put("new");

    bucket = "soft-reused~" + id;
    assertThat(refusal(to(now()))).contains("after its deletion");
    assertThat(browse(early, null)).containsExactly("old");
    bucket = "soft-reused~live";
    assertThat(refusal(to(early))).contains("too long ago");
    var request = new NewRestore("soft-reused~deleted", "reused-back", WITHOUT_TIME);
    assertThat(counts(finish(catalog.call(BucketRestoreContract.CREATE_RESTORE, request))))
        .isEqualTo("{returned=1}");
    bucket = "soft-reused~" + id;
    assertThat(refusal(WITHOUT_TIME)).contains("restored or purged");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "soft-limited",
        "versioned-limited",
        "soft-versioned-limited",
        "versioned-later",
        "versioned-suspended-later"
      })
  void restoredObjectsCountOnceForTheQuota(String kind) {
    create(kind);
    var limit = "UPDATE bucket SET quota_objects = 6, quota_bytes = 600 WHERE name = '%s'";
    catalog.sql(limit.formatted(kind.endsWith("later") ? "" : kind));
    put("1", "2", "3", "4", "5");
    var good = now();
    if (kind.contains("suspended")) {
      setVersioning("Suspended");
    }
    for (int round = 0; round < 2; round++) {
      delete("1", "2", "3", "4", "5");
      run(to(good));
      var usage = usage();
      assertThat(List.of(usage.countedObjects(), usage.countedBytes())).containsExactly(5L, 500L);
    }
    catalog.sql(limit.formatted(kind));
    put("6");
    assertThat(countMiscounted()).isZero();
  }

  @Test
  void unreadableVersionsAreCountedAndNamedAlsoByTheDryRun() {
    create("soft-versioned-lost");
    put("deleted", "overwritten");
    catalog.sql(
        """
        INSERT INTO heal_task (write_id, cause, priority, mode, redundancy, unrecoverable)
        SELECT version_id, 'scan', 0, 'Background', -1, true FROM version
         WHERE bucket_id = find_bucket('soft-versioned-lost', NULL)
        """);
    put("intact");
    var good = now();
    put("intact", "overwritten");
    delete("deleted");

    for (boolean dryRun : List.of(true, false)) {
      var restore = run(new RestoreScope(good, List.of(), List.of(), null, false, dryRun));
      assertThat(counts(restore)).isEqualTo("{changed=1, unreadable=2}");
      assertThat(restore.unreadableKeys()).containsExactly("deleted", "overwritten");
    }
    var usage = usage();
    assertThat(usage.coveredBytes()).as("what was not copied still counts").isEqualTo(200);

    deleteAllVersions();
    deleteBucket();
    var revived = run(to(good));
    assertThat(counts(revived)).isEqualTo("{returned=1, unreadable=2}");
    assertThat(revived.unreadableKeys()).containsExactlyInAnyOrder("deleted", "overwritten");
  }

  @ParameterizedTest
  @ValueSource(strings = {"soft-renamed", "soft-versioned-renamed"})
  void moveBeforeTheEmptyingIsNotUndone(String kind) {
    create(kind);
    put("a", "c", "other");
    move("a", "b");
    move("b", "c");
    long before = data();
    deleteAllVersions();
    deleteBucket();

    assertThat(run(WITHOUT_TIME).counts()).containsEntry("returned", 2L);
    assertThat(data()).isEqualTo(before);
  }

  @ParameterizedTest
  @ValueSource(strings = {"soft-moved", "soft-versioned-moved"})
  void objectThatWasRenamedDuringTheEmptyingReturnsUnderBothNames(String kind) {
    create(kind);
    put("a", "b", "first", "second", "third");
    delete("first", "second", "third");
    move("a", "moved");
    copy("b", "copied");
    delete("b");
    age("2 seconds");
    deleteAllVersions();
    deleteBucket();

    run(WITHOUT_TIME);

    assertThat(browse(now(), null))
        .containsExactly("a", "b", "copied", "first", "moved", "second", "third");
  }

  @ParameterizedTest
  @ValueSource(strings = {"soft-copied", "soft-versioned-copied"})
  void copyThatWasMadeJustBeforeASlowEmptyingReturnsWithItsSource(String kind) {
    create(kind);
    put("a");
    copy("a", "b");
    delete("a");
    age("2 seconds");
    delete("b");
    deleteAllVersions();
    deleteBucket();

    run(WITHOUT_TIME);

    assertThat(browse(now(), null)).containsExactly("a", "b");
  }

  @Test
  void earlierRestoresStillCountOnceInARestoredBucket() {
    create("soft-versioned-revived");
    put("a", "b");
    var good = now();
    for (int round = 0; round < 2; round++) {
      delete("a");
      run(to(good));
    }
    for (int round = 0; round < 2; round++) {
      var full = now();
      deleteAllVersions();
      deleteBucket();
      run(to(full));
      assertThat(usage().countedBytes()).isEqualTo(200);
      assertThat(usage().coveredVersions()).isEqualTo(4);
    }
    assertThat(countMiscounted()).isZero();
  }

  @Test
  void nullCopyCountsOnceAndCannotBeOverwrittenBeyondTheQuota() {
    create("soft-versioned-null");
    catalog.sql("UPDATE bucket SET quota_bytes = 100 WHERE name = 'soft-versioned-null'");
    put("key");
    var good = now();
    setVersioning("Suspended");
    for (int round = 0; round < 2; round++) {
      delete("key");
      assertThat(usage().countedBytes()).isEqualTo(100);
      run(to(good));
      assertThat(usage().countedBytes()).isEqualTo(100);
    }

    var overwrite = catalog.commitRequest(session, bucket, "key", WritePrecondition.NONE);
    assertThat(catalog.expectFailure(CatalogContract.COMMIT_OBJECT, overwrite).text())
        .contains("quota");
    assertThat(countMiscounted()).isZero();
  }

  @Test
  void overwriteThatMakesAnOriginalCountAgainGetsTheQuotaError() {
    create("soft-versioned-uncovered");
    put("key");
    var good = now();
    setVersioning("Suspended");
    delete("key");
    run(to(good));
    catalog.sql(
        "UPDATE bucket SET quota_bytes = 100, soft_delete_seconds = NULL WHERE name = '%s'"
            .formatted(bucket));

    var overwrite = catalog.commitRequest(session, bucket, "key", WritePrecondition.NONE);
    assertThat(catalog.expectFailure(CatalogContract.COMMIT_OBJECT, overwrite).code())
        .isEqualTo(FailureCode.QUOTA_EXCEEDED);
  }

  /// A restore from the replica sends this request for a version that the primary still has.
  @Test
  void dataCountsOnceWhicheverOfItsRestoredVersionsRemain() {
    create("soft-versioned-shared");
    var original = catalog.put(session, bucket, "key").versionId();
    var copies = new ArrayList<String>();
    for (int round = 0; round < 3; round++) {
      copies.add(restoreVersion(original, copies.isEmpty() ? original : copies.getLast()));
      assertThat(usage().countedBytes()).isEqualTo(100);
    }

    deleteVersion(copies.get(2));
    assertThat(usage().countedBytes()).isEqualTo(100);
    var ofRetained = restoreVersion(copies.get(2), copies.get(1));
    for (var id : List.of(original, ofRetained, copies.get(1), copies.get(0))) {
      assertThat(List.of(usage().countedObjects(), usage().countedBytes()))
          .containsExactly(1L, 100L);
      deleteVersion(id);
    }
    assertThat(countMiscounted()).isZero();
  }

  @Test
  void originalCountsAgainWhenItsRestoredCopyIsDeleted() {
    create("versioned-uncovered");
    catalog.sql("UPDATE bucket SET quota_bytes = 1000 WHERE name = 'versioned-uncovered'");
    put("key");
    long counted = catalog.call(CatalogContract.GET_BUCKET, new GetBucket(bucket)).usage().bytes();
    var good = now();
    var hide = List.of(new DeleteKey("key", null, WritePrecondition.NONE));
    catalog.call(CatalogContract.DELETE_OBJECTS, new DeleteObjects(bucket, hide));
    run(to(good));

    var find = new CatalogContract.FindObject(bucket, "key", null);
    var copy = catalog.call(CatalogContract.FIND_OBJECT, find).versionId();
    var remove = List.of(new DeleteKey("key", copy, WritePrecondition.NONE));
    catalog.call(CatalogContract.DELETE_OBJECTS, new DeleteObjects(bucket, remove));

    var usage = usage();
    assertThat(usage.countedBytes()).isPositive().isEqualTo(counted);
    assertThat(countMiscounted()).isZero();
  }

  @Test
  void coveredVersionsCanBeDeletedFromAFullBucket() {
    create("soft-versioned-full");
    catalog.sql("UPDATE bucket SET quota_objects = 1 WHERE name = 'soft-versioned-full'");
    var original = catalog.put(session, bucket, "key").versionId();
    var good = now();
    var deletion =
        new DeleteObjects(bucket, List.of(new DeleteKey("key", null, WritePrecondition.NONE)));
    var marker =
        catalog.call(CatalogContract.DELETE_OBJECTS, deletion).keys().getFirst().markerId();
    run(to(good));

    var ids =
        Stream.of(original, marker)
            .map(id -> new DeleteKey("key", id, WritePrecondition.NONE))
            .toList();
    catalog.call(CatalogContract.DELETE_OBJECTS, new DeleteObjects(bucket, ids));

    var usage = usage();
    assertThat(List.of(usage.objects(), usage.markers(), usage.coveredVersions()))
        .containsExactly(1L, 0L, 0L);
    assertThat(countMiscounted()).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"soft-bursts", "versioned-bursts"})
  void burstsNameTheTimeJustBeforeThem(String kind) {
    create(kind);
    put("a", "b", "c");
    var original = data();
    put("a", "b");
    age("1 minute");
    put("d");
    var overwritten = data();
    delete("a", "b", "c");

    var bursts = bursts();

    assertThat(bursts).extracting(Burst::deletes).containsExactly(3L, 0L);
    assertThat(bursts).extracting(Burst::overwrites).containsExactly(0L, 2L);
    run(to(bursts.getFirst().restoreTo()));
    assertThat(data()).isEqualTo(overwritten);
    run(to(bursts.getLast().restoreTo()));
    assertThat(data()).isEqualTo(original);
  }

  @Test
  void startOfALargeBurstIsFoundWithoutReadingAllOfIt() {
    create("soft-large");
    age("1 day");
    catalog.sql(
        """
        WITH added AS (
          INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata, created,
                               segments, part_sizes, null_version, deleted_seq, retained)
          SELECT gen_random_uuid(), bucket_id, n, n, 0, '', '{}', '{}', created, 0, '{}', true, n, true
            FROM bucket, generate_series(0, 59999) n WHERE name = 'soft-large' RETURNING *)
        INSERT INTO retained_version
        SELECT version_id, bucket_id, key, seq, seq, created + interval '1 hour' + seq / 100 * interval '1 s' FROM added
        """);

    assertThat(catalog.rowsRead("version", this::bursts)).isLessThan(40_000);
    var burst = bursts().getFirst();
    assertThat(Duration.between(burst.start(), burst.end())).hasSeconds(599);
    assertThat(burst.deletes()).isBetween(55_000L, 65_000L);
    catalog.sql(
        "DELETE FROM retained_version WHERE bucket_id = find_bucket('soft-large', NULL);"
            + " DELETE FROM version WHERE bucket_id = find_bucket('soft-large', NULL)");
  }

  @Test
  void pageOfPrefixUsageReadsOnlyItsOwnRows() {
    create("soft-usage");
    catalog.sql(
        """
        WITH added AS (
          INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata, created,
                               segments, part_sizes, null_version, noncurrent)
          SELECT gen_random_uuid(), bucket_id, CASE WHEN n < 6000 THEN '!/key' ELSE n || '/key' END, n, n,
                 '', '{}', '{}', created, 0, '{}', false, n < 5999
            FROM bucket, generate_series(0, 11999) n WHERE name = 'soft-usage' RETURNING *)
        INSERT INTO object (bucket_id, key, version_id, size_bytes, etag, created)
        SELECT bucket_id, key, version_id, size_bytes, etag, created FROM added WHERE NOT noncurrent
        """);
    var deepInOneKey = new UsagePosition("!/key", 1, 50, UsageSums.ZERO);
    var request = new MeasurePrefixes(bucket, "", deepInOneKey, 100, 3, true, true);
    Runnable read = () -> catalog.call(PrefixUsageContract.MEASURE_PREFIXES, request);
    var page = catalog.call(PrefixUsageContract.MEASURE_PREFIXES, request);

    assertThat(catalog.rowsRead("version", read)).isLessThan(500);
    assertThat(catalog.rowsRead("object", read)).isLessThan(500);
    assertThat(page.total().versions()).isEqualTo(100);
    assertThat(page.largest())
        .extracting(PrefixUsage::prefix)
        .containsExactly("10048/", "10047/", "10046/");
  }

  private List<Burst> bursts() {
    return catalog.call(BucketRestoreContract.LIST_BURSTS, new ListBursts(bucket, null)).bursts();
  }

  /// Moves the bucket's history into the past.
  private void age(String interval) {
    catalog.sql(
        """
        UPDATE version SET committed = committed - interval '%1$s' WHERE bucket_id = find_bucket('%2$s', NULL);
        UPDATE retained_version SET deleted_at = deleted_at - interval '%1$s' WHERE bucket_id = find_bucket('%2$s', NULL);
        UPDATE bucket SET created = created - interval '%1$s', retained_since = retained_since - interval '%1$s'
         WHERE name = '%2$s'
        """
            .formatted(interval, bucket));
  }

  private long deleteBucket() {
    catalog.call(CatalogContract.DELETE_BUCKET, new CatalogContract.DeleteBucket(bucket));
    return catalog.sql("SELECT max(deleted_seq) FROM bucket");
  }

  private void deleteAllVersions() {
    var keys = new ArrayList<DeleteKey>();
    var sql =
        """
        SELECT key, replace(version_id::text, '-', '') FROM version
         WHERE deleted_seq IS NULL AND bucket_id = find_bucket('%s', NULL) ORDER BY key, seq DESC
        """
            .formatted(bucket);
    try (var connection = catalog.connect();
        var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      while (rows.next()) {
        keys.add(new DeleteKey(rows.getString(1), rows.getString(2), WritePrecondition.NONE));
      }
    } catch (SQLException e) {
      throw new AssertionError(e);
    }
    for (var batch : SequentialFutures.partition(keys, keys.size() / 3 + 1)) {
      catalog.call(CatalogContract.DELETE_OBJECTS, new DeleteObjects(bucket, batch));
    }
  }

  /// Returns a digest of the live versions and delete markers in their order.
  private long versions() {
    return catalog.sql(
        """
        SELECT hashtext(string_agg(concat(key, noncurrent, CASE WHEN NOT marker THEN coalesce(data_id, version_id) END),
                                   ',' ORDER BY key, seq))
          FROM version WHERE deleted_seq IS NULL AND bucket_id = find_bucket('%s', NULL)
        """
            .formatted(bucket));
  }

  private static long countMiscounted() {
    return catalog.sql(
        "SELECT count(*) FROM (%s) m(text) WHERE text ^@ 'bucket'"
            .formatted(BucketUsageAudit.RETAINED_MISMATCHES));
  }

  @ParameterizedTest
  @ValueSource(strings = {"purged", "off", "cancelled"})
  void interruptedRestoreChangesNothingMore(String cause) {
    create("soft-" + cause);
    put("key");
    var good = now();
    put("key");
    var after = data();
    var restore = begin(to(good));
    switch (cause) {
      case "purged" ->
          catalog.call(
              CatalogRetainedContract.PURGE_RETAINED, new PurgeRetained(bucket, null, null, null));
      case "off" ->
          catalog.call(CatalogContract.UPDATE_BUCKET, UpdateBucket.ofSoftDelete(bucket, 0, true));
      default -> catalog.call(BucketRestoreContract.CANCEL_RESTORE, restore.id());
    }

    assertThat(finish(restore).state())
        .isEqualTo(cause.equals("cancelled") ? RestoreState.CANCELLED : RestoreState.FAILED);
    assertThat(data()).isEqualTo(after);
  }

  @ParameterizedTest
  @ValueSource(strings = {"soft-ahead", "versioned-ahead", "soft-ahead-since-creation"})
  void changesByAClockThatWasAheadPrecedeItsCorrection(String kind) {
    create(kind);
    put("changed", "deleted");
    var beforeJump = now();
    var original = data();
    put("changed", "new");
    delete("deleted");
    var wrong = "'" + (kind.endsWith("creation") ? beforeJump.minusSeconds(600) : beforeJump) + "'";
    catalog.sql(
        """
        UPDATE version SET committed = now() + '1 year' WHERE coalesce(committed, created) > %1$s
           AND bucket_id = find_bucket('%2$s', NULL);
        UPDATE retained_version SET deleted_at = now() + '1 year' WHERE bucket_id = find_bucket('%2$s', NULL);
        UPDATE bucket SET created = now() + '1 year', retained_since = now() + '1 year'
         WHERE name = '%2$s' AND created > %1$s;
        DELETE FROM clock_lag;
        INSERT INTO clock_lag VALUES (now() + '1 year', now(), now())
        """
            .formatted(wrong, bucket));
    var good = now();
    var before = data();
    put("changed");
    delete("new");

    assertThat(counts(run(to(good)))).isEqualTo("{changed=1, returned=1}");
    assertThat(data()).isEqualTo(before);
    if (!kind.endsWith("creation")) {
      run(to(beforeJump));
      assertThat(data()).isEqualTo(original);
    }
  }

  @Test
  void expiryWaitsForARunningRestore() {
    create("versioned-expiring");
    put("key");
    var good = now();
    put("key");
    var rule =
        new RetentionRule("all", true, "", 1_000L, 1_000L, 0, false, null, null, null, false);
    catalog.call(
        RetentionContract.CHANGE_RETENTION_POLICY,
        ChangeRetentionPolicy.ofBucket(bucket, List.of(rule)));
    var restore = begin(to(good));

    var sweep = new ExpirePage(bucket, SweepPhase.NONCURRENT, null, 0, null);
    assertThat(catalog.call(RetentionContract.EXPIRE_PAGE, sweep).items()).isEmpty();
    assertThat(restore.hasExpiry()).isTrue();
    assertThat(counts(finish(restore))).isEqualTo("{changed=1}");
  }

  @Test
  void expirySparesRestoredObjectsForAWeek() {
    create("versioned-swept");
    put("restored", "untouched");
    var good = now();
    delete("restored");
    run(to(good));
    var rule =
        new RetentionRule("all", true, "", null, null, 0, false, null, null, Instant.EPOCH, false);
    var preview = new ExpirePage(bucket, SweepPhase.CURRENT, null, 0, List.of(rule));

    assertThat(catalog.call(RetentionContract.EXPIRE_PAGE, preview).items())
        .extracting(RetentionContract.ExpiredItem::key)
        .containsExactly("untouched");
    catalog.sql(
        "UPDATE bucket_restore SET started = started - interval '7 days', finished = finished - interval '7 days'"
            + " WHERE bucket = 'versioned-swept'");
    catalog.sql(
        "UPDATE version SET committed = committed - interval '7 days' WHERE key = 'restored'");
    catalog.sql("DELETE FROM trusted_clock");
    assertThat(catalog.call(RetentionContract.EXPIRE_PAGE, preview).items()).hasSize(2);
  }

  @Test
  void revivedBucketIsExemptFromTheGlobalRules() {
    create("soft-exempt");
    put("key");
    var good = now();
    delete("key");
    catalog.call(CatalogContract.DELETE_BUCKET, new CatalogContract.DeleteBucket(bucket));
    setGlobalRules(
        new RetentionRule("all", true, "", 1_000L, null, 0, false, null, null, null, false));
    try {
      assertThat(run(to(good)).hasExpiry()).isFalse();
    } finally {
      setGlobalRules();
    }
  }

  private static void setGlobalRules(RetentionRule... rules) {
    catalog.call(
        RetentionContract.CHANGE_RETENTION_POLICY,
        new ChangeRetentionPolicy(null, null, List.of(rules), null, null, null, null, null));
  }

  @Test
  void pageEndsAmongTheVersionsOfOneKey() {
    create("versioned-deep");
    put("key");
    var good = now();
    put("key");
    catalog.sql(
        """
        INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata,
                             created, segments, part_sizes, null_version, noncurrent)
        SELECT gen_random_uuid(), bucket_id, 'key', 1000 + n, 0, '', '{}', '{}', now(), 0, '{}', false, true
          FROM bucket, generate_series(1, 30000) n WHERE name = 'versioned-deep'
        """);

    var request = new ListHistory(bucket, good, null, "", false, false, null, 10);
    assertThat(
            catalog.rowsRead(
                "version", () -> catalog.call(BucketRestoreContract.LIST_HISTORY, request)))
        .isLessThan(26_000);
    assertThat(browse(good, null)).containsExactly("key");
  }

  private void create(String name) {
    bucket = name;
    session = catalog.openSession();
    catalog.createBucket(name);
    if (name.contains("soft")) {
      catalog.call(CatalogContract.UPDATE_BUCKET, UpdateBucket.ofSoftDelete(name, 3_600, false));
    }
    if (name.contains("versioned")) {
      setVersioning("Enabled");
    }
  }

  private void setVersioning(String status) {
    catalog.call(
        CatalogContract.UPDATE_BUCKET,
        new UpdateBucket(bucket, null, null, null, null, null, status));
  }

  private void put(String... keys) {
    Stream.of(keys).forEach(key -> catalog.put(session, bucket, key));
  }

  private void delete(String... keys) {
    var deletes = Stream.of(keys).map(key -> new DeleteKey(key, null, WritePrecondition.NONE));
    catalog.call(CatalogContract.DELETE_OBJECTS, new DeleteObjects(bucket, deletes.toList()));
  }

  private void deleteVersion(String id) {
    var keys = List.of(new DeleteKey("key", id, WritePrecondition.NONE));
    catalog.call(CatalogContract.DELETE_OBJECTS, new DeleteObjects(bucket, keys));
  }

  private String restoreVersion(String sourceId, String headId) {
    share(/* restore= */ true, new SharedVersion("key", sourceId, headId, null));
    return find("key").versionId();
  }

  private void copy(String sourceKey, String key) {
    share(/* restore= */ false, copyOf(sourceKey, key));
  }

  /// Copies and deletes in one transaction, as `buckets move` does.
  private void move(String sourceKey, String key) {
    var deletion = new SharedVersion(sourceKey, null, find(sourceKey).versionId(), null);
    share(/* restore= */ false, copyOf(sourceKey, key), deletion);
  }

  private SharedVersion copyOf(String sourceKey, String key) {
    var source = find(sourceKey);
    var copy =
        new ClientCopy(catalog.nextId(session), source.info(), WritePrecondition.NONE, sourceKey);
    return new SharedVersion(key, source.versionId(), null, copy);
  }

  private void share(boolean restore, SharedVersion... versions) {
    var request = new ShareVersions(bucket, List.of(versions), restore);
    catalog.call(CatalogRetainedContract.SHARE_VERSIONS, request);
  }

  private ObjectEntry find(String key) {
    return catalog.call(
        CatalogContract.FIND_OBJECT, new CatalogContract.FindObject(bucket, key, null));
  }

  private BucketUsage usage() {
    return catalog.call(CatalogContract.GET_BUCKET, new GetBucket(bucket)).usage();
  }

  private static Instant now() {
    return Instant.now().truncatedTo(ChronoUnit.MICROS);
  }

  /// Returns a digest of the visible keys and the data that they refer to.
  private long data() {
    return catalog.sql(
        """
        SELECT sum(hashtext(o.key || coalesce(data_id, version_id)))
          FROM object o JOIN bucket USING (bucket_id) JOIN version USING (version_id)
         WHERE name = '%s' AND NOT o.marker
        """
            .formatted(bucket));
  }

  private List<String> browse(@Nullable Instant at, @Nullable String key) {
    var names = new ArrayList<String>();
    String after = null;
    do {
      var page =
          catalog.call(
              BucketRestoreContract.LIST_HISTORY,
              new ListHistory(bucket, at, key, "", true, false, after, 1));
      page.objects().forEach(object -> names.add(object.key()));
      names.addAll(page.folders());
      after = page.next();
    } while (after != null);
    return names;
  }

  private static RestoreScope to(Instant time) {
    return new RestoreScope(time, List.of(), List.of(), null, true, false);
  }

  private String refusal(RestoreScope scope) {
    return catalog
        .expectFailure(BucketRestoreContract.CREATE_RESTORE, new NewRestore(bucket, null, scope))
        .text();
  }

  private Restore begin(RestoreScope scope) {
    return catalog.call(BucketRestoreContract.CREATE_RESTORE, new NewRestore(bucket, null, scope));
  }

  private Restore run(RestoreScope scope) {
    return finish(begin(scope));
  }

  private static Restore finish(Restore restore) {
    var next = catalog.call(BucketRestoreContract.RESTORE_PAGE, restore.id());
    return next.state() == RestoreState.RUNNING ? finish(next) : next;
  }

  /// Returns the objects and the versions that a restore leaves behind.
  private static List<Long> leftBehind(Restore restore) {
    return Stream.of(BucketRestoreContract.LEFT_OBJECTS, BucketRestoreContract.LEFT_VERSIONS)
        .map(label -> restore.counts().getOrDefault(label, -1L))
        .toList();
  }

  private static String counts(Restore restore) {
    var counts = new TreeMap<>(restore.counts());
    counts.keySet().removeIf(label -> label.startsWith("left_"));
    counts.values().removeIf(count -> count == 0);
    return counts.toString();
  }
}
