package io.kintsugi.storage.origin;

import static io.kintsugi.core.FailureCode.CONFLICT;
import static io.kintsugi.core.FailureCode.INVALID_REQUEST;
import static io.kintsugi.core.FailureCode.NOT_FOUND;
import static io.kintsugi.core.FailureCode.UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordedOrigin;
import io.kintsugi.contract.origin.DrainAction;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.GetOriginHealth;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.AttachOrigins;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangeOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangePool;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.GetPool;
import io.kintsugi.contract.origin.OriginRegistryContract.ListViews;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginChange;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.origin.OriginRegistryContract.Rebalance;
import io.kintsugi.contract.origin.OriginRegistryContract.RemoveOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.RestoreOrigins;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.SpaceUsage;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.driver.ShardOriginFiles;
import io.kintsugi.storage.origin.config.CredentialCipher;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests adding, changing, draining and removing origins at runtime (B1, B8, C3, C5, C6).
@ExtendWith(VertxExtension.class)
class OriginRegistryTest {
  private static final OriginChange NO_CHANGE =
      new OriginChange(
          null, null, null, null, null, null, null, null, null, null, null, null, null, null);

  @TempDir Path directory;
  private OriginFixture fixture;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
  }

  private OriginDefinition local(String id) {
    return OriginDefinition.of(id, OriginKind.LOCAL, Map.of("path", fixture.root(id).toString()));
  }

  private OriginView create(OriginDefinition definition) throws Exception {
    return fixture.request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(definition, OriginCredentials.NONE, null));
  }

  private OriginView change(String id, OriginChange change) throws Exception {
    return fixture.request(
        OriginRegistryContract.CHANGE_ORIGIN,
        new ChangeOrigin(id, change, OriginFixture.STOPPED_WRITES));
  }

  private List<String> ids() throws Exception {
    return fixture
        .request(OriginContract.LIST_ORIGINS, new OriginContract.ListOrigins())
        .origins()
        .stream()
        .map(OriginState::id)
        .toList();
  }

  private static void assertFails(FailureCode code, ThrowingCallable call, String... fragments) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            KintsugiException.class,
            failure -> {
              assertThat(failure.code()).isEqualTo(code);
              for (var fragment : fragments) {
                assertThat(failure.text()).contains(fragment);
              }
            });
  }

  @Test
  @DisplayName("test_register_and_get")
  void createdOriginIsUsableImmediately() throws Exception {
    fixture.origin("disk-1").start();
    var created = create(local("disk-2"));
    assertThat(created.source()).isEqualTo("runtime");
    assertThat(created.state().marker()).isEqualTo(MarkerState.OURS);
    assertThat(created.state().health()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(fixture.saves).contains("disk-2 new", "disk-2 ready");
    assertThat(ids()).containsExactly("disk-1", "disk-2");
    var placement =
        fixture
            .request(
                OriginContract.PLACE_SHARDS,
                new PlacementRequest(2, List.of(), PlacementStrategy.ROUND_ROBIN, 10, 0))
            .origins();
    assertThat(placement).hasSize(2);
  }

  @Test
  void runtimeDefinitionsSurviveRestartAndOverrideFile() throws Exception {
    var first = fixture.origin("disk-1").start();
    create(local("disk-2"));
    change(
        "disk-1",
        new OriginChange(
            null, 7, "shelf", null, null, null, null, null, 0.5, 9L, 2.0, null, null, null));
    fixture.stop(first);
    fixture.start();
    assertThat(ids()).containsExactly("disk-1", "disk-2");
    assertThat(fixture.state("disk-1").priority()).isEqualTo(7);
    assertThat(fixture.state("disk-1").domain()).isEqualTo("shelf");
    assertThat(fixture.state("disk-2").marker()).isEqualTo(MarkerState.OURS);
  }

  @Test
  void originInDataDirectoryMovesWithIt() throws Exception {
    var data = directory.resolve("data");
    var disk =
        OriginDefinition.of("disk-2", OriginKind.LOCAL, Map.of("path", data + "/origins/disk-2"));
    Files.createDirectories(data.resolve("origins"));
    var first = fixture.with("dataDir", data.toString()).start();
    create(disk);
    fixture.stop(first);
    var moved = directory.resolve("moved");
    Files.move(data, moved);
    fixture.with("dataDir", moved.toString()).start();
    assertThat(fixture.state("disk-2").marker()).isEqualTo(MarkerState.OURS);
  }

  @Test
  void invalidDefinitionsAreRejectedWithoutSideEffects() throws Exception {
    fixture.origin("disk-1").start();
    assertFails(CONFLICT, () -> create(local("disk-1")), "already");
    var samePath = Map.of("path", fixture.root("disk-1").toString());
    assertFails(
        CONFLICT,
        () -> create(OriginDefinition.of("disk-9", OriginKind.LOCAL, samePath)),
        "disk-1");
    var nestedPath = Map.of("path", fixture.root("disk-1").resolve("more").toString());
    assertFails(
        CONFLICT,
        () -> create(OriginDefinition.of("disk-9", OriginKind.LOCAL, nestedPath)),
        "disk-1");
    assertFails(
        INVALID_REQUEST,
        () -> create(OriginDefinition.of("disk-9", OriginKind.LOCAL, Map.of("path", "mnt/disk"))),
        "must be absolute");
    Files.createDirectories(fixture.root("disk-3").resolve("holiday"));
    assertFails(CONFLICT, () -> create(local("disk-3")), "not empty", "role=files");
    assertFails(INVALID_REQUEST, () -> create(local("Disk 4")), "Invalid origin id");
    assertFails(
        INVALID_REQUEST,
        () -> create(OriginDefinition.of("d", OriginKind.LOCAL, Map.of())),
        "path is");

    assertFails(
        INVALID_REQUEST,
        () ->
            create(OriginDefinition.of("d", OriginKind.LOCAL, Map.of("path", "/x", "bucket", "b"))),
        "unknown setting 'bucket' for kind local");
    assertFails(
        INVALID_REQUEST,
        () ->
            create(
                OriginDefinition.of(
                    "d",
                    OriginKind.SFTP,
                    Map.of("host", "h", "user", "u", "path", "/", "password", "p"))),
        "password is a credential",
        "password_file");
    assertThat(ids()).containsExactly("disk-1");
    assertThat(fixture.registry.definitions).isEmpty();
    assertThat(fixture.root("disk-3").toFile().list()).containsExactly("holiday");
  }

  @Test
  @DisplayName("B11: a new origin nested in another fails startup")
  void nestedConfiguredOriginFailsStartup() throws Exception {
    fixture.stop(fixture.origin("disk-1").start());
    fixture.origin("inner", "path", fixture.root("disk-1").resolve("more").toString());
    assertThatThrownBy(fixture::start)
        .hasMessageContainingAll("inner", "disk-1", "separate location");
  }

  @Test
  void writeSettingAppliesImmediately() throws Exception {
    fixture.origin("disk-1").origin("disk-2").start();
    change(
        "disk-1",
        new OriginChange(
            null, null, null, null, null, false, null, null, null, null, null, null, null, null));
    assertThat(fixture.state("disk-1").writable()).isFalse();
    var placement =
        fixture.request(
            OriginContract.PLACE_SHARDS,
            new PlacementRequest(2, List.of(), PlacementStrategy.ROUND_ROBIN, 10, 0));
    assertThat(placement.origins()).hasSize(1);
    assertThat(placement.poolSize()).isEqualTo(2);
    change(
        "disk-1",
        new OriginChange(
            null, null, null, null, null, true, null, null, null, null, null, null, null, null));
    assertThat(fixture.state("disk-1").writable()).isTrue();
    assertFails(NOT_FOUND, () -> change("unknown-id", NO_CHANGE), "unknown-id");
  }

  @Test
  void capacityLimitsPlacement() throws Exception {
    fixture.registry.usages.put("disk-1", new SpaceUsage(700, 200, 3));
    fixture.origin("disk-1").start();
    change(
        "disk-1",
        new OriginChange(
            null, null, null, null, null, null, 0L, 1000L, null, null, null, null, null, null));
    fixture.request(OriginRegistryContract.LIST_VIEWS, new ListViews());
    var state = fixture.state("disk-1");
    assertThat(state.totalBytes()).isEqualTo(1000);
    assertThat(state.freeBytes()).isBetween(0L, 100L);
    var request = new PlacementRequest(1, List.of(), PlacementStrategy.ROUND_ROBIN, 500, 0);
    var placement = fixture.request(OriginContract.PLACE_SHARDS, request);
    assertThat(placement.origins()).isEmpty();
    assertThat(placement.fullDomains()).isEqualTo(1);
  }

  @Test
  void pausedRebalanceResumesForItsOrigin() throws Exception {
    fixture.origin("disk-1").origin("disk-2").start();
    var pause = new Rebalance(null, DrainAction.PAUSE);
    assertFails(
        CONFLICT, () -> fixture.request(OriginRegistryContract.REBALANCE, pause), "No rebalance");
    fixture.request(OriginRegistryContract.REBALANCE, new Rebalance("disk-2", DrainAction.START));

    var paused = fixture.request(OriginRegistryContract.REBALANCE, pause);
    var resumed =
        fixture.request(OriginRegistryContract.REBALANCE, new Rebalance(null, DrainAction.RESUME));

    assertThat(paused.state()).isEqualTo(DrainState.PAUSED);
    assertThat(resumed.state()).isEqualTo(DrainState.RUNNING);
    assertThat(resumed.originId()).isEqualTo("disk-2");
  }

  @Test
  @DisplayName("C6: a draining origin accepts no writes and can be removed once empty")
  void drainedOriginIsRemovedPermanently() throws Exception {
    fixture.origin("disk-1").origin("disk-2").start();
    assertFails(
        CONFLICT,
        () ->
            fixture.request(
                OriginRegistryContract.REMOVE_ORIGIN,
                new RemoveOrigin("disk-2", AcceptedRisks.NONE)),
        "it holds no shards, but can receive some");
    fixture.registry.usages.put("disk-2", new SpaceUsage(300, 0, 3));
    assertFails(
        CONFLICT,
        () ->
            fixture.request(
                OriginRegistryContract.REMOVE_ORIGIN,
                new RemoveOrigin("disk-2", AcceptedRisks.NONE)),
        "in use");
    var drain =
        fixture.request(
            OriginRegistryContract.DRAIN_ORIGIN,
            new DrainOrigin("disk-2", DrainAction.START, OriginFixture.STOPPED_WRITES));
    assertThat(drain.state()).isEqualTo(DrainState.RUNNING);
    assertThat(drain.segmentsLeft()).isEqualTo(3);
    assertThat(fixture.state("disk-2").flags()).contains(OriginState.DRAINING);
    assertThat(fixture.state("disk-2").writable()).isFalse();
    assertThat(
            fixture
                .request(
                    OriginRegistryContract.DRAIN_ORIGIN,
                    new DrainOrigin("disk-2", DrainAction.PAUSE))
                .state())
        .isEqualTo(DrainState.PAUSED);
    assertThat(fixture.state("disk-2").flags()).contains(OriginState.DRAINING);
    assertFails(
        CONFLICT,
        () ->
            fixture.request(
                OriginRegistryContract.REMOVE_ORIGIN,
                new RemoveOrigin("disk-2", AcceptedRisks.NONE)),
        "3 segments");
    fixture.registry.usages.clear();
    fixture.journalRepairFails = true;
    assertFails(
        CONFLICT,
        () ->
            fixture.request(
                OriginRegistryContract.REMOVE_ORIGIN,
                new RemoveOrigin("disk-2", AcceptedRisks.NONE)),
        "the journal is not yet on the remaining origins");
    fixture.journalRepairFails = false;
    var removed =
        fixture.request(
            OriginRegistryContract.REMOVE_ORIGIN, new RemoveOrigin("disk-2", AcceptedRisks.NONE));
    assertThat(removed.segments()).isZero();
    assertThat(ids()).containsExactly("disk-1");
    assertFails(CONFLICT, () -> create(local("disk-2")), "removed");
    assertFails(
        UNAVAILABLE, () -> fixture.write("disk-2", ShardFiles.of(ShardFiles.writeId(1)), 0));
  }

  @Test
  @DisplayName("B1: an origin that is no longer configured can be removed")
  void unconfiguredOriginCanBeRemoved() throws Exception {
    var dead =
        new OriginRow(
            "disk-9",
            OriginKind.LOCAL,
            "/dead",
            OriginLifecycle.READY,
            "9".repeat(16),
            OriginFixture.CREATED,
            null,
            false);
    fixture.rows.put("disk-9", dead);
    fixture.origin("disk-1").start();
    fixture.registry.usages.put("disk-9", new SpaceUsage(300, 0, 3));
    assertFails(
        CONFLICT,
        () ->
            fixture.request(
                OriginRegistryContract.REMOVE_ORIGIN,
                new RemoveOrigin("disk-9", AcceptedRisks.NONE)),
        "3 segments");
    fixture.request(
        OriginRegistryContract.REMOVE_ORIGIN,
        new RemoveOrigin("disk-9", AcceptedRisks.FORCED_REMOVAL));
    assertThat(fixture.rows.get("disk-9").state()).isEqualTo(OriginLifecycle.REMOVED);
    assertFails(
        NOT_FOUND,
        () ->
            fixture.request(
                OriginRegistryContract.REMOVE_ORIGIN,
                new RemoveOrigin("disk-9", AcceptedRisks.FORCED_REMOVAL)),
        "disk-9");
  }

  @Test
  void drainSurvivesRestartAndCanBeCancelled() throws Exception {
    var first = fixture.origin("disk-1").start();
    fixture.request(
        OriginRegistryContract.DRAIN_ORIGIN,
        new DrainOrigin("disk-1", DrainAction.START, OriginFixture.STOPPED_WRITES));
    fixture.stop(first);
    fixture.start();
    assertThat(fixture.state("disk-1").flags()).contains(OriginState.DRAINING);
    fixture.request(
        OriginRegistryContract.DRAIN_ORIGIN, new DrainOrigin("disk-1", DrainAction.CANCEL));
    assertThat(fixture.state("disk-1").flags()).doesNotContain(OriginState.DRAINING);
    assertThat(fixture.state("disk-1").writable()).isTrue();
  }

  @Test
  @DisplayName("B8: unregistering an origin closes its threads and descriptors")
  void removalReleasesThreadsAndDescriptors() throws Exception {
    fixture.origin("disk-1").start();
    create(local("disk-2"));
    var shards = ShardFiles.of(ShardFiles.writeId(1));
    fixture.write("disk-2", shards, 0);
    fixture.writePacked("disk-2", ShardFiles.of(ShardFiles.writeId(2)), 0);
    assertThat(threads("origin-disk-2")).isPositive();
    fixture.request(
        OriginRegistryContract.REMOVE_ORIGIN,
        new RemoveOrigin("disk-2", AcceptedRisks.FORCED_REMOVAL));
    await().untilAsserted(() -> assertThat(threads("origin-disk-2")).isZero());
    await().untilAsserted(() -> assertThat(descriptors("disk-2")).isZero());
    assertFails(NOT_FOUND, () -> fixture.check("disk-2"), "disk-2");
  }

  private static long threads(String name) {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.isAlive() && thread.getName().startsWith(name))
        .count();
  }

  private long descriptors(String id) throws IOException {
    long open = 0;
    try (var all = Files.list(Path.of("/proc/self/fd"))) {
      for (var link : all.toList()) {
        open += isBelow(link, fixture.root(id)) ? 1 : 0;
      }
    }
    return open;
  }

  private static boolean isBelow(Path link, Path root) {
    try {
      return Files.readSymbolicLink(link).startsWith(root);
    } catch (IOException e) {
      return false;
    }
  }

  @Test
  @DisplayName("C3: writes are rejected below min_healthy_backends")
  void writesAreRejectedBelowMinimumHealthyOrigins() throws Exception {
    fixture.origin("disk-1").origin("disk-2").start();
    var pool = fixture.request(OriginRegistryContract.CHANGE_POOL, pool(null, null, 3));
    assertThat(pool.minHealthyBackends()).isEqualTo(3);
    var request = new PlacementRequest(1, List.of(), PlacementStrategy.ROUND_ROBIN, 10, 0);
    assertFails(
        UNAVAILABLE,
        () -> fixture.request(OriginContract.PLACE_SHARDS, request),
        "min_healthy_backends");
    var repair =
        new PlacementRequest(1, List.of(), PlacementStrategy.ROUND_ROBIN, 10, 0, null, true, null);
    assertThat(fixture.request(OriginContract.PLACE_SHARDS, repair).origins()).hasSize(1);
    assertFails(
        INVALID_REQUEST,
        () -> fixture.request(OriginRegistryContract.CHANGE_POOL, pool(null, null, 0)),
        "min_healthy_backends");
  }

  @Test
  @DisplayName("C3: health_check_interval applies immediately and to new origins")
  void probeIntervalAppliesImmediately() throws Exception {
    fixture.origin("disk-1").start();
    var pool =
        fixture.request(
            OriginRegistryContract.CHANGE_POOL,
            new ChangePool(null, null, 100L, null, null, AcceptedRisks.of(Risk.WRITES_STOP)));
    assertThat(pool.healthCheckIntervalMillis()).isEqualTo(100);
    var never =
        new ChangePool(null, null, Long.MAX_VALUE, null, null, AcceptedRisks.of(Risk.WRITES_STOP));
    assertFails(
        INVALID_REQUEST, () -> fixture.request(OriginRegistryContract.CHANGE_POOL, never), "24h");
    create(local("disk-2"));
    awaitProbes("disk-1");
    awaitProbes("disk-2");
  }

  /// At the default interval, four probes would take minutes.
  private void awaitProbes(String id) throws Exception {
    long startNanos = probes(id);
    await()
        .atMost(20, TimeUnit.SECONDS)
        .untilAsserted(() -> assertThat(probes(id)).isGreaterThanOrEqualTo(startNanos + 4));
  }

  private long probes(String id) throws Exception {
    return fixture
        .request(OriginHealthContract.GET_ORIGIN_HEALTH, new GetOriginHealth(id))
        .probes()
        .total();
  }

  private static ChangePool pool(
      @Nullable PlacementStrategy strategy, @Nullable Boolean failover, @Nullable Integer healthy) {
    return new ChangePool(
        strategy, null, null, failover, healthy, AcceptedRisks.of(Risk.WRITES_STOP));
  }

  @Test
  @DisplayName("test_pool_stats")
  void poolViewListsConfigurationAndOrigins() throws Exception {
    fixture.origin("disk-1", "capacityBytes", 1000, "costPerGb", 0.023, "reserveBytes", 0).start();
    var pool = fixture.request(OriginRegistryContract.GET_POOL, new GetPool());
    assertThat(pool.config().strategy()).isEqualTo(PlacementStrategy.ROUND_ROBIN);
    assertThat(pool.config().replicationFactor()).isEqualTo(1);
    assertThat(pool.config().healthCheckIntervalMillis()).isEqualTo(30_000);
    assertThat(pool.config().autoFailover()).isTrue();
    assertThat(pool.config().minHealthyBackends()).isEqualTo(1);
    assertThat(pool.origins()).hasSize(1);
    assertThat(pool.origins().getFirst().definition().capacityBytes()).isEqualTo(1000);
    assertThat(pool.origins().getFirst().state().health()).isEqualTo(HealthStatus.HEALTHY);
  }

  @Test
  @DisplayName("C2: reads and writes are counted per origin")
  void ioIsCounted() throws Exception {
    fixture.origin("disk-1").start();
    var shards = ShardFiles.of(ShardFiles.writeId(1));
    fixture.write("disk-1", shards, 0);
    fixture.read("disk-1", shards, 0, 0, 100);
    var view =
        fixture.request(OriginRegistryContract.LIST_VIEWS, new ListViews()).origins().getFirst();
    assertThat(view.ioCounters().writes()).isEqualTo(1);
    assertThat(view.ioCounters().bytesWritten()).isEqualTo(shards.file(0).length);
    assertThat(view.ioCounters().reads()).isEqualTo(1);
    assertThat(view.ioCounters().bytesRead()).isEqualTo(100);
    assertThat(view.ioCounters().errors()).isZero();
  }

  @Test
  void explanationGivesReasonPerOrigin() throws Exception {
    fixture.origin("disk-1", "costPerGb", 0.5).origin("disk-2", "costPerGb", 0.1).start();
    fixture.request(
        OriginRegistryContract.DRAIN_ORIGIN,
        new DrainOrigin("disk-1", DrainAction.START, OriginFixture.STOPPED_WRITES));
    var found =
        fixture.request(
            OriginRegistryContract.EXPLAIN_PLACEMENT,
            new PlacementRequest(1, List.of(), PlacementStrategy.COST_AWARE, 10, 0));
    assertThat(found.strategy()).isEqualTo(PlacementStrategy.COST_AWARE);
    assertThat(found.rejectionReason()).isNull();
    assertThat(found.candidates())
        .extracting(v -> v.originId() + " " + v.position() + " " + v.reason() + " " + v.rank())
        .containsExactlyInAnyOrder(
            "disk-1 null draining cost_per_gb 0.5", "disk-2 0 chosen cost_per_gb 0.1");
  }

  @Test
  @DisplayName("B9: credentials are encrypted and never printed")
  void credentialsAreEncryptedAndRedacted() {
    var cipher = new CredentialCipher(io.kintsugi.core.format.KeyRing.of(ShardFiles.KEY));
    var credentials = new OriginCredentials(Map.of("password", "correct horse"));
    assertThat(credentials.toString()).isEqualTo("Secrets[password]");
    assertThat(new CreateOrigin(local("d"), credentials, null).toString())
        .doesNotContain("correct horse");
    var nas = OriginDefinition.of("nas", OriginKind.SMB, Map.of("host", "nas.example"));
    var ciphertext = cipher.encrypt(nas, credentials);
    assertThat(ciphertext).startsWith("w1.").doesNotContain("correct").doesNotContain("horse");
    assertThat(cipher.encrypt(nas, credentials)).isNotEqualTo(ciphertext);
    assertThat(cipher.decrypt(nas, ciphertext)).isEqualTo(credentials);
    assertThat(cipher.decrypt(nas.withId("other"), ciphertext)).isEqualTo(OriginCredentials.NONE);
    var elsewhere = OriginDefinition.of("nas", OriginKind.SMB, Map.of("host", "old.example"));
    assertThat(cipher.decrypt(elsewhere, ciphertext)).isEqualTo(OriginCredentials.NONE);
    var otherCipher =
        new CredentialCipher(io.kintsugi.core.format.KeyRing.of(ShardFiles.OTHER_KEY));
    assertThat(otherCipher.decrypt(nas, ciphertext)).isEqualTo(OriginCredentials.NONE);
  }

  @Test
  void definitionFromMembershipFileGetsNoSecretsOfTheNode() throws Exception {
    fixture.origin("disk-1").start();
    var current = Files.writeString(directory.resolve("current"), "current-secret").toString();
    try (var oldServer = ServerSocketChannel.open()) {
      oldServer
          .bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
          .configureBlocking(false);
      var settings =
          Map.of(
              "endpoint",
              "http://127.0.0.1:" + oldServer.socket().getLocalPort(),
              "bucket",
              "old",
              "access_key_file",
              current,
              "secret_key_file",
              current);
      var outdated =
          new DefinitionRow(OriginDefinition.of("cloud", OriginKind.S3, settings), null, 1);
      fixture.request(OriginRegistryContract.ATTACH_ORIGINS, new AttachOrigins(List.of(outdated)));
      assertThat(oldServer.accept()).as("connection to the old address").isNull();
    }
    assertThat(
            fixture
                .request(OriginContract.LIST_ORIGINS, new OriginContract.ListOrigins())
                .origins())
        .anySatisfy(origin -> assertThat(origin.reason()).contains("not in the membership file"));

    fixture.request(OriginRegistryContract.CHANGE_ORIGIN, new ChangeOrigin("disk-1", NO_CHANGE));
    assertThat(ids()).as("after a reload from the catalog").containsExactly("disk-1");
  }

  private void moveDisk(String from, String to) throws Exception {
    Files.move(fixture.root(from), fixture.root(to));
  }

  private void awaitPath(String id, String directoryName, MarkerState marker) {
    Awaitility.await()
        .untilAsserted(() ->
            assertThat(fixture.state(id))
                .extracting(OriginState::path, OriginState::marker)
                .containsExactly(fixture.root(directoryName).toString(), marker));
  }

  @Test
  void swappedDisksAreRecognizedWhileRunning() throws Exception {
    fixture.origin("a").origin("b").start();
    moveDisk("a", "spare");
    moveDisk("b", "a");
    moveDisk("spare", "b");
    fixture.check("a");
    awaitPath("a", "b", MarkerState.OURS);
    awaitPath("b", "a", MarkerState.OURS);
  }

  private RecordedOrigin recordOf(String id) throws Exception {
    fixture.request(OriginRegistryContract.RESTORE_ORIGINS, new RestoreOrigins());
    return Objects.requireNonNull(fixture.registry.records.get(id));
  }

  @Test
  void movedDiskIsRecordedOnceAtItsNewPath() throws Exception {
    fixture.registry.listsRecords = true;
    var first = fixture.origin("a").start();
    recordOf("a");
    fixture.stop(first);
    moveDisk("a", "b");
    fixture.withoutOrigins().origin("b").start();
    awaitPath("a", "b", MarkerState.OURS);

    var recorded = recordOf("a");

    assertThat(recorded.row().definition().settings())
        .containsEntry("path", fixture.root("b").toString());
    assertThat(recordOf("a")).isSameAs(recorded);
  }

  @Test
  void originOfFailedDiskGetsFreedPathWhenMountsShift() throws Exception {
    fixture.stop(fixture.origin("a").origin("b").origin("c").start());
    moveDisk("a", "failed");
    moveDisk("b", "a");
    moveDisk("c", "b");
    Files.createDirectory(fixture.root("c"));
    fixture.start();
    awaitPath("b", "a", MarkerState.OURS);
    awaitPath("c", "b", MarkerState.OURS);
    awaitPath("a", "c", MarkerState.BLANK);
    assertThat(fixture.root("c")).isEmptyDirectory();
  }

  @Test
  void disksListedUnderOtherIdsKeepTheirOwn() throws Exception {
    var first = fixture.origin("a").origin("b").start();
    create(local("added"));
    fixture.stop(first);
    moveDisk("a", "x");
    moveDisk("b", "a");
    moveDisk("added", "y");

    fixture.withoutOrigins().origin("y").origin("a").origin("x");
    for (int start = 0; start < 2; start++) {
      var deployment = fixture.start();
      assertThat(ids()).containsExactlyInAnyOrder("a", "b", "added");
      awaitPath("a", "x", MarkerState.OURS);
      awaitPath("b", "a", MarkerState.OURS);
      awaitPath("added", "y", MarkerState.OURS);
      fixture.stop(deployment);
    }
  }

  @Test
  void copyOfWorkingDiskIsNotAdopted() throws Exception {
    fixture.stop(fixture.origin("a").origin("b").origin("c").origin("d").start());
    Files.write(
        fixture.root("a").resolve(OriginMarker.FILE_NAME),
        Files.readAllBytes(fixture.root("b").resolve(OriginMarker.FILE_NAME)));
    // The move of this disk shows that the check has run.
    moveDisk("c", "failed");
    moveDisk("d", "c");
    fixture.start();
    awaitPath("d", "c", MarkerState.OURS);
    assertThat(fixture.registry.definitions).containsOnlyKeys("c", "d");
  }

  @Test
  void unwritablePathIsRejectedAndItsIdStaysAvailable() throws Exception {
    fixture.origin("disk-1").start();
    // Not even root can create a directory here.
    var unwritable =
        OriginDefinition.of(
            "disk-2",
            OriginKind.LOCAL,
            Map.of("path", Files.createFile(directory.resolve("file")) + "/disk"));
    assertFails(CONFLICT, () -> create(unwritable), "file/disk", "not writable");
    assertThat(fixture.registry.definitions).isEmpty();
    assertThat(create(local("disk-2")).state().writable()).isTrue();
  }

  @Test
  void originCanBeAddedAfterCrashDuringWriteTest() throws Exception {
    fixture.origin("disk-1").start();
    var root = Files.createDirectories(fixture.root("disk-2"));
    var leftover = Files.createFile(root.resolve(ShardOriginFiles.WRITE_TEST));
    assertThat(create(local("disk-2")).state().writable()).isTrue();
    assertThat(leftover).doesNotExist();
  }
}
