package io.kintsugi.storage.importer.site;

import static io.kintsugi.metadata.catalog.CatalogFixture.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.contract.access.SiteAccessContract;
import io.kintsugi.contract.access.SiteAccessContract.IdentitySet;
import io.kintsugi.contract.access.SiteAccessContract.SkippedIdentities;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.StoredBucketDocuments;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.SiteClosure;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.ListKeys;
import io.kintsugi.contract.importer.ImportContract;
import io.kintsugi.contract.importer.ImportContract.HoldDecision;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
import io.kintsugi.contract.importer.KeptVersionContract;
import io.kintsugi.contract.importer.KeptVersionContract.DiscardKept;
import io.kintsugi.contract.importer.KeptVersionContract.KeptVersion;
import io.kintsugi.contract.importer.KeptVersionContract.ListKept;
import io.kintsugi.contract.importer.ReplicationContract.SiteProgress;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.importer.SiteBacklogContract;
import io.kintsugi.contract.importer.SiteBacklogContract.FindGap;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteBucketContract.ExportSiteBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucketPage;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.CursorState;
import io.kintsugi.contract.importer.SiteFeedContract.DirtyKey;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.FeedPage;
import io.kintsugi.contract.importer.SiteFeedContract.PollChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteHistories;
import io.kintsugi.contract.importer.SiteFeedContract.SiteChanges;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistories;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistory;
import io.kintsugi.contract.importer.SiteFeedContract.SiteVersion;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.object.CorsContract;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.ObjectStored;
import io.kintsugi.contract.object.ObjectContract.PutObject;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.gateway.s3.cors.CorsConverter;
import io.kintsugi.metadata.catalog.CatalogFixture;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.source.SourceConnector;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.http.HttpServerRequest;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Runs a follower on a real catalog, against a scripted primary that starts with the same keys.
class SiteFollowerIT {
  private static final String BUCKET = "photos";
  private static final FeedCursor START = new FeedCursor(1, "proof");
  private static final String ETAG = "9dd4e461268c8034f5c8564e155c67a6";

  @AutoClose private final CatalogFixture catalog = new CatalogFixture();
  private final Context context = catalog.vertx.getOrCreateContext();
  private final TreeMap<String, SiteHistory> primary = new TreeMap<>();
  private final List<DirtyKey> log = new ArrayList<>();
  private final List<String> downloads = new CopyOnWriteArrayList<>();
  private CursorState nextState = CursorState.VALID;
  private long identityChanges;
  private volatile boolean suspended;
  private volatile String lastReport = "";
  private volatile @Nullable Instant reportedUpTo;
  private Duration ahead = Duration.ZERO;
  private int pageSize = SiteFeedContract.MAX_KEYS;
  private long identity;
  private Map<BucketDocumentKind, String> documents = Map.of();
  private boolean silent;
  private boolean longPollsLag;
  private final Map<String, String> newNames = new HashMap<>();
  private final Map<String, Runnable> stalled = new ConcurrentHashMap<>();
  private List<DirtyKey> transitioned = List.of();
  private final LeaseTerm term = acquireLease();
  private final SiteFollower follower = connect();

  private <T> T onLoop(Supplier<Future<T>> action) {
    return await(
        Future.<T>future(result -> context.runOnContext(_ -> action.get().onComplete(result))));
  }

  private void change(Runnable action) {
    onLoop(() -> Future.succeededFuture(true).onSuccess(_ -> action.run()));
  }

  private LeaseTerm acquireLease() {
    Promise<LeaseTerm> held = Promise.promise();
    change(() ->
        new SingletonRunner(
                VertxEnvironment.of(catalog.vertx, TestVerticles.PROCESS),
                ImportContract.LEASE,
                begun -> Future.succeededFuture(held.tryComplete(begun)))
            .start());
    return await(held.future());
  }

  private SiteFollower connect() {
    var server =
        onLoop(() ->
            catalog.vertx.createHttpServer().requestHandler(this::serve).listen(0, "127.0.0.1"));
    var source =
        new ImportSource(
            "http://127.0.0.1:" + server.actualPort(), "r", true, null, List.of(), false, false);
    var keys = KeyRing.of(ClusterKey.parse("ab".repeat(32)));
    var key = new SourceCredentials("KEY", "SECRET", null);
    return new SiteFollower(
        term,
        new SourceConnector(context, term.clock(), keys, Duration.ofSeconds(30)),
        new SiteFollower.Link("b", "a", source, key, Duration.ofDays(1), true, 0, Set.of()));
  }

