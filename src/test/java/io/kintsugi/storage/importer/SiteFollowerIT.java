package io.kintsugi.storage.importer;

import static io.kintsugi.metadata.catalog.CatalogFixture.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.ListKeys;
import io.kintsugi.contract.importer.ImportContract;
import io.kintsugi.contract.importer.ImportContract.HoldDecision;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
import io.kintsugi.contract.importer.KeptVersionContract;
import io.kintsugi.contract.importer.KeptVersionContract.ListKept;
import io.kintsugi.contract.importer.ReplicationContract.SiteProgress;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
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
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.catalog.CatalogFixture;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.http.HttpServerRequest;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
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

  @AutoClose private final CatalogFixture catalog = new CatalogFixture();
  private final Context context = catalog.vertx.getOrCreateContext();
  private final TreeMap<String, SiteHistory> primary = new TreeMap<>();
  private final List<DirtyKey> log = new ArrayList<>();
  private CursorState nextState = CursorState.VALID;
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
        new SiteFollower.Link("b", "a", source, key, Duration.ofDays(1), false, 0, Set.of()));
  }

  private void serve(HttpServerRequest request) {
    request
        .body()
        .onSuccess(body -> {
          Record response =
              switch (request.path().substring(SiteFeedContract.PATH.length() + 1)) {
                case "changes" ->
                    changes(JsonCodec.decode(body.getBytes(), PollChanges.class).cursor());
                case "histories" ->
                    histories(JsonCodec.decode(body.getBytes(), ReadSiteHistories.class));
                default ->
                    new SiteBucketPage(
                        List.of(
                            new SiteBucket(
                                BUCKET,
                                1,
                                "critical",
                                null,
                                new BucketQuota(null, null),
                                null,
                                Map.of())),
                        List.of(),
                        null);
              };
          request.response().end(JsonCodec.encodeToString(response));
        });
  }

  private FeedPage changes(@Nullable FeedCursor cursor) {
    var state = cursor == null ? CursorState.TOO_OLD : nextState;
    nextState = CursorState.VALID;
    int from = cursor != null && state == CursorState.VALID ? (int) cursor.seq() - 1 : log.size();
    var end = new FeedCursor(log.size() + 1L, "proof");
    return new FeedPage(
        "a",
        SiteRole.DEMOTED,
        new SiteChanges(
            state, log.subList(from, log.size()), List.of(), false, end, Instant.now(), 0));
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
            .map(key -> primary.getOrDefault(key, new SiteHistory(key, List.of(), false)));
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
    catalog.sql("SELECT count(*) FROM claim_site_buckets(true, '{}')");
    catalog.sql("INSERT INTO site (id, role) VALUES ('b', 'replica')");
    onLoop(() -> SiteFollower.reset(term, START, false).map(true));
    change(follower::start);
  }

  @AfterEach
  void stop() {
    onLoop(follower::stop);
  }

  private void lose(String keys, CursorState state) {
    change(() -> {
      nextState = state;
      keys.chars()
          .mapToObj(Character::toString)
          .forEach(key -> {
            primary.remove(key);
            log.add(new DirtyKey(BUCKET, key, Instant.now()));
          });
    });
    Awaitility.await()
        .until(() -> onLoop(() -> Future.succeededFuture(nextState == CursorState.VALID)));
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
  void followsNamedDeletionsButKeepsWhatEitherSiteMayHaveLost() {
    lose("abcdefg", CursorState.VALID);
    assertCaughtUp("hijkl", 0);
    lose("h", CursorState.TOO_OLD);
    assertCaughtUp("ijkl", 0);
    lose("l", CursorState.DIVERGED);
    assertCaughtUp("ijk", 1);

    change(() -> primary.remove("i"));
    catalog.sql("DELETE FROM site_position");
    assertCaughtUp("jk", 2);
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

    lose("abc", CursorState.TOO_OLD);
    awaitStatus(status -> !status.heldBuckets().isEmpty());
    onLoop(() -> follower.decide(new HoldDecision(BUCKET, false, 0)).map(true));
    assertCaughtUp("dhl", 3);
  }

  @Test
  void skippedKeyCountsAsLagAndPreventsTheSwitch() {
    change(() -> {
      primary.put("a", new SiteHistory("a", List.of(), true));
      log.add(new DirtyKey(BUCKET, "a", Instant.now()));
    });
    var written = Instant.now();

    var status = awaitStatus(each -> each.problem() != null && each.backlog() == 1);

    assertThat(status.completeUpTo()).isBefore(written);
    assertThatThrownBy(() -> onLoop(() -> follower.awaitCaughtUp(Duration.ZERO)))
        .hasMessageContaining("photos/a");
    assertKeys("abcdefghijkl");
    lose("a", CursorState.VALID);
    assertCaughtUp("bcdefghijkl", 0);
    assertThat(onLoop(follower::status).completeUpTo()).isAfter(written);
  }
}
