package io.kintsugi.storage.importer.site;

import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.importer.ReplicationContract.JOIN_SITE;
import static io.kintsugi.contract.importer.ReplicationContract.PROMOTE_SITE;
import static io.kintsugi.contract.importer.SiteFeedContract.ACCEPT_HANDOVER;
import static io.kintsugi.contract.importer.SiteFeedContract.ADMIT_PEER;
import static io.kintsugi.contract.importer.SiteFeedContract.READ_SITE_CHANGES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.verticle.ProcessKeyRings;
import io.kintsugi.contract.access.SiteAccessContract;
import io.kintsugi.contract.access.SiteAccessContract.SiteKey;
import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.ClockLag;
import io.kintsugi.contract.catalog.CatalogClockContract.SiteClock;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.importer.ImportContract;
import io.kintsugi.contract.importer.ImportContract.GetImport;
import io.kintsugi.contract.importer.ImportContract.ImportPace;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.ImportState;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
import io.kintsugi.contract.importer.ImportContract.StartImport;
import io.kintsugi.contract.importer.ReplicaRestoreContract.LoanReport;
import io.kintsugi.contract.importer.ReplicaRestoreContract.RestoreOrder;
import io.kintsugi.contract.importer.ReplicaRestoreContract.StartReplicaRestore;
import io.kintsugi.contract.importer.ReplicaRestoreContract.WantedRestore;
import io.kintsugi.contract.importer.ReplicationContract;
import io.kintsugi.contract.importer.ReplicationContract.ControlSite;
import io.kintsugi.contract.importer.ReplicationContract.GetSite;
import io.kintsugi.contract.importer.ReplicationContract.InviteSite;
import io.kintsugi.contract.importer.ReplicationContract.JoinSite;
import io.kintsugi.contract.importer.ReplicationContract.PromoteSite;
import io.kintsugi.contract.importer.ReplicationContract.SiteAction;
import io.kintsugi.contract.importer.ReplicationContract.SiteAddress;
import io.kintsugi.contract.importer.ReplicationContract.SiteOptions;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.importer.ReplicationContract.SiteRow;
import io.kintsugi.contract.importer.ReplicationContract.SiteStatus;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteBucketContract.ExportSiteBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.AdmitPeer;
import io.kintsugi.contract.importer.SiteFeedContract.CursorState;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.FeedPage;
import io.kintsugi.contract.importer.SiteFeedContract.Handover;
import io.kintsugi.contract.importer.SiteFeedContract.PollChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteHistories;
import io.kintsugi.contract.importer.SiteFeedContract.ReplicaDetails;
import io.kintsugi.contract.importer.SiteFeedContract.ReplicaReport;
import io.kintsugi.contract.importer.SiteFeedContract.SiteChanges;
import io.kintsugi.contract.metadata.KeyRingContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SealedKeyRing;
import io.kintsugi.core.format.SecretCipher;
import io.kintsugi.metadata.catalog.CatalogFixture;
import io.kintsugi.metadata.catalog.cluster.ClockLags;
import io.kintsugi.storage.importer.ImportVerticle;
import io.kintsugi.testing.ScriptedS3Source;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.sqlclient.Pool;
import io.vertx.sqlclient.PoolOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the changes of a site's role against a real catalog and a scripted peer.
class SiteCoordinatorIT {
  private static final SiteAddress HERE = new SiteAddress("https://here:9001", null);
  private static final SourceCredentials KEY = new SourceCredentials("KEY", "top-secret", null);
  private static final FeedCursor PEER_CURSOR = new FeedCursor(1, "proof");
  private static final PromoteSite PLANNED = new PromoteSite(HERE, AcceptedRisks.NONE);
  private static final PromoteSite FORCED =
      new PromoteSite(null, AcceptedRisks.of(Risk.INCOMPLETE_COPY));

  @AutoClose private final CatalogFixture catalog = new CatalogFixture();
  private final ClusterKey clusterKey = ClusterKey.parse("ab".repeat(32));
  private final KeyRing keys = KeyRing.of(clusterKey);
  private final SealedKeyRing firstRing = SealedKeyRing.create(clusterKey, new SecureRandom());
  private final List<String> handovers = new CopyOnWriteArrayList<>();
  private volatile SiteRole peerRole = SiteRole.PRIMARY;
  private volatile int handoverStatus = 200;
  private volatile boolean hasKey;
  private volatile @Nullable SiteClock peerClock;
  private volatile @Nullable RestoreOrder order;
  private volatile LoanReport loanReport = LoanReport.NONE;
  private ImportVerticle.Settings settings;
  private SiteAddress peer;
  private String deployment;

