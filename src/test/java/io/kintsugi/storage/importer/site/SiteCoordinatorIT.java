package io.kintsugi.storage.importer.site;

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
import io.kintsugi.contract.importer.ImportContract;
import io.kintsugi.contract.importer.ImportContract.GetImport;
import io.kintsugi.contract.importer.ImportContract.ImportPace;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.ImportState;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
import io.kintsugi.contract.importer.ImportContract.StartImport;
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
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.AdmitPeer;
import io.kintsugi.contract.importer.SiteFeedContract.CursorState;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.FeedPage;
import io.kintsugi.contract.importer.SiteFeedContract.Handover;
import io.kintsugi.contract.importer.SiteFeedContract.PollChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReplicaReport;
import io.kintsugi.contract.importer.SiteFeedContract.SiteChanges;
import io.kintsugi.contract.metadata.KeyRingContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SealedKeyRing;
import io.kintsugi.core.format.SecretCipher;
import io.kintsugi.metadata.catalog.CatalogFixture;
import io.kintsugi.storage.importer.ImportVerticle;
import io.kintsugi.testing.ScriptedS3Source;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the changes of a site's role against a real catalog and a scripted peer.
class SiteCoordinatorIT {
  private static final SiteAddress HERE = new SiteAddress("https://here:9001", null);
  private static final SourceCredentials KEY = new SourceCredentials("KEY", "top-secret", null);
  private static final FeedCursor PEER_CURSOR = new FeedCursor(1, "proof");
  private static final PromoteSite PLANNED = new PromoteSite(HERE, false);

  @AutoClose private final CatalogFixture catalog = new CatalogFixture();
  private final ClusterKey clusterKey = ClusterKey.parse("ab".repeat(32));
  private final KeyRing keys = KeyRing.of(clusterKey);
  private final SealedKeyRing firstRing = SealedKeyRing.create(clusterKey, new SecureRandom());
  private final List<String> handovers = new CopyOnWriteArrayList<>();
  private volatile SiteRole peerRole = SiteRole.PRIMARY;
  private volatile int handoverStatus = 200;
  private volatile boolean hasKey;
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
          new SiteChanges(state, List.of(), List.of(), false, PEER_CURSOR, Instant.now(), 0);
      response = new FeedPage("peer", peerRole, changes);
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
    return new SiteInvitation(siteId, address, "us-east-1", KEY, List.of(buckets), false).encode();
  }

  private SiteRow join(String invitation) {
    return catalog.call(JOIN_SITE, new JoinSite(invitation, SiteOptions.DEFAULT, false)).site();
  }

  private Handover handoverNow(String invitation) {
    var end = catalog.call(READ_SITE_CHANGES, new ReadSiteChanges(null, List.of())).next();
    return new Handover("peer", invitation, end, PEER_CURSOR);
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
    assertThatThrownBy(() -> join(invitation("peer", peer))).hasMessageContaining("--rejoin");
    var report = new ReplicaReport(Instant.parse("2020-01-01T00:00:00Z"), 3, null);
    catalog.call(ADMIT_PEER, new AdmitPeer("peer", report));
    await().until(() -> catalog.sql("SELECT count(replica_complete) FROM site") == 1);

    restart();

    assertThat(status().progress().completeUpTo()).isEqualTo(report.completeUpTo());
    assertThat(catalog.expectFailure(ADMIT_PEER, new AdmitPeer("other", report)))
        .hasMessageContaining("another replica");
    assertThat(control(SiteAction.STOP).role()).isEqualTo(SiteRole.NONE);
    assertThat(hasKey).isFalse();
  }

  @Test
  void onlyADemotedSiteWhoseWritesAreCopiedAcceptsAHandover() {
    invite(HERE);
    catalog.call(ADMIT_PEER, new AdmitPeer("peer", new ReplicaReport(null, 0, null)));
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
    assertThat(catalog.call(PROMOTE_SITE, new PromoteSite(null, true)).site().role())
        .isEqualTo(SiteRole.PRIMARY);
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
