package io.kintsugi.contract.node;

import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Bus API for the local node's deployment state and log levels. All calls are idempotent.
public final class MemberContract {
  public static final RpcMethod<GetNode, NodeInfo> GET_NODE =
      new RpcMethod<>("member.call.get-node.v1", GetNode.class, NodeInfo.class).local();
  public static final RpcMethod<SetLogLevel, LogLevels> SET_LOG_LEVEL =
      new RpcMethod<>("member.call.set-log-level.v1", SetLogLevel.class, LogLevels.class).local();
  public static final RpcMethod<GetLogLevels, LogLevels> GET_LOG_LEVELS =
      new RpcMethod<>("member.call.get-log-levels.v1", GetLogLevels.class, LogLevels.class).local();

  /// Published when this node starts to drain its requests before it exits.
  public static final Topic<NodeStopping> NODE_STOPPING =
      new Topic<>("member.event.node-stopping.v1", NodeStopping.class).local();

  /// Published by the node's main thread after each deployment and when it starts to stop.
  public static final Topic<DeploymentState> DEPLOYMENT_CHANGED =
      new Topic<>("member.event.deployment-changed.v1", DeploymentState.class).local();

  /// Published by a deployed verticle when it stops working, and again when it recovers.
  public static final Topic<ServiceProblem> SERVICE_PROBLEM_CHANGED =
      new Topic<>("member.event.service-problem-changed.v1", ServiceProblem.class).local();

  /// Published by work that should keep the node from becoming idle.
  public static final Topic<ActivityReported> ACTIVITY_REPORTED =
      new Topic<>("member.event.activity-reported.v1", ActivityReported.class).local();

  /// Published when a single node becomes idle, and when it becomes active again.
  public static final Topic<IdleState> IDLE_CHANGED =
      new Topic<>("member.event.idle-changed.v1", IdleState.class).local();

  public record NodeStopping() {}

  public record ActivityReported() {}

  public record IdleState(boolean idle) {}

  /// The complete state so far, so that a late subscriber misses nothing. See [NodeInfo].
  public record DeploymentState(
      boolean ready,
      boolean stopping,
      List<VerticleState> verticles,
      Map<String, Integer> ports,
      @Nullable Instant httpsCertificateExpires) {
    public DeploymentState {
      verticles = List.copyOf(verticles);
      ports = Map.copyOf(ports);
    }
  }

  /// The current problem of a service.
  ///
  /// @param service the verticle's name in `verticles.json`
  /// @param problem null if the service works again
  public record ServiceProblem(String service, @Nullable String problem) {}

  /// A verticle on one node of the cluster.
  ///
  /// @param problem why it does not work, or null if it does
  public record ServiceState(String node, String name, @Nullable String problem) {}

  public record GetNode() {}

  /// Identity and deployment state of the local node.
  ///
  /// @param ready true once every required verticle is deployed, until the node is stopping
  /// @param stopping true while the node drains requests before it exits
  /// @param ports listening port by gateway (`rest`, `s3`)
  /// @param httpsCertificateExpires by when the certificate of those ports must be replaced; null
  ///   without TLS
  /// @param peers the other nodes that this one reaches
  public record NodeInfo(
      String node,
      String version,
      Instant startedAt,
      boolean ready,
      boolean stopping,
      List<VerticleState> verticles,
      Map<String, Integer> ports,
      @Nullable Instant httpsCertificateExpires,
      @Nullable HostCondition host,
      List<String> peers) {
    public NodeInfo {
      peers = List.copyOf(peers);
      verticles = List.copyOf(verticles);
      ports = Map.copyOf(ports);
    }
  }

  /// The state of a node's machine. A value is null while it is unknown or does not apply.
  ///
  /// @param freeBytes the space left for the data directory or the embedded database, whichever has
  ///   less
  /// @param clockSuspect whether the clock has gone back or differs from the database's
  /// @param dateUnconfirmed whether expiry and locks wait for an operator to confirm the date
  /// @param databaseCertificateExpires of the `sslcert` with which the node logs in
  /// @param machine is equal for nodes that run on one kernel
  public record HostCondition(
      @Nullable Long freeBytes,
      @Nullable Boolean clockSuspect,
      @Nullable Boolean dateUnconfirmed,
      @Nullable Instant databaseCertificateExpires,
      @Nullable String machine) {}

  /// Deployment result of one verticle.
  ///
  /// @param state `deployed` or `failed`
  /// @param problem why the verticle failed to start or does not work; free of secrets
  public record VerticleState(
      String name,
      String type,
      int instances,
      String threading,
      boolean required,
      String state,
      @Nullable String problem) {
    public VerticleState withProblem(@Nullable String text) {
      return new VerticleState(name, type, instances, threading, required, state, text);
    }
  }

  public record GetLogLevels() {}

  /// Changes a log level until the node restarts. Fails with INVALID_REQUEST for an unknown feature
  /// or level.
  ///
  /// @param feature a feature name, or `root`
  /// @param level trace, debug, info, warn, error or off
  public record SetLogLevel(String feature, String level) {}

  public record LogLevels(Map<String, String> levels) {
    public LogLevels {
      levels = Map.copyOf(levels);
    }
  }

  private MemberContract() {}
}