  @BeforeEach
  void start(@TempDir Path directory) {
    catalog.bus.handle(
        SiteAccessContract.ISSUE_SITE_KEY,
        _ -> {
          hasKey = true;
          return Future.succeededFuture(new SiteKey("KEY", UUID.randomUUID().toString()));
        });
    catalog.bus.handle(
        SiteAccessContract.REVOKE_SITE_KEY,
        _ -> {
          hasKey = false;
          return Future.succeededFuture(new EmptyResponse());
        });
    var server = catalog.vertx.createHttpServer();
    server.requestHandler(request -> request.body().onSuccess(body -> respond(request, body)));
    peer =
        new SiteAddress(
            "http://127.0.0.1:" + server.listen(0, "127.0.0.1").await().actualPort(), null);
    var keyFile = directory.resolve("key");
    keys.offer(firstRing, false);
    ProcessKeyRings.register(keyFile, keys);
    settings = new ImportVerticle.Settings(keyFile, "", null, null);
    deployment = deploy();
  }

  private void respond(HttpServerRequest request, Buffer body) {
    Record response = new SiteBucketContract.SiteBucketPage(List.of(), List.of(), null);
    if (request.uri().contains("/changes")) {
      var cursor = JsonCodec.decode(body.getBytes(), PollChanges.class).cursor();
      var state = cursor == null ? CursorState.TOO_OLD : CursorState.VALID;
      var changes =
          new SiteChanges(
              state, List.of(), List.of(), false, PEER_CURSOR, Instant.now(), 0, null, peerClock);
      response = new FeedPage("peer", peerRole, changes);
    } else if (request.uri().contains("/restore")) {
      loanReport = JsonCodec.decode(body.getBytes(), LoanReport.class);
      response = new WantedRestore(order, false);
    } else if (request.uri().contains("/handover")) {
      handovers.add(body.toString());
      request.response().setStatusCode(handoverStatus);
      if (handoverStatus == 409) {
        request.response().putHeader(SiteFeedContract.PROBLEM_HEADER, "switch-refused");
      }
    }
    request.response().end(JsonCodec.encodeToString(response));
  }

  private String deploy() {
    return catalog
        .vertx
        .deployVerticle(new ImportVerticle().configure(TestVerticles.PROCESS, settings))
        .await();
  }

  private void restart() {
    catalog.vertx.undeploy(deployment).await();
    deployment = deploy();
  }

  private SiteStatus status() {
    return catalog.call(ReplicationContract.GET_SITE_STATUS, new GetSite());
  }

  private SiteRow control(SiteAction action) {
    return catalog
        .call(ReplicationContract.CONTROL_SITE, new ControlSite(action, null, null))
        .site();
  }

  private String invite(SiteAddress address) {
    return catalog
        .call(ReplicationContract.INVITE_SITE, new InviteSite(address, List.of(), false))
        .invitation();
  }

  private static String invitation(String siteId, SiteAddress address, String... buckets) {
    return new SiteInvitation(siteId, address, "us-east-1", KEY, List.of(buckets), false, null)
        .encode();
  }

  private SiteRow join(String invitation) {
    return catalog
        .call(JOIN_SITE, new JoinSite(invitation, SiteOptions.DEFAULT, false, AcceptedRisks.NONE))
        .site();
  }

  private JoinSite joinWithDays(long days, boolean rejoin, Risk... accepted) {
    var options = new SiteOptions(Duration.ofDays(days).toMillis(), 0, false);
    return new JoinSite(invitation("peer", peer), options, rejoin, AcceptedRisks.of(accepted));
  }

  private long softDeleteDays(String bucket) {
    var sql =
        "SELECT coalesce(soft_delete_seconds, 0) / 86400 FROM bucket WHERE '%s' IN (name, deleted_name)"
            .formatted(bucket);
    return catalog.sql(sql);
  }

  private FeedCursor endOfLog() {
    return catalog.call(READ_SITE_CHANGES, new ReadSiteChanges(null, List.of())).next();
  }

  private List<String> exportedBuckets() {
    var page =
        catalog.call(
            SiteBucketContract.EXPORT_SITE_BUCKETS,
            new ExportSiteBuckets(List.of(), List.of(), ""));
    return page.buckets().stream().map(SiteBucket::name).toList();
  }

