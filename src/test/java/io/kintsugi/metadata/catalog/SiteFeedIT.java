package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.importer.SiteFeedContract.READ_SITE_CHANGES;
import static io.kintsugi.contract.importer.SiteFeedContract.READ_SITE_HISTORIES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.TruncateChanges;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ClientCopy;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.importer.SiteFeedContract.CursorState;
import io.kintsugi.contract.importer.SiteFeedContract.DirtyBucket;
import io.kintsugi.contract.importer.SiteFeedContract.DirtyKey;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteHistories;
import io.kintsugi.contract.importer.SiteFeedContract.SiteChanges;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistories;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistory;
import io.kintsugi.contract.importer.SiteFeedContract.SiteVersion;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.VersionDeleted;
import io.kintsugi.core.changelog.RowChanged;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/// Tests what the catalog of a primary tells its replica.
class SiteFeedIT {
  private static CatalogFixture catalog;
  private static String session;

  @BeforeAll
  static void setUp() {
    catalog = new CatalogFixture();
    session = catalog.openSession();
    catalog.sql("INSERT INTO site (id, role) VALUES ('a', 'primary')");
  }

  @AfterAll
  static void tearDown() {
    catalog.close();
  }

  private static SiteChanges changes(@Nullable FeedCursor cursor, String... scope) {
    return catalog.call(READ_SITE_CHANGES, new ReadSiteChanges(cursor, List.of(scope)));
  }

  private static SiteHistories histories(String bucket, String after, String... keys) {
    var request = new ReadSiteHistories(bucket, List.of(keys), after, null);
    return catalog.call(READ_SITE_HISTORIES, request);
  }

  private static void delete(String bucket, String key) {
    var keys = List.of(new DeleteKey(key, null, WritePrecondition.NONE));
    catalog.call(DELETE_OBJECTS, new DeleteObjects(bucket, keys));
  }

  private static void tag(String bucket, String key) {
    catalog.call(
        UPDATE_VERSION_ATTRIBUTES,
        new UpdateVersionAttributes(bucket, key, null, List.of(), Map.of("tag:a", "b"), false));
  }

  private static void log(int count, ChangeKind kind, Record body) {
    catalog.sql(
        """
        WITH s AS (UPDATE change_sequence SET seq = seq + %1$d RETURNING seq)
        INSERT INTO change SELECT seq - n + 1, '%2$s', '%3$s' FROM s, generate_series(1, %1$d) n
        """
            .formatted(count, kind.storedName(), JsonCodec.encodeToString(body)));
  }

  private static void trim(long seq) {
    catalog.call(CatalogJournalContract.TRUNCATE_CHANGES, new TruncateChanges(seq, false));
  }

  private static void logDeletions(int count, String bucket) {
    log(count, ChangeKind.OBJECT_DELETED, new VersionDeleted(bucket, "k", "", true, null, null));
  }

  /// Adds keys that start with the prefix, each with that many versions.
  private static void generate(String bucket, String prefix, int keys, int versions) {
    catalog.sql(
        """
        WITH v AS (
          INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata,
                               created, segments, part_sizes, null_version, noncurrent)
          SELECT gen_random_uuid(), bucket_id, '%s' || i, -n, 0, 'e', '{}', '{}', now(), 0, '{}',
                 false, n > 1
            FROM bucket, generate_series(1, %d) i, generate_series(1, %d) n WHERE name = '%s'
          RETURNING *)
        INSERT INTO object SELECT bucket_id, key, version_id, 0, etag, created FROM v WHERE seq = -1
        """
            .formatted(prefix, keys, versions, bucket));
  }

  @Test
  void pageTellsTheTrustedTimeAndTheLagsOfTheClock() {
    catalog.sql("INSERT INTO clock_lag VALUES (now(), '2020-01-01Z', '2020-01-02Z', now())");
    var clock = Objects.requireNonNull(changes(null).clock());
    catalog.sql("DELETE FROM clock_lag");

    assertThat(clock.trusted()).isBetween(Instant.now().minusSeconds(60), Instant.now());
    assertThat(clock.lags()).singleElement().asString().contains("first=2020-01-01T00:00:00Z");
  }

