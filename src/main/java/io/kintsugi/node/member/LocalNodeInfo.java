package io.kintsugi.node.member;

import io.kintsugi.contract.analytics.AnalyticsContract.WorkerStatus;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.DeploymentState;
import io.kintsugi.contract.node.MemberContract.GetLogLevels;
import io.kintsugi.contract.node.MemberContract.GetNode;
import io.kintsugi.contract.node.MemberContract.LogLevels;
import io.kintsugi.contract.node.MemberContract.NodeInfo;
import io.kintsugi.contract.node.MemberContract.ServiceProblem;
import io.kintsugi.contract.node.MemberContract.SetLogLevel;
import io.kintsugi.contract.node.MemberContract.VerticleState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.LoggingConfigurator;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Handles requests for the local node's state and log levels. The state combines the outcome of
/// each deployment with the problems that running verticles report.
final class LocalNodeInfo {
  private static final Logger LOG = LoggerFactory.getLogger(LocalNodeInfo.class);
  private static final String ANALYTICS_WORKER = "worker";

  /// The analytics worker reports every second, once it has opened its storage.
  private static final Duration WORKER_REPORT_TIMEOUT = Duration.ofMinutes(1);

  private static final Duration SLOW_DEPLOYMENT = Duration.ofSeconds(90);

  private final RuntimeEnvironment env;
  private final String version;
  private final Instant startedAt;
  private final HostConditionMonitor host;
  private final Map<String, ServiceProblem> problems = new HashMap<>();
  private DeploymentState deployment = new DeploymentState(false, false, List.of(), Map.of(), null);
  private long deploymentChangedNanos;
  private long workerSeenNanos;

  LocalNodeInfo(
      RuntimeEnvironment env, String version, Instant startedAt, HostConditionMonitor host) {
    this.host = host;
    this.env = env;
    this.version = version;
    this.startedAt = startedAt;
    var bus = env.bus();
    bus.subscribe(MemberContract.DEPLOYMENT_CHANGED, this::onDeploymentChanged);
    bus.subscribe(MemberContract.SERVICE_PROBLEM_CHANGED, this::onProblemChanged);
    bus.subscribe(AnalyticsWorkerContract.WORKER_REPORTED.local(), this::onWorkerReported);
  }

  private void onDeploymentChanged(DeploymentState changed) {
    deployment = changed;
    deploymentChangedNanos = env.nanos();
    workerSeenNanos = env.nanos();
  }

  private void onProblemChanged(ServiceProblem changed) {
    problems.put(changed.service(), changed);
  }

  private void onWorkerReported(WorkerStatus worker) {
    workerSeenNanos = env.nanos();
    onProblemChanged(new ServiceProblem(ANALYTICS_WORKER, worker.problem()));
  }

  Future<NodeInfo> getNode(GetNode request) {
    return Future.succeededFuture(
        new NodeInfo(
            env.node(),
            version,
            startedAt,
            deployment.ready(),
            deployment.stopping(),
            deployment.verticles().stream().map(this::addCurrentProblem).toList(),
            deployment.ports(),
            deployment.httpsCertificateExpires(),
            host.latest(),
            env.bus().reachablePeers()));
  }

  private VerticleState addCurrentProblem(VerticleState verticle) {
    if (verticle.problem() != null) {
      return verticle;
    }
    if (verticle.name().equals(ANALYTICS_WORKER)
        && env.nanos() - workerSeenNanos > WORKER_REPORT_TIMEOUT.toNanos()) {
      return verticle.withProblem("not responding");
    }
    if (verticle.name().equals("member") && isStartStalled()) {
      var last = deployment.verticles().getLast().name();
      return verticle.withProblem("the verticle after " + last + " is still starting");
    }
    var reported = problems.get(verticle.name());
    return reported == null ? verticle : verticle.withProblem(reported.problem());
  }

  private boolean isStartStalled() {
    return !deployment.ready()
        && !deployment.stopping()
        && env.nanos() - deploymentChangedNanos > SLOW_DEPLOYMENT.toNanos();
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
          KintsugiException.invalid("Unknown log level: " + request.level()));
    }
    LOG.info("Log level changed feature={} level={}", request.feature(), request.level());
    return getLogLevels(new GetLogLevels());
  }
}