  private Handover handoverNow(String invitation) {
    return new Handover("peer", invitation, endOfLog(), PEER_CURSOR);
  }

  /// Takes the steps of a rotation and a retirement, once.
  private synchronized void retireKey() {
    if (!firstRing.equals(keys.sealed())) {
      return;
    }
    var old = List.of(SecretCipher.prefix(keys.current()));
    var both = keys.generations().with(ClusterKey.generate(new SecureRandom())).withNewestActive();
    var rotated = firstRing.next(both, List.of(clusterKey));
    keys.offer(rotated, false);
    var secrets = catalog.call(KeyRingContract.LIST_SECRETS, new KeyRingContract.ListSecrets(old));
    var secret = secrets.texts().getFirst();
    catalog.call(
        KeyRingContract.REPLACE_SECRETS,
        new KeyRingContract.ReplaceSecrets(Map.of(secret, SecretCipher.rewrap(keys, secret))));
    keys.offer(
        rotated.next(both.trustingOnlyActive().withoutUntrusted(), List.of(clusterKey)), false);
    catalog.bus.publish(KeyRingContract.RING_ADOPTED, new KeyRingContract.RingAdopted());
  }

  @Test
  void replicaReportsItsStatusAfterTheKeyOfItsInvitationIsRetired() {
    join(invitation("peer", peer));
    // A join ends with another revocation, after which nothing reads the row again.
    hasKey = true;
    await().atMost(Duration.ofSeconds(30)).until(() -> !hasKey);

    retireKey();

    await().ignoreExceptions().until(() -> status().site().role() == SiteRole.REPLICA);
  }

  @Test
  void passOfAnImportOutlastsTheKeyOfItsCredentials() throws IOException {
    try (var source = new ScriptedS3Source()) {
      source.bucket("first").onList = _ -> retireKey();
      source.bucket("second");
      var request =
          new StartImport(
              new ImportSource(source.url(), "us-east-1", true, null, List.of(), false, false),
              new SourceCredentials(ScriptedS3Source.ACCESS_KEY, ScriptedS3Source.SECRET_KEY, null),
              new ImportPace(0, 0),
              /* dryRun= */ false);
      var id = new GetImport(catalog.call(ImportContract.START_IMPORT, request).id());

      await()
          .untilAsserted(() ->
              assertThat(catalog.call(ImportContract.GET_IMPORT, id))
                  .matches(status -> status.state() == ImportState.IDLE));
      assertThat(keys.sealed()).isNotEqualTo(firstRing);
    }
  }

  @Test
  void primaryServesOneReplicaAndRemembersItsLagAcrossARestart() {
    assertThatThrownBy(() -> invite(new SiteAddress("http://127.0.0.1.example.org", null)))
        .hasMessageContaining("TLS");
    var own = invite(HERE);
    assertThatThrownBy(() -> join(own)).hasMessageContaining("has issued the invitation");
    assertThatThrownBy(() -> join(own.substring(0, 200))).hasMessageContaining("not a valid");
    assertThatThrownBy(() -> join(invitation("peer", peer))).hasMessageContaining("rejoins");
    var report = new ReplicaReport(Instant.parse("2020-01-01T00:00:00Z"), 3, null, null);
    catalog.call(ADMIT_PEER, new AdmitPeer("peer", report, null));
    await().until(() -> catalog.sql("SELECT count(replica_complete) FROM site") == 1);

    restart();

    assertThat(status().progress().completeUpTo()).isEqualTo(report.completeUpTo());
    assertThat(catalog.expectFailure(ADMIT_PEER, new AdmitPeer("other", report, null)))
        .hasMessageContaining("another replica");
    assertThat(control(SiteAction.STOP).role()).isEqualTo(SiteRole.NONE);
    assertThat(hasKey).isFalse();
  }

