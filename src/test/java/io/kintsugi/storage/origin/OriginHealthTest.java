package io.kintsugi.storage.origin;

import static io.kintsugi.core.FailureCode.INVALID_REQUEST;
import static io.kintsugi.core.FailureCode.NOT_FOUND;
import static io.kintsugi.core.FailureCode.UNAVAILABLE;
import static io.kintsugi.storage.origin.OriginVerticleTest.assertFails;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.contract.origin.CatalogRegistryContract.HealthOverrideRow;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListPartitions;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.AllOriginsUnhealthy;
import io.kintsugi.contract.origin.OriginHealthContract.BreakerStats;
import io.kintsugi.contract.origin.OriginHealthContract.ForceHealth;
import io.kintsugi.contract.origin.OriginHealthContract.GetOriginHealth;
import io.kintsugi.contract.origin.OriginHealthContract.HealthTransition;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangeOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginChange;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.storage.driver.DriverError;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests health tracking, overrides and circuit breakers of shard origins (B4, B5, B6).
@ExtendWith(VertxExtension.class)
class OriginHealthTest {
  private static final ShardFiles SHARDS = ShardFiles.of(ShardFiles.writeId(1));

  @TempDir Path directory;
  private OriginFixture fixture;
  private final Map<String, FaultyDriver> drivers = new ConcurrentHashMap<>();

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
  }

  private FaultyDriver driver(String id) {
    return Objects.requireNonNull(drivers.get(fixture.root(id).toString()));
  }

  private String start() throws Exception {
    return fixture.start(
        path -> drivers.computeIfAbsent(path.toString(), _ -> new FaultyDriver(path)));
  }

  private OriginHealth health(String id) throws Exception {
    return fixture.request(OriginHealthContract.GET_ORIGIN_HEALTH, new GetOriginHealth(id));
  }

  private OriginHealth force(String id, @Nullable HealthStatus state, @Nullable Instant until)
      throws Exception {
    return fixture.request(
        OriginHealthContract.FORCE_HEALTH,
        new ForceHealth(id, state, until, OriginFixture.STOPPED_WRITES));
  }

  private static BreakerStats breaker(OriginHealth health, String operation) {
    return health.breakers().stream()
        .filter(breaker -> breaker.operation().equals(operation))
        .findFirst()
        .orElseThrow();
  }

  private void sleep(long millis) throws Exception {
    OriginFixture.await(fixture.vertx.timer(millis, TimeUnit.MILLISECONDS));
  }

  @Test
  @DisplayName("test_health_check")
  void healthReportContainsAllStatistics() throws Exception {
    fixture.origin("disk-1");
    start();
    fixture.write("disk-1", SHARDS, 0);
    fixture.read("disk-1", SHARDS, 0, 0, 10);
    fixture.check("disk-1");
    var health = health("disk-1");
    assertThat(health.health()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(health.probes().total()).isEqualTo(2);
    assertThat(health.operations().total()).isEqualTo(2);
    assertThat(health.operations().threads()).isPositive();
    assertThat(health.fall()).isEqualTo(1);
    assertThat(health.transitions())
        .extracting(HealthTransition::from, HealthTransition::to)
        .containsExactly(tuple(HealthStatus.UNKNOWN, HealthStatus.HEALTHY));
    assertThat(health.nextProbe()).isBetween(Instant.now(), Instant.now().plusSeconds(36));
    assertThat(health.breakers()).extracting(BreakerStats::state).containsOnly("closed");
    assertFails(NOT_FOUND, () -> health("disk-9"));
  }

  @Test
  @DisplayName("B4: an override takes precedence over probes until it expires")
  void overrideAppliesUntilExpiry() throws Exception {
    fixture.origin("disk-1");
    start();
    var until = Instant.now().plusSeconds(600);
    assertThat(force("disk-1", HealthStatus.UNHEALTHY, until).health())
        .isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(fixture.check("disk-1").health()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(fixture.state("disk-1").writable()).isFalse();
    assertThat(health("disk-1").measured()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(force("disk-1", null, null).health()).isEqualTo(HealthStatus.HEALTHY);

    driver("disk-1").onRead = new DriverError.Io("x", "Input/output error");
    assertThat(fixture.check("disk-1").health()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(force("disk-1", HealthStatus.HEALTHY, until).forcedUntil()).isEqualTo(until);
    assertThat(fixture.state("disk-1").health()).isEqualTo(HealthStatus.HEALTHY);
    force("disk-1", HealthStatus.HEALTHY, Instant.now().plusSeconds(2));
    await()
        .untilAsserted(
            () -> assertThat(fixture.state("disk-1").health()).isEqualTo(HealthStatus.UNHEALTHY));
    assertFails(
        INVALID_REQUEST,
        () -> force("disk-1", HealthStatus.HEALTHY, Instant.now().minusSeconds(1)));
    assertFails(INVALID_REQUEST, () -> force("disk-1", HealthStatus.HEALTHY, null));
    assertFails(INVALID_REQUEST, () -> force("disk-1", HealthStatus.fromLabel("poorly"), until));
  }

  private void pull(String id) throws Exception {
    Files.move(fixture.root(id), directory.resolve(id + ".pulled"));
  }

  private void assertEveryEventIsUnhealthyWithReason() {
    await().until(() -> !fixture.changes.isEmpty());
    assertThat(fixture.changes)
        .allSatisfy(state -> {
          assertThat(state.health()).isEqualTo(HealthStatus.UNHEALTHY);
          assertThat(state.writable()).isFalse();
          assertThat(state.reason()).isNotBlank().doesNotContain("set by an operator");
        });
  }

  private void startHealthy() throws Exception {
    start();
    await().until(() -> fixture.changes.stream().anyMatch(OriginState::online));
    fixture.changes.clear();
  }

  @ParameterizedTest
  @CsvSource({"1, false", "1, true", "3, false", "3, true"})
  @DisplayName("D7: a pulled disk is announced as unhealthy, whatever the failure threshold")
  void pulledDiskIsNeverAnnouncedAsUp(int fall, boolean mountPointRemains) throws Exception {
    fixture
        .origin("disk-1")
        .with("health", new JsonObject().put("local", new JsonObject().put("fall", fall)));
    startHealthy();
    pull("disk-1");
    if (mountPointRemains) {
      Files.createDirectory(fixture.root("disk-1"));
    }
    assertThat(fixture.checkUntil("disk-1", HealthStatus.UNHEALTHY).owned()).isFalse();
    assertEveryEventIsUnhealthyWithReason();
    assertThat(health("disk-1").transitions())
        .extracting(HealthTransition::to)
        .containsExactly(HealthStatus.HEALTHY, HealthStatus.UNHEALTHY);

    Files.deleteIfExists(fixture.root("disk-1"));
    Files.move(directory.resolve("disk-1.pulled"), fixture.root("disk-1"));
    assertThat(fixture.checkUntil("disk-1", HealthStatus.HEALTHY).owned()).isTrue();
  }

  @Test
  @DisplayName("D7: an override cannot make an origin without its marker healthy")
  void healthyOverrideNeedsTheMarker() throws Exception {
    fixture.origin("disk-1");
    var deployment = start();
    force("disk-1", HealthStatus.HEALTHY, Instant.now().plusSeconds(600));
    fixture.stop(deployment);
    pull("disk-1");
    Files.createDirectory(fixture.root("disk-1"));
    fixture.changes.clear();
    start();
    assertThat(health("disk-1").health()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(fixture.changes).noneMatch(state -> state.health().isUp());

    assertThat(fixture.replace("disk-1").health()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(fixture.changes).allMatch(state -> state.owned() || !state.health().isUp());
  }

  @Test
  @DisplayName("B4: an override survives restarts until it expires")
  void overrideSurvivesRestart() throws Exception {
    fixture.origin("disk-1");
    var first = start();
    var until = Instant.now().plusSeconds(600);
    force("disk-1", HealthStatus.UNHEALTHY, until);
    fixture.stop(first);
    fixture.changes.clear();
    var second = start();
    assertThat(fixture.state("disk-1").health()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(fixture.changes)
        .extracting(OriginState::health)
        .doesNotContain(HealthStatus.HEALTHY);
    assertThat(health("disk-1").forcedUntil()).isEqualTo(until);
    assertThat(health("disk-1").measured()).isEqualTo(HealthStatus.HEALTHY);
    force("disk-1", null, null);
    fixture.stop(second);
    var third = start();
    assertThat(fixture.state("disk-1").health()).isEqualTo(HealthStatus.HEALTHY);
    fixture.stop(third);
    var expired =
        new HealthOverrideRow("disk-1", HealthStatus.UNHEALTHY, Instant.now().minusMillis(1));
    fixture.registry.healthOverrides.put("disk-1", expired);
    start();
    assertThat(fixture.state("disk-1").health()).isEqualTo(HealthStatus.HEALTHY);
  }

  @Test
  @DisplayName("B5: an outage of all origins is published once")
  void totalOutageIsPublishedOnce() throws Exception {
    var events = new CopyOnWriteArrayList<AllOriginsUnhealthy>();
    fixture.subscribe(OriginHealthContract.ALL_ORIGINS_UNHEALTHY, events::add);
    fixture.origin("disk-1", "priority", 200).origin("disk-2");
    start();
    for (var id : List.of("disk-1", "disk-2")) {
      assertThat(events).isEmpty();
      driver(id).onRead = new DriverError.Io("x", "Input/output error");
      fixture.check(id);
    }
    fixture.check("disk-2");
    sleep(50);
    assertThat(events).hasSize(1);
    assertThat(events.getFirst().origins()).containsExactly("disk-2", "disk-1");
    driver("disk-1").onRead = null;
    assertThat(fixture.checkUntil("disk-1", HealthStatus.HEALTHY).health())
        .isEqualTo(HealthStatus.HEALTHY);
    force("disk-1", HealthStatus.UNHEALTHY, Instant.now().plusSeconds(600));
    sleep(50);
    assertThat(events).hasSize(2);
  }

  @Test
  @DisplayName("B4: an origin that waits for a fenced catalog is not unhealthy")
  void fencedCatalogDoesNotMakeOriginUnhealthy() throws Exception {
    var events = new CopyOnWriteArrayList<AllOriginsUnhealthy>();
    fixture.subscribe(OriginHealthContract.ALL_ORIGINS_UNHEALTHY, events::add);
    fixture.catalogFenceReason = "not verified yet";
    fixture.origin("disk-1");
    start();
    assertThat(fixture.check("disk-1").health()).isEqualTo(HealthStatus.UNKNOWN);
    assertThat(fixture.state("disk-1").reason()).contains("waiting");
    assertThat(fixture.saves).isEmpty();
    fixture.catalogFenceReason = null;
    var state = fixture.checkUntil("disk-1", HealthStatus.HEALTHY);
    assertThat(state.health()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(state.reason()).isNull();
    sleep(50);
    assertThat(events).isEmpty();
  }

  @Test
  @DisplayName("B1: a re-enabled origin ignores results from its previous deployment")
  void reenabledOriginIgnoresStaleResults() throws Exception {
    fixture.origin("disk-1");
    start();
    var frozen = new CountDownLatch(1);
    driver("disk-1").hangOnSmall = frozen;
    enable(false);
    sleep(100);
    assertThat(fixture.state("disk-1").reason()).isEqualTo("the origin is disabled");
    assertThat(fixture.state("disk-1").writable()).isFalse();
    drivers.clear();
    enable(true);
    frozen.countDown();
    sleep(100);
    assertThat(fixture.state("disk-1").health()).isEqualTo(HealthStatus.HEALTHY);
  }

  private void enable(boolean enabled) throws Exception {
    var change =
        new OriginChange(
            null, null, null, enabled, null, null, null, null, null, null, null, null, null, null);
    fixture.request(
        OriginRegistryContract.CHANGE_ORIGIN,
        new ChangeOrigin("disk-1", change, OriginFixture.STOPPED_WRITES));
  }

  @Test
  @DisplayName("B6: consecutive failures open the breaker until the origin recovers")
  void breakerOpensAfterFailuresAndClosesOnRecovery() throws Exception {
    fixture.origin("disk-1");
    start();
    fixture.write("disk-1", SHARDS, 0);
    var driver = driver("disk-1");
    driver.onRead = new DriverError.Io("x", "Input/output error");
    for (int i = 0; i < 5; i++) {
      assertFails(UNAVAILABLE, () -> fixture.read("disk-1", SHARDS, 0, 0, 10));
    }
    int opened = driver.opened.get();
    assertThat(breaker(health("disk-1"), "read").state()).isEqualTo("open");
    assertFails(UNAVAILABLE, () -> fixture.read("disk-1", SHARDS, 0, 0, 10));
    assertThat(driver.opened.get()).isEqualTo(opened);
    assertThat(breaker(health("disk-1"), "read").rejected()).isEqualTo(1);
    assertThat(breaker(health("disk-1"), "write").state()).isEqualTo("closed");
    assertThat(breaker(health("disk-1"), "read").openUntil())
        .isAfter(Instant.now().minusSeconds(3));
    driver.onRead = null;
    fixture.checkUntil("disk-1", HealthStatus.HEALTHY);
    for (int i = 0; i < 3; i++) {
      assertThat(fixture.read("disk-1", SHARDS, 0, 0, 10)).hasSize(10);
    }
    assertThat(breaker(health("disk-1"), "read").state()).isEqualTo("closed");
    assertThat(breaker(health("disk-1"), "read").openings()).isEqualTo(1);
  }

  @Test
  @DisplayName("B6: an origin is degraded when half of its calls are slow")
  void slowReadsDegradeOrigin() throws Exception {
    fixture
        .origin("disk-1")
        .with("health", new JsonObject().put("local", new JsonObject().put("slowMillis", 1)));
    start();
    fixture.write("disk-1", SHARDS, 0);
    driver("disk-1").readDelayMillis = 5;
    for (int i = 0; i < 10; i++) {
      fixture.read("disk-1", SHARDS, 0, 0, 10);
    }
    assertThat(breaker(health("disk-1"), "read").state()).isEqualTo("open");
    assertThat(fixture.state("disk-1").health()).isEqualTo(HealthStatus.DEGRADED);
    assertThat(fixture.state("disk-1").reason()).contains("circuit breaker open for read");
    assertThat(health("disk-1").operations().slow()).isGreaterThanOrEqualTo(9);
    assertFails(UNAVAILABLE, () -> fixture.read("disk-1", SHARDS, 0, 0, 10));
    // A last-resort read bypasses the breaker.
    var name = SHARDS.name(0).path();
    var bytes =
        fixture.read(
            "disk-1",
            ticket ->
                new ReadShard(
                    name,
                    fixture.incarnation("disk-1"),
                    0,
                    10,
                    ticket,
                    null,
                    false,
                    true,
                    IoClass.CLIENT));
    assertThat(bytes).hasSize(10);
  }

  @Test
  @DisplayName("B6: a slow origin still accepts writes")
  void slowOriginStillAcceptsWrites() throws Exception {
    fixture
        .origin("disk-1")
        .with("health", new JsonObject().put("local", new JsonObject().put("slowMillis", 1)));
    start();
    driver("disk-1").flushDelayMillis = 5;
    for (int i = 0; i < 12; i++) {
      fixture.write(
          "disk-1", ShardFiles.of(ShardFiles.writeId(i), new ErasureGeometry(2, 1), 1000), 0);
    }
    assertThat(breaker(health("disk-1"), "write").state()).isEqualTo("open");
    assertThat(fixture.state("disk-1").health()).isEqualTo(HealthStatus.DEGRADED);
    assertThat(fixture.state("disk-1").writable()).isTrue();
  }

  @Test
  @DisplayName("B9: a hung origin fails fast and recovers")
  void hungOriginFailsFastAndRecovers() throws Exception {
    fixture.origin("disk-1").with("checkTimeoutMillis", 2_000);
    start();
    fixture.write("disk-1", SHARDS, 0);
    var driver = driver("disk-1");
    var frozen = new CountDownLatch(1);
    driver.hangOnSmall = frozen;
    assertThat(fixture.check("disk-1").health()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(fixture.state("disk-1").flags()).contains(OriginState.HUNG);
    int opened = driver.opened.get();
    assertFails(UNAVAILABLE, () -> fixture.read("disk-1", SHARDS, 0, 0, 10));
    assertFails(UNAVAILABLE, () -> fixture.write("disk-1", SHARDS, 1));
    assertThat(driver.opened.get()).isEqualTo(opened);
    frozen.countDown();
    driver.hangOnSmall = null;
    assertThat(fixture.checkUntil("disk-1", HealthStatus.HEALTHY).flags()).isEmpty();
    assertThat(fixture.read("disk-1", SHARDS, 0, 0, 10)).hasSize(10);
  }

  @Test
  @DisplayName("B9: an origin whose writes hang is avoided although its probes succeed")
  void stalledOriginIsAvoidedUntilItThaws() throws Exception {
    fixture.origin("disk-1").origin("disk-2");
    start();
    var checkStall = OriginContract.CHECK_STALL.at("disk-1");
    var request = new OriginContract.CheckOrigin("disk-1");
    var two = new OriginContract.PlacementRequest(2, List.of(), null, 1000, 0);
    assertThat(fixture.request(checkStall, request).stalled()).isFalse();
    var frozen = new CountDownLatch(1);
    driver("disk-1").hangOnDirectoryFlush = frozen;
    var write =
        fixture.onContext(() -> Future.succeededFuture(fixture.startWrite("disk-1", SHARDS, 0)));
    driver("disk-1").awaitHanging();

    assertThat(fixture.request(checkStall, request).stalled()).isTrue();

    var state = fixture.check("disk-1");
    assertThat(state.health()).isEqualTo(HealthStatus.DEGRADED);
    assertThat(state.flags()).containsExactly(OriginState.STALLED);
    assertThat(OriginRank.acceptsShards(state)).isFalse();
    var placement = fixture.request(OriginContract.PLACE_SHARDS, two);
    assertThat(placement.origins()).extracting(OriginRef::originId).containsExactly("disk-2");
    assertThat(placement.withStalled())
        .extracting(OriginRef::originId)
        .containsExactly("disk-2", "disk-1");

    frozen.countDown();
    OriginFixture.await(write);
    Awaitility.await().until(() -> fixture.state("disk-1").health() == HealthStatus.HEALTHY);
    assertThat(fixture.request(OriginContract.PLACE_SHARDS, two).origins()).hasSize(2);
    assertThat(health("disk-1").ejections()).isZero();
  }

  @Test
  @DisplayName("B6: a listing is retried after an I/O error")
  void failedListingIsRetried() throws Exception {
    fixture.origin("disk-1");
    start();
    fixture.write("disk-1", SHARDS, 0);
    var driver = driver("disk-1");
    int before = driver.lists.get();
    driver.onList.add(new DriverError.Io("x", "Input/output error"));
    assertThat(listPartitions().partitions()).hasSize(1);
    assertThat(driver.lists.get() - before).isEqualTo(2);
  }

  private OriginContract.Partitions listPartitions() throws Exception {
    return fixture.request(
        OriginContract.LIST_PARTITIONS.at("disk-1"),
        new ListPartitions(fixture.incarnation("disk-1")));
  }
}