  @Test
  void changesNameEachKeyAndBucketOfTheScopeOnce() {
    catalog.createBucket("named");
    catalog.put(session, "named", "tagged");
    catalog.put(session, "named", "deleted");
    // Without a journal, the site's row is still queued. A bucket's deletion would log it.
    catalog.sql("DELETE FROM pending_row_change");
    var start = changes(null).next();
    catalog.put(session, "named", "ü\"\\u0000");
    catalog.put(session, "named", "ü\"\\u0000");
    tag("named", "tagged");
    delete("named", "deleted");
    catalog.createBucket("again");
    catalog.call(DELETE_BUCKET, new DeleteBucket("again"));
    catalog.createBucket("again");
    logDeletions(1, ".blocks");
    log(1, ChangeKind.ROW_CHANGED, new RowChanged("policy", "{\"name\":\"retention/old\"}", null));
    log(1, ChangeKind.ROW_CHANGED, new RowChanged("policy", "{\"name\":\"scan\"}", null));

    var page = changes(start);
    assertThat(page.keys())
        .extracting(DirtyKey::key)
        .containsExactly("ü\"\\u0000", "tagged", "deleted");
    assertThat(page.buckets())
        .extracting(DirtyBucket::bucket, DirtyBucket::deleted)
        .containsExactly(tuple("again", true), tuple("old", false));
    assertThat(page.identities()).isFalse();
    assertThat(page.next()).isEqualTo(changes(null).next());
    assertThat(changes(start, "again").keys()).isEmpty();
    assertThat(changes(start, "named").buckets()).isEmpty();

    log(1, ChangeKind.ROW_CHANGED, new RowChanged("access.credential", "{}", null));
    assertThat(changes(page.next()).identities()).isTrue();
  }

  private static Instant timeOf(String key) {
    return histories("renamed", "", key).histories().getFirst().versions().getLast().modified();
  }

  private static void copy(String from, String to) {
    var source = catalog.call(CatalogContract.FIND_OBJECT, new FindObject("renamed", from, null));
    var copy = new ClientCopy(catalog.nextId(session), source.info(), WritePrecondition.NONE, from);
    var version = new SharedVersion(to, source.versionId(), null, copy);
    catalog.call(
        CatalogRetainedContract.SHARE_VERSIONS,
        new ShareVersions("renamed", List.of(version), false));
  }

  private static void purgeTombstones() {
    var lease = new CatalogLeaseContract.AcquireLease(CatalogLeaseContract.GC_LEASE, "test");
    long epoch = catalog.call(CatalogLeaseContract.ACQUIRE_LEASE, lease).epoch();
    catalog.call(CatalogGcContract.RETIRE_SEGMENTS, new RetireSegments(epoch, 9, false));
  }

  private static @Nullable String findNewName(String key, Instant time) {
    var request = new ReadSiteHistories("renamed", List.of(key), "", null, List.of(time));
    return catalog.call(READ_SITE_HISTORIES, request).histories().getFirst().newName();
  }

  @Test
  void formerVersionLeadsToThePresentNameOfItsDataUntilTheReplicaHasCaughtUp() {
    catalog.createBucket("renamed");
    catalog.put(session, "renamed", "a");
    var first = timeOf("a");
    copy("a", "b");
    var second = timeOf("b");
    catalog.put(session, "renamed", "a");
    copy("b", "c");
    delete("renamed", "b");
    catalog.sql("UPDATE version_tombstone SET since = now() - interval '1 day'");
    purgeTombstones();

    assertThat(findNewName("a", first)).isEqualTo("c");
    assertThat(findNewName("b", second)).isEqualTo("c");
    assertThat(findNewName("a", first.plusMillis(1))).isNull();

    catalog.sql("UPDATE site SET replica_complete = now()");
    purgeTombstones();
    assertThat(findNewName("b", second)).isNull();
    delete("renamed", "c");
    assertThat(findNewName("a", first)).isNull();
  }

  @Test
  void pageBeforeTheEndIsCompleteOnlyUpToItsLastChange() {
    var start = changes(null).next();
    logDeletions(1_005, "paged");

    var first = changes(start);
    assertThat(first.behind()).isEqualTo(5);
    assertThat(first.upTo()).isEqualTo(first.keys().getFirst().at());
    var second = changes(first.next());
    assertThat(second.behind()).isZero();
    assertThat(second.upTo()).isAfter(first.upTo());
  }