  /// The download of a key that starts with `slow` waits for [#finishDownload].
  private void serve(HttpServerRequest request) {
    if (silent) {
      return;
    }
    if (Objects.requireNonNull(request.path()).startsWith("/" + BUCKET)) {
      downloads.add(request.path());
      Runnable respond = () -> request.response().putHeader("ETag", ETAG).end("x");
      if (Objects.requireNonNull(request.path()).contains("/slow")) {
        stalled.put(request.path(), respond);
      } else {
        respond.run();
      }
      return;
    }
    request
        .body()
        .onSuccess(body -> {
          Record response =
              switch (Objects.requireNonNull(request.path())
                  .substring(SiteFeedContract.PATH.length() + 1)) {
                case "changes" -> {
                  var poll = JsonCodec.decode(body.getBytes(), PollChanges.class);
                  lastReport = String.valueOf(poll.report().details());
                  reportedUpTo = poll.report().completeUpTo();
                  yield changes(poll.cursor(), longPollsLag && poll.waitMillis() > 0);
                }
                case "histories" ->
                    histories(JsonCodec.decode(body.getBytes(), ReadSiteHistories.class));
                case "identities" -> new IdentitySet(List.of());
                default ->
                    new SiteBucketPage(
                        body.toString().contains("\"after\":\"" + BUCKET)
                            ? List.of()
                            : List.of(
                                new SiteBucket(
                                    BUCKET,
                                    identity,
                                    "critical",
                                    null,
                                    new BucketQuota(null, null),
                                    null,
                                    documents,
                                    null)),
                        List.of(),
                        null);
              };
          request.response().end(JsonCodec.encodeToString(response));
        });
  }

  private FeedPage changes(@Nullable FeedCursor cursor, boolean lags) {
    var state = cursor == null ? CursorState.TOO_OLD : nextState;
    nextState = CursorState.VALID;
    int from = cursor != null && state == CursorState.VALID ? (int) cursor.seq() - 1 : log.size();
    var keys = log.subList(from, lags ? from : Math.min(from + pageSize, log.size()));
    var end = new FeedCursor(from + keys.size() + 1L, "proof");
    var moved = transitioned;
    transitioned = List.of();
    long behind = lags ? 0 : log.size() - from - keys.size();
    var now = Instant.now().plus(ahead);
    return new FeedPage(
        "a",
        SiteRole.DEMOTED,
        new SiteChanges(
            state, keys, List.of(), identityChanges > 0, end, now, behind, moved, null));
  }

  /// Lists three keys at a time.
  private SiteHistories histories(ReadSiteHistories request) {
    var keys =
        request.keys().isEmpty()
            ? List.copyOf(primary.tailMap(request.after(), false).keySet())
            : request.keys();
    var page =
        keys.stream()
            .limit(3)
            .map(key ->
                primary
                    .getOrDefault(key, new SiteHistory(key, List.of(), false))
                    .withNewName(request.outgoing() == null ? null : newNames.get(key)));
    return new SiteHistories(Instant.EPOCH, page.toList(), keys.size() > 3);
  }

  @BeforeEach
  void becomeReplica() {
    catalog.createBucket(BUCKET);
    var session = catalog.openSession();
    "abcdefghijkl".chars().forEach(key -> catalog.put(session, BUCKET, Character.toString(key)));
    catalog
        .call(
            SiteFeedContract.READ_SITE_HISTORIES,
            new ReadSiteHistories(BUCKET, List.of(), "", null))
        .histories()
        .forEach(history -> primary.put(history.key(), history));
    var all = new ExportSiteBuckets(List.of(), List.of(), "");
    identity =
        catalog.call(SiteBucketContract.EXPORT_SITE_BUCKETS, all).buckets().getFirst().identity();
    catalog.bus.handle(
        SiteAccessContract.SUSPEND_IDENTITIES,
        _ -> {
          suspended = true;
          return Future.succeededFuture(new EmptyResponse());
        });
    catalog.sql("SELECT count(*) FROM claim_site_buckets(true, '{}')");
    catalog.sql("INSERT INTO site (id, role) VALUES ('b', 'replica')");
    onLoop(() -> SiteFollower.reset(term, START, false).map(true));
    change(() ->
        term.bus()
            .handle(
                SiteAccessContract.APPLY_IDENTITIES,
                _ -> Future.succeededFuture(new SkippedIdentities(List.of(), identityChanges))));
    change(follower::start);
  }