  @Test
  void refusesNamesAndOptionsThatWouldHaveNoEffect() {
    catalog.createBucket("books");
    var misspelt = new InviteSite(HERE, List.of("books", "fotos"), false);
    assertThat(catalog.expectFailure(ReplicationContract.INVITE_SITE, misspelt))
        .hasMessageContainingAll("fotos", "no such bucket");
    assertThat(hasKey).isFalse();

    join(invitation("peer", peer));
    for (var action : List.of(SiteAction.PAUSE, SiteAction.RESUME)) {
      assertThat(
              catalog.expectFailure(
                  ReplicationContract.CONTROL_SITE, new ControlSite(action, "books", null)))
          .hasMessageContaining("no replica of it")
          .matches(failure -> KintsugiException.from(failure).is(FailureCode.NOT_FOUND));
    }
    assertThat(catalog.expectFailure(PROMOTE_SITE, new PromoteSite(HERE, FORCED.accepted())))
        .hasMessageContaining("no endpoint");
    assertThat(
            Risk.refusedBy(
                catalog.expectFailure(PROMOTE_SITE, new PromoteSite(null, AcceptedRisks.NONE))))
        .isEqualTo(Risk.INCOMPLETE_COPY);
  }

  @Test
  void reportsANamedBucketThatThePrimaryLacksUntilTheInvitationDropsIt() {
    join(invitation("peer", peer, "books", "fotos"));
    await()
        .until(() ->
            String.valueOf(status().progress().problem()).contains("books: The invitation names"));

    assertThat(join(invitation("peer", peer, "fotos")).buckets()).containsExactly("fotos");
    await()
        .until(() ->
            String.valueOf(status().progress().problem()).contains("fotos: The invitation names"));
    assertThatThrownBy(() -> join(invitation("peer", peer, "books")))
        .hasMessageContaining("other buckets");
  }

  @Test
  void primaryCountsTheChangesThatItsReplicaHasNotRead() {
    catalog.createBucket("books");
    catalog.call(ReplicationContract.INVITE_SITE, new InviteSite(HERE, List.of("books"), true));
    assertThat(status().progress().backlog()).isNull();
    var details = new ReplicaDetails(1, false, false, List.of("key/K was removed here"));
    var report = new ReplicaReport(Instant.now(), 1, null, details);
    catalog.call(ADMIT_PEER, new AdmitPeer("peer", report, endOfLog()));

    catalog.createBucket("other");
    var session = catalog.openSession();
    List.of("a", "b").forEach(key -> catalog.put(session, "books", key));
    catalog.put(session, "other", "c");

    long issued = catalog.sql("SELECT count(*) FROM issued_cursor");
    assertThat(status().progress().backlog()).isEqualTo(3);
    assertThat(catalog.sql("SELECT count(*) FROM issued_cursor")).isEqualTo(issued);
    assertThat(status().site().options().identities()).as("the replica has declined").isFalse();
    assertThat(status().progress().issues())
        .map(issue -> issue.message())
        .containsExactly("The replica says: key/K was removed here");
    restart();
    assertThat(status().progress().backlog()).isNull();
  }

  @Test
  void primaryWhoseClockWentBackClaimsNoTimeAfterAMissingWrite() {
    catalog.createBucket("books");
    invite(HERE);
    var cursor = endOfLog();
    var beforeTheStep = new ReplicaReport(Instant.now().plusSeconds(360), 0, null, null);
    catalog.call(ADMIT_PEER, new AdmitPeer("peer", beforeTheStep, cursor));
    catalog.put(catalog.openSession(), "books", "missing");
    var written = Instant.now();
    assertThat(status().progress().completeUpTo()).isNull();

    var reachedAgain = new ReplicaReport(Instant.now(), 0, null, null);
    catalog.call(ADMIT_PEER, new AdmitPeer("peer", reachedAgain, cursor));
    assertThat(status().progress().completeUpTo()).isBefore(written);
  }

  @Test
  void pausedReplicaIsNotReadyForAnOrderFromAClockThatIsBehind() {
    join(invitation("peer", peer));
    await().until(() -> status().progress().completeUpTo() != null);
    control(SiteAction.PAUSE);
    var started = Instant.now().minusSeconds(360);
    var request = new StartReplicaRestore("books", started, false, HERE, AcceptedRisks.NONE);
    order = new RestoreOrder("1", request, null, started, null);

    await().atMost(Duration.ofSeconds(20)).until(() -> loanReport.orderId() != null);

    assertThat(loanReport).asString().contains("It may lack what was written since");
  }

  private Duration lagAfterPromotionFrom(SiteClock clock) {
    peerClock = clock;
    join(invitation("peer", peer));
    await().until(() -> status().progress().completeUpTo() != null);
    catalog.call(PROMOTE_SITE, FORCED);
    control(SiteAction.STOP);
    catalog.call(CatalogClockContract.CORRECT_TIMES, new CatalogClockContract.CorrectTimes(false));
    return catalog
        .call(CatalogClockContract.CHECK_CLOCK, new CatalogClockContract.CheckClock())
        .lag();
  }

