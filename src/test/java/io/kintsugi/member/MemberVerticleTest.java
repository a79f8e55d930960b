package io.kintsugi.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kintsugi.contract.MemberContract;
import io.kintsugi.contract.MemberContract.GetLogLevels;
import io.kintsugi.contract.MemberContract.GetNode;
import io.kintsugi.contract.MemberContract.SetLogLevel;
import io.kintsugi.contract.MemberContract.VerticleState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.LoggerFactory;

/// Tests node state and log level requests (F1, F10, F13).
@Timeout(60)
class MemberVerticleTest {
  private final Vertx vertx = Vertx.vertx();
  private final MessageBus bus = VertxEnvironment.of(vertx, new JsonObject()).bus();

  @BeforeEach
  void setUp() {
    var config =
        new JsonObject()
            .put("node", "node-7")
            .put("version", "1.2.3")
            .put("startedAt", "2024-01-15T10:30:00Z");
    vertx.deployVerticle(new MemberVerticle(), new DeploymentOptions().setConfig(config)).await();
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  @Test
  void nodeIsNotReadyBeforeDeployment() {
    var node = bus.request(MemberContract.GET_NODE, new GetNode()).await();
    assertThat(node.node()).isEqualTo("node-7");
    assertThat(node.version()).isEqualTo("1.2.3");
    assertThat(node.startedAt()).isEqualTo(Instant.parse("2024-01-15T10:30:00Z"));
    assertThat(node.ready()).isFalse();
    assertThat(node.verticles()).isEmpty();
  }

  @Test
  void reportsDeployedVerticlesAndPorts() {
    var scan =
        new JsonObject()
            .put("name", "scan")
            .put("type", "io.kintsugi.scan.ScanVerticle")
            .put("instances", 1)
            .put("threading", "EVENT_LOOP")
            .put("required", true)
            .put("state", "deployed");
    var state = new JsonObject().put("ready", true).put("verticles", new JsonArray().add(scan));
    vertx.sharedData().<String, String>getLocalMap("kintsugi.node").put("state", state.encode());
    vertx.sharedData().<String, Integer>getLocalMap("kintsugi.ports").put("s3", 9001);
    var node = bus.request(MemberContract.GET_NODE, new GetNode()).await();
    assertThat(node.ready()).isTrue();
    assertThat(node.ports()).containsExactly(Map.entry("s3", 9001));
    assertThat(node.verticles())
        .containsExactly(
            new VerticleState(
                "scan", "io.kintsugi.scan.ScanVerticle", 1, "EVENT_LOOP", true, "deployed"));
  }

  @Test
  void logLevelChangeAppliesImmediately() {
    var log = LoggerFactory.getLogger("io.kintsugi.delta.Something");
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

  @Test
  void acceptsDeprecatedFeatureName() {
    var response =
        bus.request(MemberContract.SET_LOG_LEVEL, new SetLogLevel("collect", "info")).await();
    assertThat(response.levels()).containsEntry("gc", "info").doesNotContainKey("collect");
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