  @AfterEach
  void stop() {
    onLoop(follower::stop);
  }

  private void lose(String keys, CursorState state) {
    change(() -> {
      nextState = state;
      keys.chars().mapToObj(Character::toString).forEach(this::lose);
    });
    Awaitility.await()
        .until(() -> onLoop(() -> Future.succeededFuture(nextState == CursorState.VALID)));
  }

  private void lose(String key) {
    primary.remove(key);
    log.add(new DirtyKey(BUCKET, key, Instant.now()));
  }

  private void rename(String from, String to) {
    change(() -> {
      copy(from, to);
      lose(from);
    });
  }

  /// The copy has another ETag, like one that was made in parts.
  private void copy(String from, String to) {
    write(to, 1);
    newNames.replaceAll((_, name) -> name.equals(from) ? to : name);
    newNames.putIfAbsent(from, to);
  }

  private void write(String key, long sizeBytes) {
    var time = Instant.now().truncatedTo(ChronoUnit.MILLIS).plusMillis(log.size());
    var version = new SiteVersion("null", sizeBytes, ETAG, time, Map.of(), false, null);
    primary.put(key, new SiteHistory(key, List.of(version), false));
    log.add(new DirtyKey(BUCKET, key, Instant.now().plus(ahead)));
  }

  private SiteProgress awaitStatus(Predicate<SiteProgress> condition) {
    return Awaitility.await()
        .atMost(Duration.ofSeconds(20))
        .until(() -> onLoop(follower::status), condition);
  }

  private void assertCaughtUp(String keys, long kept) {
    onLoop(() -> follower.awaitCaughtUp(Duration.ofSeconds(20)));
    assertKeys(keys);
    assertThat(catalog.call(KeptVersionContract.LIST_KEPT, new ListKept(null, 0, 1)).total())
        .isEqualTo(kept);
  }

  private void assertKeys(String keys) {
    var listed = catalog.call(CatalogImportContract.LIST_KEYS, new ListKeys(BUCKET, "", null, 99));
    assertThat(String.join("", listed.keys())).isEqualTo(keys);
  }

  @Test
  void refusesMalformedDocumentsAndEndlessChangesOfIdentities() {
    change(() ->
        term.bus()
            .handle(
                CorsContract.DECODE_CORS, xml -> term.compute(() -> CorsConverter.decode(xml))));
    var buckets = new SiteBuckets(term, Duration.ZERO, false);
    var quota = new BucketQuota(null, null);
    for (var kind : List.of(BucketDocumentKind.CORS, BucketDocumentKind.ENCRYPTION)) {
      var bucket =
          new SiteBucket("bad", 1, "critical", null, quota, null, Map.of(kind, "<x"), null);
      assertThat(onLoop(() -> buckets.apply(bucket, false).map("").otherwise(Throwable::toString)))
          .containsIgnoringCase(kind.storedName())
          .contains("valid");
    }

    change(() -> identityChanges = 20_000);
    awaitStatus(status -> String.valueOf(status.problem()).contains("too often"));
    assertThat(suspended).isTrue();
  }

  private StoredBucketDocuments localDocuments() {
    return catalog.call(
        CatalogAttributeContract.GET_BUCKET_DOCUMENTS, new GetBucketDocuments(BUCKET));
  }

  @Test
  void versionsOfAFormerBucketAreKeptApartFromTheNextOneOfItsName() {
    assertCaughtUp("abcdefghijkl", 0);
    change(() -> {
      identity++;
      primary.clear();
      nextState = CursorState.TOO_OLD;
    });
    awaitStatus(_ -> catalog.sql("SELECT count(*) FROM bucket") == 2);

    assertCaughtUp("", 12);
    assertThat(catalog.call(KeptVersionContract.LIST_KEPT, new ListKept(null, 0, 99)).versions())
        .map(KeptVersion::bucket)
        .allMatch(label -> label.startsWith(BUCKET + "~"));
    assertThat(localDocuments().closure()).isNull();
  }