  @Test
  void promotionTakesOverThePrimarysDoubtsAboutTheDateButNeverAdvancesTheTrustedTime() {
    catalog.createBucket("own");
    catalog.put(catalog.openSession(), "own", "key");
    var now = Instant.now();
    var year = Duration.ofDays(365);
    var shown = now.minus(year);
    var lag = new ClockLag(now.minusSeconds(60), shown, shown, null);
    assertThat(lagAfterPromotionFrom(new SiteClock(shown, List.of(lag))).toDays())
        .isBetween(364L, 365L);
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM clock_checkpoint WHERE trusted < now() - interval '364 days'"))
        .as("for a rebuild")
        .isOne();
    assertThat(catalog.sql("SELECT count(*) FROM clock_lag WHERE corrected > mark")).isOne();

    var backdating = new ClockLag(shown, shown, now.plus(year), shown);
    assertThat(lagAfterPromotionFrom(new SiteClock(now.plus(year), List.of(backdating))).toDays())
        .isBetween(364L, 365L);
    var pool = Pool.pool(catalog.vertx, catalog.address.connectOptions(), new PoolOptions());
    var lags = CatalogFixture.await(pool.withConnection(ClockLags::load));
    assertThat(lags.latestMomentOf(shown)).isAfter(now);
    assertThat(lags.latestMomentOf(now)).isEqualTo(now);
  }

  @Test
  void pausedReplicaDoesNotKnowItsBacklog() {
    join(invitation("peer", peer));
    await().until(() -> Objects.equals(status().progress().backlog(), 0L));
    control(SiteAction.PAUSE);
    assertThat(status().progress().backlog()).isNull();
  }

  @Test
  void everyReplicaBucketHasThePeriodThatTheSiteReports() {
    List.of("books", "gone", "long").forEach(catalog::createBucket);
    catalog.put(catalog.openSession(), "books", "k");
    // While paused, the follower does not remove the buckets that the scripted primary lacks.
    catalog.sql(
        "INSERT INTO site (id, role, options, paused) VALUES ('b', 'none', '%s', true)"
            .formatted(JsonCodec.encodeToString(SiteOptions.DEFAULT)));
    catalog.call(JOIN_SITE, joinWithDays(1, true));
    catalog.createBucket("own");
    catalog.call(UPDATE_BUCKET, UpdateBucket.ofSoftDelete("long", 90 * 86_400, false));
    catalog.call(SiteBucketContract.DELETE_REPLICA_BUCKET, new DeleteBucket("gone"));
    var key = new DeleteKey("k", "null", WritePrecondition.NONE);
    catalog.call(
        SiteBucketContract.DELETE_REPLICA_OBJECTS, new DeleteObjects("books", List.of(key)));
    var buckets = List.of("books", "gone", "long", "own");

    catalog.call(JOIN_SITE, joinWithDays(30, false));
    assertThat(buckets).map(this::softDeleteDays).containsExactly(30L, 30L, 90L, 0L);

    assertThat(
            catalog.expectFailure(UPDATE_BUCKET, UpdateBucket.ofSoftDelete("long", 86_400, true)))
        .hasMessageContaining("at least 30d");
    assertThat(Risk.refusedBy(catalog.expectFailure(JOIN_SITE, joinWithDays(2, false))))
        .isEqualTo(Risk.PURGE);
    assertThat(buckets).map(this::softDeleteDays).containsExactly(30L, 30L, 90L, 0L);
    catalog.call(JOIN_SITE, joinWithDays(2, false, Risk.PURGE));
    assertThat(buckets).map(this::softDeleteDays).containsExactly(2L, 2L, 90L, 0L);

    // This is what a crash in the middle of shortening leaves.
    catalog.sql("UPDATE bucket SET soft_delete_seconds = 60 WHERE name = 'books'");
    restart();
    await().until(() -> softDeleteDays("books") == 2);
  }

