package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.GetOriginHealth;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangeOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginChange;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that a reload leaves the origins as a restart would (F14).
@ExtendWith(VertxExtension.class)
class OriginReloadTest {
  private static final ShardFiles SHARDS = ShardFiles.of(ShardFiles.writeId(1));

  @TempDir Path directory;
  private OriginFixture fixture;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
  }

  /// Starts a new configuration file.
  private OriginFixture file() {
    return fixture.withoutOrigins();
  }

  private List<OriginState> states() throws Exception {
    return fixture.request(OriginContract.LIST_ORIGINS, new ListOrigins()).origins();
  }

  private List<String> describeStates() throws Exception {
    return states().stream()
        .map(s -> "%s %s %s %s".formatted(s.id(), s.health(), s.priority(), s.incarnation()))
        .sorted()
        .toList();
  }

  private OriginHealth health(String id) throws Exception {
    return fixture.request(OriginHealthContract.GET_ORIGIN_HEALTH, new GetOriginHealth(id));
  }

  @Test
  void addsChangesDisablesAndDeletesLikeRestart() throws Exception {
    var deployment = file().origin("changed").origin("disabled").origin("deleted").start();
    file().origin("changed", "priority", 7).origin("disabled", "enabled", false).origin("added");
    fixture.reload();

    assertThat(fixture.state("changed").priority()).isEqualTo(7);
    assertThat(fixture.state("disabled").flags()).contains(OriginState.DISABLED);
    fixture.write("added", SHARDS, 0);
    assertThat(fixture.originDirectory.owners).containsOnlyKeys("changed", "disabled", "added");
    assertThat(fixture.changes).noneMatch(state -> state.health() == HealthStatus.UNHEALTHY);
    var afterReload = describeStates();
    fixture.stop(deployment);
    fixture.start();
    assertThat(afterReload).isEqualTo(describeStates());
  }

  @Test
  void deletedOriginKeepsItsShardsAndCanReturn() throws Exception {
    file().origin("disk-1").origin("disk-2").start();
    fixture.write("disk-2", SHARDS, 0);
    fixture.catalogEmpty = false;
    var row = fixture.rows.get("disk-2");

    file().origin("disk-1").reload();
    assertThat(states()).extracting(OriginState::id).containsExactly("disk-1");
    assertThat(fixture.changes.stream().filter(state -> state.id().equals("disk-2")))
        .last()
        .matches(state -> !state.health().isUp());
    fixture.origin("disk-2").reload();
    assertThat(fixture.rows.get("disk-2")).isEqualTo(row);
    assertThat(fixture.read("disk-2", SHARDS, 0, 0, 10)).hasSize(10);
  }

  @Test
  void refusedFileChangesNothing() throws Exception {
    file().origin("disk-1").start();
    fixture.catalogEmpty = false;
    var before = describeStates();
    Files.createDirectories(fixture.root("used").resolve("photos"));
    fixture.with("health", new JsonObject().put("local", new JsonObject().put("fall", 4)));

    file().origin("disk-1", "priority", 7).origin("good").origin("used");
    assertThatThrownBy(fixture::reload).hasMessageContaining("the directory is not empty");
    file().origin("good");
    assertThatThrownBy(fixture::reload).hasMessageContaining("not in the configuration: disk-1");
    file().origin("disk-1").origin("nested", "path", fixture.root("disk-1/x").toString());
    assertThatThrownBy(fixture::reload).hasMessageContaining("overlaps");
    file().origin("disk-1", "path", fixture.root("mistyped").toString());
    assertThatThrownBy(fixture::reload).hasMessageContaining("does not exist");

    assertThat(describeStates()).isEqualTo(before);
    assertThat(health("disk-1").fall()).isEqualTo(1);
    assertThat(fixture.rows).containsOnlyKeys("disk-1");
  }

  @Test
  void runtimeDefinitionOverridesTheFile() throws Exception {
    file().origin("disk-1").origin("disk-2").start();
    var change =
        new OriginChange(
            null, null, null, false, null, null, null, null, null, null, null, null, null, null);
    fixture.request(
        OriginRegistryContract.CHANGE_ORIGIN,
        new ChangeOrigin("disk-2", change, OriginFixture.STOPPED_WRITES));
    var before = describeStates();
    file().origin("disk-1").origin("disk-2", "priority", 7).reload();
    assertThat(describeStates()).isEqualTo(before);
    file().origin("disk-1").reload();
    assertThat(describeStates()).isEqualTo(before);
  }

  @Test
  void movedFileOriginIsNotAdoptedWithoutTheOperator() throws Exception {
    Files.createDirectories(fixture.root("nas"));
    var other = Files.createDirectories(fixture.root("other"));
    file().origin("nas", "role", "files").start();
    file().origin("nas", "role", "files", "path", other.toString());
    assertThatThrownBy(fixture::reload).hasMessageContaining("a different directory");
    assertThat(fixture.check("nas").marker()).isEqualTo(MarkerState.OURS);

    var renamed = Files.move(fixture.root("nas"), fixture.root("renamed"));
    file().origin("nas", "role", "files", "path", renamed.toString()).reload();
    assertThat(fixture.check("nas").marker()).isEqualTo(MarkerState.OURS);
  }

  @Test
  void healthSettingsApplyToRunningOrigins() throws Exception {
    var driver = new AtomicReference<FaultyDriver>();
    file().origin("disk-1").start(path -> driver.updateAndGet(_ -> new FaultyDriver(path)));
    fixture
        .with("checkTimeoutMillis", 50)
        .with("pool", new JsonObject().put("healthCheckIntervalMillis", 100))
        .with("health", new JsonObject().put("local", new JsonObject().put("fall", 4)))
        .reload();
    assertThat(health("disk-1").fall()).isEqualTo(4);
    await().until(() -> health("disk-1").probes().total() > 10);

    var frozen = new CountDownLatch(1);
    driver.get().hangOnSmall = frozen;
    try {
      await()
          .atMost(Duration.ofSeconds(20))
          .until(() -> fixture.state("disk-1").flags().contains(OriginState.HUNG));
    } finally {
      frozen.countDown();
    }
  }

  @Test
  void originThatFailedToOpenIsRetried() throws Exception {
    var broken = new AtomicBoolean(true);
    file().origin("disk-1");
    fixture.start(path -> {
      if (path.endsWith("disk-1") && fixture.rows.containsKey("disk-1") && broken.get()) {
        throw new IllegalStateException("cannot open");
      }
      return new LocalDriver(path);
    });
    file().origin("disk-1", "enabled", false).origin("b").origin("c").origin("d").reload();
    file().origin("disk-1").origin("b").origin("c").origin("d").reload();
    assertThat(fixture.state("disk-1").flags()).contains(OriginState.MISCONFIGURED);
    broken.set(false);
    fixture.reload();
    await().until(() -> fixture.state("disk-1").online());
  }

  @Test
  void fileThatWouldStopWritesIsRefused() throws Exception {
    file().origin("disk-1").origin("disk-2").start();
    file().origin("disk-1").origin("disk-2", "writeEnabled", false);
    assertThatThrownBy(fixture::reload).extracting(Risk::refusedBy).isEqualTo(Risk.WRITES_STOP);

    file().origin("disk-1").origin("disk-2");
    fixture.with(
        "pool",
        new JsonObject(
            JsonCodec.encodeToString(
                new PoolConfig(PlacementStrategy.ROUND_ROBIN, 1, 30_000, true, 20))));
    assertThatThrownBy(fixture::reload).hasMessageContaining("requires 20 healthy origins");
    assertThat(fixture.state("disk-2").writable()).isTrue();
  }

  @Test
  void addedOriginCountsOnlyForTheWritesThatItCanTake() throws Exception {
    file().origin("disk-1").start();
    file().origin("disk-1", "writeEnabled", false).origin("disk-2", "writeEnabled", false);
    assertThatThrownBy(fixture::reload).extracting(Risk::refusedBy).isEqualTo(Risk.WRITES_STOP);

    file().origin("disk-2").reload();
    assertThat(fixture.state("disk-2").writable()).isTrue();
  }

  @Test
  void onlyChangedOriginsNeedTheDatabase() throws Exception {
    file().origin("disk-1").start();
    fixture.originDirectory.unavailable = true;
    fixture.with("health", new JsonObject().put("local", new JsonObject().put("fall", 4))).reload();
    assertThat(health("disk-1").fall()).isEqualTo(4);
    assertThatThrownBy(fixture.origin("disk-2")::reload).hasMessageContaining("No database");
    fixture.originDirectory.unavailable = false;
    fixture.reload();
    assertThat(fixture.state("disk-2").online()).isTrue();
  }

  @Test
  void clusterNodeClaimsAndReleasesItsDisks() throws Exception {
    var data = Files.createDirectory(directory.resolve("data"));
    fixture.with("clustered", true).withNode("a").with("dataDir", data.toString());
    file().origin("one").origin("two").start();
    file().origin("one").origin("three").reload();
    assertThat(fixture.originDirectory.owners).containsOnlyKeys("a-one", "a-three");
    assertThat(fixture.state("a-three").online()).isTrue();
    fixture.origin("two").reload();
    assertThat(fixture.state("a-two").online()).isTrue();
  }
}
