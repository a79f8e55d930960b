package io.kintsugi.storage.importer.site;

import static io.kintsugi.metadata.catalog.CatalogFixture.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.S3Key;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblemCode;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteBucketContract.ExportSiteBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucketPage;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.AdmitPeer;
import io.kintsugi.contract.importer.SiteFeedContract.CursorState;
import io.kintsugi.contract.importer.SiteFeedContract.DirtyKey;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.Handover;
import io.kintsugi.contract.importer.SiteFeedContract.PeerGrant;
import io.kintsugi.contract.importer.SiteFeedContract.PollChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteHistories;
import io.kintsugi.contract.importer.SiteFeedContract.ReplicaReport;
import io.kintsugi.contract.importer.SiteFeedContract.SiteChanges;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistories;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistory;
import io.kintsugi.contract.importer.SiteFeedContract.SiteVersion;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.EventsAvailable;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.gateway.s3.RawS3Client;
import io.kintsugi.gateway.s3.S3GatewayFixture;
import io.kintsugi.storage.importer.source.SourceConnector;
import io.kintsugi.testing.MisbehavingS3;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import java.io.IOException;
import java.net.URI;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/// Runs a replica's client against the S3 gateway of a primary whose other features are scripted.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class SiteClientTest {
  private static final String KEY = "SITEKEY";
  private static final String SECRET = "the-secret-of-the-site";
  private static final List<String> SCOPE = List.of("shared");
  private static final Instant TIME = Instant.parse("2020-01-01T00:00:00Z");
  private static final FeedCursor CURSOR = new FeedCursor(5, "proof");
  private static final ReplicaReport REPORT = new ReplicaReport(null, 0, null, null);
  private static final PollChanges POLL = new PollChanges(CURSOR, 0, REPORT);

  private final S3GatewayFixture gateway = new S3GatewayFixture();
  private final RuntimeEnvironment env = VertxEnvironment.of(gateway.vertx, TestVerticles.PROCESS);
  private final Map<Class<?>, Future<Record>> responses = new ConcurrentHashMap<>();
  private final List<Record> requests = new CopyOnWriteArrayList<>();
  private final SiteClient client = connect(KEY, SECRET);

  @BeforeAll
  void scriptPrimary() {
    script(AccessContract.FIND_S3_KEY);
    script(SiteFeedContract.ADMIT_PEER);
    script(SiteFeedContract.ACCEPT_HANDOVER);
    script(SiteFeedContract.READ_SITE_CHANGES);
    script(SiteFeedContract.READ_SITE_HISTORIES);
    script(SiteBucketContract.EXPORT_SITE_BUCKETS);
    await(env.bus().registered());
  }

  @BeforeEach
  void reset() {
    requests.clear();
    respond(new S3Key(new Principal(Principal.SITE_USER, KEY, List.of(), Map.of(), null), SECRET));
    respond(new PeerGrant("primary", SiteRole.PRIMARY, SCOPE, false));
    respond(changes(5, 0));
  }

  @AfterAll
  void stop() {
    gateway.close();
  }

  private <Q extends Record, A extends Record> void script(RpcMethod<Q, A> method) {
    var type = method.responseType();
    env.bus()
        .handle(
            method,
            request -> {
              var response = responses.getOrDefault(type, Future.failedFuture("not scripted"));
              requests.add(request);
              return response.map(type::cast);
            });
  }

  private void respond(Record response) {
    responses.put(response.getClass(), Future.succeededFuture(response));
  }

  private SiteClient connect(String key, String secret) {
    return connect("http://127.0.0.1:" + gateway.port, key, secret);
  }

  private SiteClient connect(String endpoint, String key, String secret) {
    var keys = KeyRing.of(ClusterKey.generate(new SecureRandom()));
    var context = gateway.vertx.getOrCreateContext();
    var source = new ImportSource(endpoint, "us-east-1", true, null, List.of(), false, false);
    var server =
        new SourceConnector(context, env.clock(), keys, Duration.ofSeconds(15))
            .openServer(source, new SourceCredentials(key, secret, null));
    return new SiteClient(env, server, "replica", "primary");
  }

  private static SiteChanges changes(long seq, long behind, DirtyKey... keys) {
    var next = new FeedCursor(seq, "proof");
    return new SiteChanges(CursorState.VALID, List.of(keys), List.of(), false, next, TIME, behind);
  }

  private static SiteVersion version(String id, Map<String, String> attributes) {
    return new SiteVersion(id, 1, "0".repeat(32), TIME, attributes, false, null);
  }

  private static SiteHistories page(String key, SiteVersion... versions) {
    return new SiteHistories(TIME, List.of(new SiteHistory(key, List.of(versions), false)), false);
  }

  private Future<SiteHistories> histories(String bucket, String... keys) {
    return client.histories(new ReadSiteHistories(bucket, List.of(keys), "after", CURSOR));
  }

  private static KintsugiException assertFails(Future<?> call, SiteProblemCode code) {
    var failure = catchThrowableOfType(KintsugiException.class, () -> await(call));
    assertThat(failure).isNotNull();
    assertThat(failure.detail(SiteProblemCode.DETAIL)).as(failure.text()).isEqualTo(code.label());
    return failure;
  }

  @Test
  void pollSkipsOtherChangesAndReturnsAtTheFirstOfItsScope() {
    respond(changes(7, 0));
    var poll = client.changes(new PollChanges(CURSOR, 20_000, REPORT));
    Awaitility.await().until(() -> requests.contains(new ReadSiteChanges(CURSOR, SCOPE)));
    var written = changes(8, 0, new DirtyKey("shared", "k", TIME));
    respond(written);
    env.bus().publish(CatalogNotificationContract.EVENTS_AVAILABLE, new EventsAvailable());

    assertThat(await(poll).changes()).isEqualTo(written);
    assertThat(requests).contains(new ReadSiteChanges(new FeedCursor(7, "proof"), SCOPE));
  }

  @Test
  void passingErrorIsLeftToTheFollowerWhichPollsAgain() {
    try (var proxy = new MisbehavingS3(URI.create("http://127.0.0.1:" + gateway.port))) {
      var distant = connect(proxy.endpoint().toString(), KEY, SECRET);

      assertFails(distant.changes(POLL), SiteProblemCode.UNREACHABLE);
      assertThat(await(distant.changes(POLL)).changes().next()).isEqualTo(CURSOR);
    }
  }

  @Test
  void idlePollReadsTheLogAgainOnlyAtItsDeadline() {
    await(client.changes(new PollChanges(CURSOR, 500, REPORT)));
    assertThat(requests).filteredOn(ReadSiteChanges.class::isInstance).hasSizeBetween(1, 2);
  }

  @Test
  void primaryDoesNotTrustTheTimesAndTextsOfItsReplica() {
    var future = Instant.parse("2190-01-01T00:00:00Z");
    respond(new SiteChanges(CursorState.VALID, List.of(), List.of(), false, CURSOR, future, 0));
    var poll = new PollChanges(CURSOR, 0, new ReplicaReport(future, 1, "one\nline", null));

    await(client.changes(poll));
    assertThat(requests)
        .filteredOn(AdmitPeer.class::isInstance)
        .singleElement()
        .asString()
        .contains("one line")
        .doesNotContain("2190-");
  }

  @Test
  void onlyTheSiteKeyReadsAndOnlyWhatTheInvitationIncludes() {
    var administrator = connect("kintsugi", S3GatewayFixture.SECRET_KEY);
    assertFails(administrator.changes(POLL), SiteProblemCode.REFUSED);
    assertFails(connect(KEY, "a-wrong-secret").changes(POLL), SiteProblemCode.REFUSED);
    assertFails(histories("private"), SiteProblemCode.REFUSED);
    assertFails(client.identities(), SiteProblemCode.REFUSED);
    respond(new SiteBucketPage(List.of(), List.of(), null));
    await(client.buckets(new ExportSiteBuckets(List.of(), List.of(), "")));
    assertThat(requests).contains(new ExportSiteBuckets(SCOPE, List.of(), ""));

    respond(new PeerGrant("primary", SiteRole.PRIMARY, List.of(), false));
    assertFails(histories(".blocks"), SiteProblemCode.REFUSED);
  }

  @Test
  void malformedRequestsAreRejected() throws IOException {
    try (var raw = new RawS3Client(gateway.port).signingAs(KEY, SECRET)) {
      for (var call : List.of("changes", "histories", "buckets", "handover")) {
        for (var body :
            List.of("", "null", "{}", "{\"waitMillis\":0,\"keys\":[],\"scope\":[],\"names\":[]}")) {
          var target = "/" + SiteFeedContract.PATH + call + "?site=replica";
          var headers = Map.of("content-length", Integer.toString(body.length()));
          raw.send(raw.signedHead("POST", target, "UNSIGNED-PAYLOAD", headers) + body);
          assertThat(raw.receive().status()).as("%s %s", call, body).isEqualTo(400);
        }
      }
    }
  }

  @Test
  void wrongPeerAndAnotherReplicaAreRecognized() {
    respond(new PeerGrant("other", SiteRole.PRIMARY, SCOPE, false));
    assertFails(client.changes(POLL), SiteProblemCode.WRONG_PEER);
    respond(new PeerGrant("primary", SiteRole.REPLICA, SCOPE, false));
    assertFails(client.changes(POLL), SiteProblemCode.PEER_NOT_PRIMARY);
  }

  @Test
  void refusedHandoverDiffersFromOneWithAnUnknownOutcome() {
    var handover = new Handover("replica", "invitation", CURSOR, CURSOR);
    var refusal = SiteProblemCode.SWITCH_REFUSED.toException("It is not demoted");
    responses.put(EmptyResponse.class, Future.failedFuture(refusal));
    assertThat(assertFails(client.handover(handover), SiteProblemCode.SWITCH_REFUSED).text())
        .contains(refusal.text());

    var takeover = KintsugiException.conflict("Taken over", FailureReason.LEASE);
    responses.put(EmptyResponse.class, Future.failedFuture(takeover));
    assertThat(assertFails(client.handover(handover), SiteProblemCode.UNREACHABLE).code())
        .isEqualTo(FailureCode.UNAVAILABLE);

    respond(new EmptyResponse());
    await(client.handover(handover));
  }

  @Test
  void forgedChangesAreRejected() {
    var key = new DirtyKey("shared", "k", TIME);
    for (var forged :
        List.of(
            changes(4, 0),
            changes(5, 1),
            changes(6, -1),
            changes(9, 0, key, key),
            changes(9, 0, new DirtyKey(".blocks", "k", TIME)),
            changes(9, 0, new DirtyKey("shared", "\0", TIME)),
            changes(9, 0, new DirtyKey("shared", "k", Instant.MAX)))) {
      respond(forged);
      assertFails(client.changes(POLL), SiteProblemCode.INVALID_RESPONSE);
    }
  }

  @Test
  void forgedHistoriesAreRejected() {
    var valid = version("null", Map.of("tag:a", "b", "acl", "ann=READ", "owner", "ann"));
    respond(page("k", valid));
    assertThat(await(histories("shared", "k"))).isEqualTo(page("k", valid));
    assertFails(histories("shared", "k", "omitted"), SiteProblemCode.INVALID_RESPONSE);

    for (var forged :
        List.of(
            new SiteHistories(TIME, List.of(), true),
            page("after"),
            page("k", valid, valid),
            page("k", version("a&b", Map.of())),
            page("k", version("null", Map.of("import:source", "x"))),
            page("k", version("null", Map.of("acl", "ann"))),
            page("k", version("null", Map.of("lock:retention-mode", "COMPLIANCE"))))) {
      respond(forged);
      assertFails(histories("shared"), SiteProblemCode.INVALID_RESPONSE);
      assertFails(histories("shared", "k"), SiteProblemCode.INVALID_RESPONSE);
    }
  }

  @Test
  void keysThatExceedARequestAreLeftForTheNext() {
    var keys = IntStream.range(0, 1_000).mapToObj(i -> i + "k".repeat(1_000)).toList();
    var half = keys.stream().limit(500).map(key -> new SiteHistory(key, List.of(), false)).toList();
    respond(new SiteHistories(TIME, half, false));
    assertThat(await(histories("shared", keys.toArray(String[]::new))).more()).isTrue();
  }

  @Test
  void decodingStopsAtTheTokenLimit() {
    var json = ("{\"buckets\":[" + "\"\",".repeat(100) + "\"\"]}").getBytes(UTF_8);
    assertThat(JsonCodec.decodeUntrusted(json, ReadSiteChanges.class, 200).buckets()).hasSize(101);
    assertThatIllegalArgumentException()
        .isThrownBy(() -> JsonCodec.decodeUntrusted(json, ReadSiteChanges.class, 50));
  }
}