  @Test
  void cursorIsTooOldOnceTheChangeAfterItIsTrimmed() {
    logDeletions(1, "trimmed");
    var cursor = changes(null).next();
    trim(cursor.seq());
    assertThat(changes(cursor).state()).isEqualTo(CursorState.VALID);
    logDeletions(2, "trimmed");
    assertThat(changes(cursor).keys()).hasSize(1);

    trim(cursor.seq() + 1);
    assertThat(changes(cursor).state()).isEqualTo(CursorState.TOO_OLD);
    assertThat(changes(changes(cursor).next()).state()).isEqualTo(CursorState.VALID);
  }

  @Test
  void rollbackIsDetectedAfterTheLogHasPassedTheCursor() {
    logDeletions(1, "forked");
    var cursor = changes(null).next();
    var ahead = new FeedCursor(cursor.seq() + 1, cursor.proof());
    assertThat(changes(ahead).state()).isEqualTo(CursorState.DIVERGED);

    // The rollback and the new changes come within a moment of the cursor.
    catalog.sql("DELETE FROM issued_cursor WHERE seq >= " + cursor.seq());
    catalog.sql("UPDATE change SET at = now() WHERE seq = " + cursor.seq());
    logDeletions(3, "forked");
    assertThat(changes(cursor).state()).isEqualTo(CursorState.DIVERGED);
    var request = new ReadSiteHistories("forked", List.of("k"), "", cursor);
    assertThat(catalog.expectFailure(READ_SITE_HISTORIES, request).code())
        .isEqualTo(FailureCode.UNAVAILABLE);

    trim(cursor.seq() + 2);
    assertThat(changes(cursor).state()).isEqualTo(CursorState.DIVERGED);
  }

  @Test
  void historiesShowVersionsAsClientsSeeThem() {
    var created = catalog.createBucket("seen").created();
    var first = catalog.put(session, "seen", "k");
    catalog.call(UPDATE_BUCKET, new UpdateBucket("seen", null, null, null, null, null, "Enabled"));
    var second = catalog.put(session, "seen", "k");
    catalog.sql(
        """
        UPDATE version SET headers = '{"x-kintsugi-data-key":"c1.x"}',
               attributes = '{"import:id":"an-imported-version","import:etag":"x"}'
         WHERE version_id = '%s'
        """
            .formatted(second.versionId()));
    tag("seen", "k");
    delete("seen", "k");

    var page = histories("seen", "", "missing", "k");
    assertThat(page.bucketCreated()).isEqualTo(created);
    assertThat(page.more()).isFalse();
    assertThat(page.histories().getFirst()).isEqualTo(new SiteHistory("missing", List.of(), false));
    var time = Instant.parse("2026-01-02T03:04:05.678Z");
    var tags = Map.of("tag:a", "b");
    var versions = page.histories().getLast().versions();
    assertThat(versions)
        .hasSize(3)
        .startsWith(
            new SiteVersion("null", 100, first.info().etag(), time, Map.of(), false, null),
            new SiteVersion(
                "an-imported-version", 100, second.info().etag(), time, tags, true, null));
    assertThat(versions.getLast().etag()).isNull();
    assertThat(histories("unknown", "")).isEqualTo(new SiteHistories(null, List.of(), false));
  }

  @Test
  void pagesNeverSplitAHistory() {
    catalog.createBucket("long");
    generate("long", "a", 3, 1_000);
    generate("long", "b", 1, 3_000);
    generate("long", "c", 1, 42_000);
    generate("long", "d", 1_001, 1);

    assertThat(histories("long", "").histories())
        .extracting(history -> history.versions().size())
        .containsExactly(1_000, 1_000);
    assertThat(histories("long", "", "a3", "b1").more()).isTrue();
    assertThat(histories("long", "a3").histories().getLast().versions()).hasSize(3_000);
    assertThat(histories("long", "b1").histories())
        .containsExactly(new SiteHistory("c1", List.of(), true));
    var full = histories("long", "c1");
    assertThat(full.more()).isTrue();
    var last = histories("long", full.histories().getLast().key());
    assertThat(last.histories()).hasSize(1);
    assertThat(last.more()).isFalse();
    // The check for lost rows reads the versions of the page a second time.
    assertThat(catalog.rowsRead("version", () -> histories("long", ""))).isLessThan(8_000);
  }
}
