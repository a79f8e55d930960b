package io.kintsugi.member;

import io.kintsugi.contract.MemberContract.GetLogLevels;
import io.kintsugi.contract.MemberContract.GetNode;
import io.kintsugi.contract.MemberContract.LogLevels;
import io.kintsugi.contract.MemberContract.NodeInfo;
import io.kintsugi.contract.MemberContract.SetLogLevel;
import io.kintsugi.contract.MemberContract.VerticleState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.LoggingConfigurator;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Handles requests for the local node's state and log levels. The state comes from Vert.x local
/// maps, in which `KintsugiNode` records deployments and each gateway records its port.
final class LocalNodeInfo {
  private static final Logger LOG = LoggerFactory.getLogger(LocalNodeInfo.class);
  private static final String STATE_KEY = "state";

  private final String node;
  private final String version;
  private final Instant startedAt;
  private final Map<String, String> deploymentState;
  private final Map<String, Integer> ports;

  LocalNodeInfo(
      String node,
      String version,
      Instant startedAt,
      Map<String, String> deploymentState,
      Map<String, Integer> ports) {
    this.node = node;
    this.version = version;
    this.startedAt = startedAt;
    this.deploymentState = deploymentState;
    this.ports = ports;
  }

  Future<NodeInfo> getNode(GetNode request) {
    var state = new JsonObject(deploymentState.getOrDefault(STATE_KEY, "{}"));
    var verticles =
        state.getJsonArray("verticles", new JsonArray()).stream()
            .map(JsonObject.class::cast)
            .map(LocalNodeInfo::parseVerticleState)
            .toList();
    return Future.succeededFuture(
        new NodeInfo(
            node,
            version,
            startedAt,
            state.getBoolean("ready", false),
            state.getBoolean("stopping", false),
            verticles,
            ports));
  }

  private static VerticleState parseVerticleState(JsonObject json) {
    return new VerticleState(
        json.getString("name"),
        json.getString("type"),
        json.getInteger("instances"),
        json.getString("threading"),
        json.getBoolean("required"),
        json.getString("state"));
  }

  Future<LogLevels> getLogLevels(GetLogLevels request) {
    return Future.succeededFuture(new LogLevels(LoggingConfigurator.levels()));
  }

  Future<LogLevels> setLogLevel(SetLogLevel request) {
    try {
      LoggingConfigurator.setLevel(request.feature(), request.level());
    } catch (KintsugiException failure) {
      return Future.failedFuture(failure);
    } catch (IllegalArgumentException e) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.INVALID_REQUEST, "Unknown log level: " + request.level()));
    }
    LOG.info("Log level changed feature={} level={}", request.feature(), request.level());
    return getLogLevels(new GetLogLevels());
  }
}
