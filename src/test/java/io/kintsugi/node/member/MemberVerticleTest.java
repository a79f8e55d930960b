package io.kintsugi.node.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.ClockVerdict;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.DeploymentState;
import io.kintsugi.contract.node.MemberContract.GetLogLevels;
import io.kintsugi.contract.node.MemberContract.GetNode;
import io.kintsugi.contract.node.MemberContract.NodeInfo;
import io.kintsugi.contract.node.MemberContract.ServiceProblem;
import io.kintsugi.contract.node.MemberContract.SetLogLevel;
import io.kintsugi.contract.node.MemberContract.VerticleState;
import io.kintsugi.core.BuildVersion;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.LoggerFactory;

/// Tests node state and log level requests (F1, F10, F13).
@Timeout(60)
class MemberVerticleTest {
  private final Vertx vertx = Vertx.vertx();
  private final Instant created = Instant.now();
  private final MessageBus bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();

  @BeforeEach
  void setUp() {
    var settings = new MemberVerticle.Settings(TestVerticles.TEMP, null, null);
    vertx
        .deployVerticle(new MemberVerticle().configure(TestVerticles.process("node-7"), settings))
        .await();
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  @Test
  void measuresFreeSpaceAndClock(@TempDir Path dataDir) {
    var client = TestBusClient.deploy(vertx);
    bus.handle(
        CatalogClockContract.CHECK_CLOCK,
        _ -> Future.succeededFuture(new ClockVerdict(created, created, true, true)));
    var monitor = new HostConditionMonitor(vertx, client.env(), dataDir, null);
    client.create(() -> {
      monitor.start();
      return monitor;
    });

    await().until(() -> client.create(monitor::latest).freeBytes() != null);
    assertThat(monitor.latest().freeBytes()).isPositive();
    assertThat(monitor.latest().clockSuspect()).isTrue();
    assertThat(monitor.latest().dateUnconfirmed()).isTrue();
  }

  @Test
  void nodeIsNotReadyBeforeDeployment() {
    var node = bus.request(MemberContract.GET_NODE, new GetNode()).await();
    assertThat(node.node()).isEqualTo("node-7");
    assertThat(node.version()).isEqualTo(BuildVersion.TEXT);
    assertThat(node.startedAt()).isBetween(created, Instant.now());
    assertThat(node.ready()).isFalse();
    assertThat(node.verticles()).isEmpty();
  }

  private static VerticleState deployed(String name) {
    return new VerticleState(name, "Verticle", 1, "EVENT_LOOP", false, "deployed", null);
  }

  private NodeInfo getNode() {
    return bus.request(MemberContract.GET_NODE, new GetNode()).await();
  }

  @Test
  void reportsDeployedVerticlesAndPorts() {
    bus.publish(
        MemberContract.DEPLOYMENT_CHANGED,
        new DeploymentState(true, false, List.of(deployed("scan")), Map.of("s3", 9001), null));
    var node = getNode();
    assertThat(node.ready()).isTrue();
    assertThat(node.ports()).containsExactly(Map.entry("s3", 9001));
    assertThat(node.verticles()).containsExactly(deployed("scan"));
  }

  @Test
  void problemOfARunningVerticleIsShownUntilItRecovers() {
    bus.publish(
        MemberContract.DEPLOYMENT_CHANGED,
        new DeploymentState(true, false, List.of(deployed("cache")), Map.of(), null));
    bus.publish(MemberContract.SERVICE_PROBLEM_CHANGED, new ServiceProblem("cache", "read-only"));
    assertThat(getNode().verticles().getFirst().problem()).isEqualTo("read-only");
    bus.publish(MemberContract.SERVICE_PROBLEM_CHANGED, new ServiceProblem("cache", null));
    assertThat(getNode().verticles()).containsExactly(deployed("cache"));
  }

  @ParameterizedTest
  @CsvSource({
    "worker, true, not responding",
    "member, false, the verticle after member is still starting"
  })
  void silentWorkerOrStalledStartBecomesAProblem(String name, boolean ready, String problem) {
    var client = TestBusClient.deploy(vertx);
    var time = new SimulatedTime(client.env());
    var info =
        client.create(() ->
            new LocalNodeInfo(
                time,
                "1",
                Instant.EPOCH,
                new HostConditionMonitor(vertx, time, TestVerticles.TEMP, null)));
    Supplier<List<VerticleState>> verticles =
        () -> client.runOnContext(() -> info.getNode(new GetNode())).verticles();
    bus.publish(
        MemberContract.DEPLOYMENT_CHANGED,
        new DeploymentState(ready, false, List.of(deployed(name)), Map.of(), null));
    await().until(() -> verticles.get().equals(List.of(deployed(name))));

    time.advance(Duration.ofMinutes(2));
    assertThat(verticles.get().getFirst().problem()).isEqualTo(problem);
  }

  @Test
  void logLevelChangeAppliesImmediately() {
    var log = LoggerFactory.getLogger("io.kintsugi.core.delta.Something");
    assertThat(log.isTraceEnabled()).isFalse();
    var levels =
        bus.request(MemberContract.SET_LOG_LEVEL, new SetLogLevel("delta", "TRACE"))
            .await()
            .levels();
    assertThat(levels).containsEntry("delta", "trace").containsKey("root");
    assertThat(log.isTraceEnabled()).isTrue();
    bus.request(MemberContract.SET_LOG_LEVEL, new SetLogLevel("delta", "info")).await();
    assertThat(log.isTraceEnabled()).isFalse();
    assertThat(bus.request(MemberContract.GET_LOG_LEVELS, new GetLogLevels()).await().levels())
        .containsEntry("delta", "info");
  }

  @ParameterizedTest
  @CsvSource({"scan, loud", "io.vertx, debug", "../x, debug", "nope, debug"})
  void rejectsUnknownFeatureOrLevel(String feature, String level) {
    var failure =
        KintsugiException.from(
            catchThrowable(() ->
                bus.request(MemberContract.SET_LOG_LEVEL, new SetLogLevel(feature, level))
                    .await()));
    assertThat(failure.code()).isEqualTo(FailureCode.INVALID_REQUEST);
  }
}