  @Test
  void fingerprintOfTheSettingsEqualsThatOfTheHistories() {
    onLoop(follower::stop);
    for (var kind : BucketDocumentKind.values()) {
      if (kind != BucketDocumentKind.LIFECYCLE) {
        catalog.sql(
            "INSERT INTO bucket_document (bucket, kind, content) VALUES ('%s', '%s', 'ä')"
                .formatted(BUCKET, kind.storedName()));
      }
    }
    var all = new ExportSiteBuckets(List.of(), List.of(), "");
    var bucket = catalog.call(SiteBucketContract.EXPORT_SITE_BUCKETS, all).buckets().getFirst();
    var read = new ReadSiteHistories(BUCKET, List.of(), "", null);

    assertThat(catalog.call(SiteFeedContract.READ_SITE_HISTORIES, read).fingerprint())
        .isEqualTo(SiteBuckets.fingerprintOf(bucket));
  }

  @Test
  void keyWaitsForSettingsThatTheFeedHasNotReportedAndInvalidOnesCloseTheBucket() {
    assertCaughtUp("abcdefghijkl", 0);
    change(() -> {
      documents = Map.of(BucketDocumentKind.POLICY, "unreadable");
      write("secret", 1);
    });

    awaitStatus(status -> String.valueOf(status.problem()).contains("settings are invalid"));

    assertThat(downloads).isEmpty();
    assertThat(localDocuments().closure()).isEqualTo(SiteClosure.CLOSED);
  }

  @Test
  void followsNamedDeletionsButKeepsWhatEitherSiteMayHaveLost() {
    lose("abcdefg", CursorState.VALID);
    assertCaughtUp("hijkl", 0);
    lose("h", CursorState.TOO_OLD);
    assertCaughtUp("ijkl", 1);
    lose("l", CursorState.DIVERGED);
    assertCaughtUp("ijk", 2);

    change(() -> primary.remove("i"));
    catalog.sql("DELETE FROM site_position");
    assertCaughtUp("jk", 3);
  }

  @Test
  void rejoinKeepsRestrictionsAcrossARebuildAndReportsThemUntilTheyAreDiscarded() {
    assertCaughtUp("abcdefghijkl", 0);
    onLoop(follower::stop);
    catalog.sql("UPDATE version SET attributes = '{\"tag:secret\":\"yes\"}' WHERE key = 'k'");
    catalog.sql(
        "INSERT INTO site_backlog (lane, bucket, key, since, absence, due)"
            + " VALUES ('comparison', 'photos', '', now(), 3, now())");
    // A rebuild loses the position, and with it the backlog.
    catalog.sql("DELETE FROM site_position");
    var next = connect();
    change(next::start);
    onLoop(() -> next.awaitCaughtUp(Duration.ofSeconds(20)));

    assertThat(
            catalog.call(KeptVersionContract.LIST_OVERWRITTEN, new ListKept(null, 0, 9)).changes())
        .map(each -> each.key() + " " + each.former())
        .containsExactly("k {\"secret\":\"yes\"}");
    assertThat(catalog.sql("SELECT count(*) FROM site_bucket WHERE uncompared")).isZero();
    Awaitility.await()
        .atMost(Duration.ofSeconds(20))
        .until(() -> lastReport.contains("The rejoin keeps the former tags or ACL of photos/k"));

    catalog.call(KeptVersionContract.DISCARD_OVERWRITTEN, new DiscardKept(BUCKET, null, 0));
    assertThat(onLoop(next::status).problem()).isNull();
    onLoop(next::stop);
  }

  @Test
  void holdsLargeLossUntilTheOperatorDecides() {
    lose("efgijk", CursorState.TOO_OLD);
    awaitStatus(status -> status.heldBuckets().equals(Map.of(BUCKET, 6L)));
    onLoop(() -> follower.decide(new HoldDecision(BUCKET, true, 2)).map(true));
    awaitStatus(status -> status.heldBuckets().equals(Map.of(BUCKET, 6L)));
    assertKeys("abcdefghijkl");
    onLoop(() -> follower.decide(new HoldDecision(BUCKET, true, 6)).map(true));
    assertCaughtUp("abcdhl", 0);
    assertThat(catalog.sql("SELECT count(*) FROM retained_version WHERE undoable")).isEqualTo(6);

    lose("abc", CursorState.TOO_OLD);
    awaitStatus(status -> !status.heldBuckets().isEmpty());
    onLoop(() -> follower.decide(new HoldDecision(BUCKET, false, 0)).map(true));
    assertCaughtUp("dhl", 3);
  }