  @Test
  void plannedSwitchLeavesOutTheBucketsOfTheNewPrimary() {
    join(invitation("peer", peer));
    catalog.createBucket("own");
    peerRole = SiteRole.DEMOTED;
    assertThat(catalog.call(PROMOTE_SITE, PLANNED).site().excluded()).containsExactly("own");
    var cursor = endOfLog();
    catalog.createBucket("new");
    var session = catalog.openSession();
    catalog.put(session, "own", "k");

    assertThat(exportedBuckets()).containsExactly("new");
    var changes = catalog.call(READ_SITE_CHANGES, new ReadSiteChanges(cursor, List.of()));
    assertThat(changes.keys()).isEmpty();
    assertThat(changes.buckets()).hasSize(1);
    var histories = new ReadSiteHistories("own", List.of(), "", null);
    assertThat(catalog.call(SiteFeedContract.READ_SITE_HISTORIES, histories).histories()).isEmpty();

    assertThat(SiteInvitation.parse(invite(HERE)).excluded()).containsExactly("own");
    catalog.call(ADMIT_PEER, new AdmitPeer("peer", new ReplicaReport(null, 0, null, null), null));
    control(SiteAction.DEMOTE);
    catalog.put(session, "own", "while-demoted");
    var back =
        new SiteInvitation("peer", peer, "us-east-1", KEY, List.of(), false, List.of("theirs"));
    catalog.call(ACCEPT_HANDOVER, handoverNow(back.encode()));
    catalog.put(session, "own", "as-replica");
    assertThat(status().site().excluded()).containsExactly("theirs");

    await().until(() -> status().progress().completeUpTo() != null);
    var forced = catalog.call(PROMOTE_SITE, FORCED).progress();
    assertThat(forced.completeUpTo()).isNull();
    assertThat(forced.problem()).asString().contains("never replicated: theirs", "complete up to");
  }

  @Test
  void onlyADemotedSiteWhoseWritesAreCopiedAcceptsAHandover() {
    invite(HERE);
    catalog.call(ADMIT_PEER, new AdmitPeer("peer", new ReplicaReport(null, 0, null, null), null));
    var useless = invitation("peer", new SiteAddress("https://127.0.0.1:1", "BEGIN CERTIFICATE"));
    var early = handoverNow(useless);
    assertThat(catalog.expectFailure(ACCEPT_HANDOVER, early)).hasMessageContaining("not demoted");
    catalog.createBucket("late");
    control(SiteAction.DEMOTE);
    assertThat(catalog.expectFailure(ACCEPT_HANDOVER, early)).hasMessageContaining("not copied");
    assertThat(catalog.expectFailure(ACCEPT_HANDOVER, handoverNow(invitation("peer", peer, "one"))))
        .hasMessageContaining("other buckets");

    var handover = handoverNow(useless);
    catalog.call(ACCEPT_HANDOVER, handover);
    restart();
    catalog.call(ACCEPT_HANDOVER, handover);

    assertThat(catalog.sql("SELECT count(*) WHERE is_replica_bucket('late')")).isOne();
    assertThat(hasKey).as("the peer may have to repeat its request").isTrue();
    assertThat(catalog.expectFailure(ACCEPT_HANDOVER, handoverNow(invitation("peer", peer))))
        .hasMessageContaining("not demoted");
    assertThat(catalog.call(PROMOTE_SITE, FORCED).site().role()).isEqualTo(SiteRole.PRIMARY);
    assertThat(hasKey).isFalse();
  }

  @Test
  void replicaBecomesThePrimaryOnlyWhenItsHandoverIsConfirmed() {
    assertThat(join(invitation("peer", peer)).invitation()).isNull();
    assertThatThrownBy(() -> join(invitation("new", peer))).hasMessageContaining("reinstalled");
    control(SiteAction.PAUSE);
    assertThat(catalog.expectFailure(PROMOTE_SITE, PLANNED)).hasMessageContaining("paused");
    control(SiteAction.RESUME);
    assertThat(catalog.expectFailure(PROMOTE_SITE, PLANNED)).hasMessageContaining("demote");

    peerRole = SiteRole.DEMOTED;
    handoverStatus = 409;
    catalog.expectFailure(PROMOTE_SITE, PLANNED);
    assertThat(handovers).isNotEmpty();
    assertThat(status().site().role()).isEqualTo(SiteRole.REPLICA);
    assertThat(hasKey).isFalse();

    handovers.clear();
    handoverStatus = 502;
    catalog.expectFailure(PROMOTE_SITE, PLANNED);
    assertThat(status().site().role()).isEqualTo(SiteRole.PROMOTING);

    handoverStatus = 200;
    restart();
    await().until(() -> status().site().role() == SiteRole.PRIMARY);
    assertThat(handovers).hasSizeGreaterThan(1).containsOnly(handovers.getFirst());
    assertThat(catalog.sql("SELECT count(invitation) FROM site")).isZero();
  }
}
