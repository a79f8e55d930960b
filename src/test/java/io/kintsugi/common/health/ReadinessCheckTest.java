package io.kintsugi.common.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.Cluster;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.NodeInfo;
import io.kintsugi.contract.node.MemberContract.VerticleState;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.testing.ExpectedErrors;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests when `/readyz` fails, and with which reason (D5).
@ExpectedErrors("connection refused")
class ReadinessCheckTest {
  private final Vertx vertx = Vertx.vertx();
  private final SimulatedTime env =
      new SimulatedTime(VertxEnvironment.of(vertx, TestVerticles.PROCESS));
  private final ReadinessCheck check = new ReadinessCheck(env);
  private volatile boolean databaseUp = true;
  private volatile boolean stopping;
  private volatile @Nullable String fenceCode;
  private volatile @Nullable String diskProblem;
  private volatile MarkerState ownMarker = MarkerState.OURS;
  private volatile HealthStatus diskHealth = HealthStatus.HEALTHY;

  @BeforeEach
  void startReady() {
    var bus = env.bus();
    bus.handle(
        MemberContract.GET_NODE,
        _ ->
            Future.succeededFuture(
                new NodeInfo(
                    "n1",
                    "1",
                    Instant.EPOCH,
                    true,
                    stopping,
                    List.of(new VerticleState("origin", "", 1, "", true, "deployed", diskProblem)),
                    Map.of(),
                    null,
                    null,
                    List.of())));
    bus.handle(
        CatalogOriginContract.GET_CLUSTER,
        _ ->
            databaseUp
                ? Future.succeededFuture(new Cluster("id", Instant.EPOCH, false, fenceCode))
                : Future.failedFuture("connection refused"));
    bus.handle(OriginContract.LIST_ORIGINS, _ -> Future.succeededFuture(new Origins(disks())));
    bus.handle(
        OriginFileReadContract.LIST_FILE_ORIGINS,
        _ -> Future.succeededFuture(new Origins(List.of())));
    bus.registered().await();
    assertThat(probe()).startsWith("200");
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private List<OriginState> disks() {
    return List.of(
        disk(ownMarker).withHost(env.node(), null), disk(MarkerState.OURS).withHost("peer", null));
  }

  private OriginState disk(MarkerState marker) {
    return new OriginState(
        "a",
        OriginKind.LOCAL,
        "/a",
        "a",
        100,
        diskHealth,
        marker,
        "0",
        true,
        1,
        1,
        1,
        1,
        1,
        0,
        Instant.EPOCH,
        null,
        null,
        List.of(),
        null,
        null,
        null,
        null,
        false);
  }

  private String probe() {
    var readiness = check.check().await();
    return (readiness.isReady() ? "200 " : "503 ") + readiness;
  }

  @Test
  void databaseOutageFailsOnlyOnceItLasts() {
    databaseUp = false;
    env.advance(Duration.ofSeconds(4));
    assertThat(probe()).startsWith("200");
    env.advance(Duration.ofSeconds(1));
    assertThat(probe()).startsWith("503").contains("database does not respond");
    databaseUp = true;
    assertThat(probe()).startsWith("200");
  }

  @Test
  void failsWithoutUsableOrigin() {
    diskHealth = HealthStatus.UNHEALTHY;
    env.advance(Duration.ofSeconds(5));
    assertThat(probe()).startsWith("503").contains("no origin is usable");
  }

  @Test
  void fenceFailsAtOnceAndEndsTheGracePeriod() {
    fenceCode = "behind";
    assertThat(probe()).startsWith("503").contains("fenced (behind)");
    databaseUp = false;
    assertThat(probe()).startsWith("503");
  }

  @Test
  void failsWhileTheNodeLeavesOneOfItsDisksUnused() {
    diskProblem = "/mnt/a is a copy";
    assertThat(probe()).startsWith("503").contains("cannot use").doesNotContain("/mnt/a");
  }

  @Test
  void failsIfOnlyOtherNodesHaveTheirDisks() {
    ownMarker = MarkerState.BLANK;
    env.advance(Duration.ofSeconds(5));
    assertThat(probe()).startsWith("503").contains("none of the node's disks");
  }

  @Test
  void stoppingFailsAtOnce() {
    stopping = true;
    assertThat(probe()).startsWith("503").contains("stopping");
  }
}