  @Test
  void holdProtectsKeysThatTheFeedNamesAndLetsThePeriodicComparisonGoOn() {
    lose("efgijk", CursorState.TOO_OLD);
    // A patrol does nothing until the comparison of all buckets has left the backlog.
    awaitStatus(status -> !status.heldBuckets().isEmpty() && Objects.equals(status.backlog(), 1L));
    assertThat(onLoop(follower::patrol).bucket()).isEqualTo(BUCKET);
    assertThat(onLoop(follower::patrol)).isEqualTo(SiteComparison.Patrol.START);

    lose("e", CursorState.VALID);
    awaitStatus(_ -> catalog.sql("SELECT count(*) FROM retained_version WHERE kept") == 1);
  }

  @Test
  void fullReplicaDeletesOnlyWhatTheOperatorConfirms() {
    catalog.bus.handle(
        ObjectContract.PUT_OBJECT,
        _ -> Future.failedFuture(KintsugiException.of(FailureCode.STORAGE_ERROR, "No room")));
    change(() -> write("x", 1));
    awaitStatus(status -> String.valueOf(status.problem()).contains("--confirm-deletions"));
    lose("a", CursorState.VALID);
    awaitStatus(status -> Objects.equals(status.backlog(), 2L));
    lose("b", CursorState.VALID);
    awaitStatus(status -> Objects.equals(status.backlog(), 3L));
    assertKeys("abcdefghijkl");

    onLoop(() -> follower.decide(new HoldDecision(BUCKET, true, 1)).map(true));
    awaitStatus(status -> Objects.equals(status.backlog(), 2L));
    assertKeys("bcdefghijkl");
    lose("x", CursorState.VALID);
    assertCaughtUp("cdefghijkl", 0);
  }

  private void awaitEntry(String key, String lane) {
    var count =
        "SELECT count(*) FROM site_backlog WHERE key = '%s' AND lane = '%s'".formatted(key, lane);
    awaitStatus(_ -> catalog.sql(count) == 1);
  }

  /// Stands in for the write path, and notes the keys in the order of their commits.
  private List<String> acceptWrites() {
    var committed = new CopyOnWriteArrayList<String>();
    var session = catalog.openSession();
    change(() ->
        term.bus()
            .handle(
                ObjectContract.PUT_OBJECT,
                put ->
                    Future.<Void>future(ended ->
                            term.streams()
                                .accept(put.body(), 1 << 16)
                                .endHandler(ended::complete)
                                .handler(_ -> {}))
                        .compose(_ -> commit(session, put))
                        .onSuccess(_ -> committed.add(put.key()))));
    return committed;
  }

  private Future<ObjectStored> commit(String session, PutObject put) {
    var segment = catalog.segment(session, 0, 0, 1, new ErasureLayout(2, 1));
    var info = new ObjectInfo(1, ETAG, null, Map.of(), Map.of(), Instant.now(), put.attributes());
    var commit =
        new CommitObject(
            session,
            BUCKET,
            put.key(),
            segment.writeId(),
            info,
            List.of(segment),
            put.condition(),
            0,
            null);
    return term.bus()
        .request(CatalogContract.COMMIT_OBJECT, commit)
        .map(result -> new ObjectStored(result.versionId(), result.info(), null, null));
  }

  private void finishDownload(String key) {
    var path = "/" + BUCKET + "/" + key;
    awaitStatus(_ -> stalled.containsKey(path));
    change(Objects.requireNonNull(stalled.remove(path)));
  }

  private void assertNothingIsRemoved() {
    var later = Instant.now().plusMillis(500);
    awaitStatus(status -> Objects.requireNonNull(status.lastContact()).isAfter(later));
    assertThat(catalog.sql("SELECT count(*) FROM version WHERE deleted_seq IS NOT NULL")).isZero();
  }

  @Test
  void renamedKeyStaysUntilItsLastNameIsCopiedHoweverLateThatIs() {
    acceptWrites();
    rename("a", "slow1");
    awaitEntry("a", "deleted");
    assertNothingIsRemoved();

    catalog.sql("UPDATE site_backlog SET since = since - interval '2 hours' WHERE key = 'a'");
    change(() -> longPollsLag = true);
    rename("slow1", "slow2");
    finishDownload("slow1");
    assertNothingIsRemoved();

    change(() -> longPollsLag = false);
    finishDownload("slow2");
    assertCaughtUp("bcdefghijklslow2", 0);
  }

