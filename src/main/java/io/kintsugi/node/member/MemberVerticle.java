package io.kintsugi.node.member;

import static io.kintsugi.contract.node.RequestTraceContract.READ_REQUESTS;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.CorrectTimes;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.node.ClusterContract;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.RequestTraceContract;
import io.kintsugi.core.BuildVersion;
import io.kintsugi.gateway.requests.RequestHistory;
import io.vertx.core.Future;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Serves the local node's state, log levels and requests, and administers the cluster's nodes.
public final class MemberVerticle extends FeatureVerticle<MemberVerticle.Settings> {
  /// The settings of the node's own state.
  ///
  /// @param databaseCertificate the client certificate whose expiry is reported
  /// @param monitorFile the findings of this machine's monitor, if it has one
  /// @param idleAfterMillis the time without activity after which a single node is idle
  public record Settings(
      Path dataDir,
      @Nullable Path databaseCertificate,
      @Nullable Path monitorFile,
      long idleAfterMillis) {
    public Settings(Path dataDir, @Nullable Path databaseCertificate, @Nullable Path monitorFile) {
      this(dataDir, databaseCertificate, monitorFile, /* idleAfterMillis= */ 120_000);
    }
  }

  private static final Duration CLOCK_CHECK_INTERVAL = Duration.ofSeconds(10);
  private static final Duration REGISTER_REFRESH_INTERVAL = Duration.ofSeconds(10);

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    var host =
        new HostConditionMonitor(
            vertx, env, settings().dataDir(), settings().databaseCertificate());
    host.start();
    var nodeInfo = new LocalNodeInfo(env, BuildVersion.TEXT, env.clock().instant(), host);
    env.bus().handle(MemberContract.GET_NODE, nodeInfo::getNode);
    env.bus().handle(MemberContract.GET_LOG_LEVELS, nodeInfo::getLogLevels);
    env.bus().handle(MemberContract.SET_LOG_LEVEL, nodeInfo::setLogLevel);
    var requests = new RequestHistory(env);
    env.bus().subscribe(RequestTraceContract.REQUEST_ENDED, requests::add);
    env.bus().handle(READ_REQUESTS, query -> Future.succeededFuture(requests.read(query)));
    var nodes = new NodeAdministration(env);
    env.bus().handle(ClusterContract.LIST_NODES, nodes::list);
    env.bus().handle(ClusterContract.DRAIN_NODE, nodes::drain);
    env.bus().handle(ClusterContract.REMOVE_NODE, nodes::remove);
    if (env.bus().isClustered()) {
      var assessor = new MachineLossAssessor(vertx, env, nodes, settings().monitorFile());
      env.bus()
          .handle(
              ClusterContract.ASSESS_MACHINE_LOSS, _ -> Future.succeededFuture(assessor.judge()));
      assessor.start();
    }
    nodes.readRegister();
    var pacer = new IdlePacer(env);
    pacer.every(REGISTER_REFRESH_INTERVAL, nodes::readRegister);
    new PeriodicJob(
            env,
            TaskKind.CLOCK_CHECK,
            () ->
                env.bus()
                    .request(CatalogClockContract.CORRECT_TIMES, new CorrectTimes(pacer.isIdle()))
                    .onSuccess(_ -> host.checkClock()))
        .every(CLOCK_CHECK_INTERVAL)
        .whenIdle(IdlePacer.IDLE_INTERVAL)
        .start()
        .runNow();
    var quietTime = Duration.ofMillis(settings().idleAfterMillis());
    new IdleDetector(env, task -> context.runOnContext(_ -> task.run()), quietTime).start();
    return env.bus().registered();
  }
}