  @Test
  void rotatedKeysAreOverwrittenOnlyOnceTheirNewNamesAreCopied() {
    var committed = acceptWrites();
    change(() -> {
      copy("b", "slow");
      write("b", 1);
      newNames.put("a", "b");
      write("a", 1);
      write("c", 1);
    });
    awaitStatus(_ -> committed.contains("c"));
    finishDownload("slow");

    assertCaughtUp("abcdefghijklslow", 0);
    assertThat(committed).containsExactly("c", "slow", "b", "a");
  }

  @Test
  void comparisonRemovesARenamedKeyOnlyOnceItsNewNameIsCopied() {
    acceptWrites();
    change(() -> {
      copy("a", "slow");
      lose("a");
      nextState = CursorState.DIVERGED;
    });
    awaitEntry("slow", "found");
    assertNothingIsRemoved();

    finishDownload("slow");
    assertCaughtUp("bcdefghijklslow", 1);
  }

  @Test
  void keysThatHaveSwappedTheirContentDoNotWaitForEachOther() {
    var committed = acceptWrites();
    change(() -> {
      write("a", 1);
      write("b", 1);
      newNames.putAll(Map.of("a", "b", "b", "a"));
    });

    assertCaughtUp("abcdefghijkl", 0);
    assertThat(committed).containsExactly("a", "b");
  }

  @Test
  void newNameThatKeepsFailingHoldsUpOnlyTheDeletionOfItsFormerName() {
    var committed = acceptWrites();
    change(() -> {
      copy("a", "x");
      copy("b", "y");
      List.of("x", "y").forEach(key -> primary.put(key, new SiteHistory(key, List.of(), true)));
      lose("a");
      write("b", 1);
      lose("c");
    });

    awaitStatus(status -> committed.contains("b") && Objects.equals(status.backlog(), 3L));
    assertKeys("abdefghijkl");
    assertThat(catalog.call(KeptVersionContract.LIST_KEPT, new ListKept(null, 0, 9)).versions())
        .map(KeptVersion::key)
        .containsExactly("b");
  }

  @Test
  void notesTheClassThatATransitionHasAssigned() {
    assertCaughtUp("abcdefghijkl", 0);
    change(() -> {
      var old = Objects.requireNonNull(primary.get("a")).versions().getFirst();
      var moved =
          new SiteVersion(
              old.id(), old.sizeBytes(), old.etag(), old.modified(), Map.of(), false, "cold");
      primary.put("a", new SiteHistory("a", List.of(moved), false));
      transitioned = List.of(new DirtyKey(BUCKET, "a", Instant.now()));
      lose("l");
    });

    awaitStatus(_ -> catalog.sql("SELECT count(*) FROM retained_version") == 1);
    assertCaughtUp("abcdefghijk", 0);
    assertThat(catalog.sql("SELECT count(*) FROM version WHERE attributes::text ~ 'cold'")).isOne();
  }

  @Test
  void largeObjectOfTheFeedDoesNotWaitForThoseOfAComparison() {
    change(() -> {
      nextState = CursorState.TOO_OLD;
      "abcdefghijklm".chars().forEach(key -> write("slow" + key, BucketContext.LARGE_BYTES));
    });
    awaitStatus(_ -> downloads.size() == 2 * BucketContext.LARGE_TRANSFERS);
    change(() -> write("slow", BucketContext.LARGE_BYTES));
    awaitStatus(_ -> downloads.contains("/photos/slow"));
  }

  @Test
  void legalHoldAndSseCVersionThatThePrimaryNeverHadSurvive() {
    var update = "UPDATE version SET %s = '{\"%s\":\"%s\"}' WHERE key = '%s'";
    catalog.sql(update.formatted("attributes", VersionAttributes.LEGAL_HOLD, "ON", "a"));
    catalog.sql(update.formatted("headers", "x-kintsugi-data-key", "c1.x", "b"));
    lose("b", CursorState.DIVERGED);

    awaitStatus(status -> String.valueOf(status.problem()).contains("a: It has a legal hold"));
    awaitStatus(_ -> catalog.sql("SELECT count(*) FROM retained_version WHERE kept") == 1);
    assertThat(catalog.sql("SELECT count(*) FROM version WHERE attributes::text ~ 'ON'")).isOne();
  }

  @Test
  void claimsNoTimeAfterAHandoverUntilItHasComparedTheBucketsThatItLacks() {
    onLoop(follower::stop);
    onLoop(() -> SiteFollower.reset(term, START, false).map(true));
    catalog.sql("DELETE FROM site_bucket");
    var next = connect();
    assertThat(onLoop(next::status).completeUpTo()).isNull();

    change(next::start);
    var status =
        Awaitility.await().until(() -> onLoop(next::status), each -> each.problem() != null);
    onLoop(next::stop);

    assertThat(status.completeUpTo()).isNull();
  }

  @Test
  void claimsNoTimeAfterAMissingWriteWhateverTheClocksShow() {
    acceptWrites();
    var skew = Duration.ofMinutes(1);
    change(() -> ahead = skew);
    assertCaughtUp("abcdefghijkl", 0);
    var written =
        onLoop(() -> {
          pageSize = 1;
          write("m", 1);
          write("slow", BucketContext.LARGE_BYTES);
          return Future.succeededFuture(Instant.now());
        });
    awaitStatus(status -> !stalled.isEmpty() && Objects.equals(status.backlog(), 1L));
    assertThat(onLoop(follower::status).completeUpTo()).isBefore(written);
    reportedUpTo = null;
    assertThat(Awaitility.await().until(() -> reportedUpTo, Objects::nonNull))
        .as("by the primary's clock")
        .isBetween(written, written.plus(skew));

    // This is what a step back of the replica's clock leaves.
    catalog.sql("UPDATE site_backlog SET since = since + interval '6 minutes'");
    awaitStatus(status -> status.completeUpTo() == null);

    var revisions = "SELECT sum(revision)::bigint FROM site_backlog";
    long before = catalog.sql(revisions);
    change(() -> write("slow", BucketContext.LARGE_BYTES + 1));
    Awaitility.await().until(() -> catalog.sql(revisions) > before);
    assertThat(catalog.sql("SELECT count(*) FROM site_backlog WHERE since = 'epoch'"))
        .as("a later change does not date the missing write")
        .isOne();
  }

  @Test
  void backlogIsUnknownWhileThePrimaryDoesNotRespond() {
    awaitStatus(status -> Objects.equals(status.backlog(), 0L));
    change(() -> silent = true);
    awaitStatus(status -> status.backlog() == null);
  }

  @Test
  void skippedKeyCountsAsLagAndPreventsTheSwitch() {
    catalog.sql(
        """
        INSERT INTO site_gap SELECT name, current_date - n, current_date - n, current_date - n + time '1:00'
          FROM unnest('{photos,purged}'::text[]) name, generate_series(2, 300) n
        """);
    change(() -> {
      primary.put("a", new SiteHistory("a", List.of(), true));
      log.add(new DirtyKey(BUCKET, "a", Instant.now()));
    });
    var written = Instant.now();

    var status = awaitStatus(each -> each.problem() != null && Objects.equals(each.backlog(), 1L));

    assertThat(status.completeUpTo()).isBefore(written);
    assertThatThrownBy(() -> onLoop(() -> follower.awaitCaughtUp(Duration.ZERO)))
        .hasMessageContainingAll("photos/a", "by force", "rejoin");
    assertKeys("abcdefghijkl");
    awaitStatus(_ -> catalog.sql("SELECT count(*) FROM site_backlog WHERE attempts >= 4") == 1);
    lose("a", CursorState.VALID);
    assertCaughtUp("bcdefghijkl", 0);
    assertThat(onLoop(follower::status).completeUpTo()).isAfter(written);
    assertThat(
            catalog
                .call(SiteBacklogContract.FIND_GAP, new FindGap(BUCKET, written, written))
                .until())
        .isAfter(written);
    assertThat(
            catalog
                .call(
                    SiteBacklogContract.FIND_GAP, new FindGap(BUCKET, Instant.now(), Instant.now()))
                .until())
        .isNull();

    assertThat(catalog.sql("SELECT count(*) FROM site_gap")).isEqualTo(100);
    var old = written.minus(Duration.ofDays(298));
    assertThat(catalog.call(SiteBacklogContract.FIND_GAP, new FindGap(BUCKET, old, old)).since())
        .isBefore(old);
  }
}
