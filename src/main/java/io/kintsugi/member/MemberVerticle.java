package io.kintsugi.member;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.ClusterContract;
import io.kintsugi.contract.MemberContract;
import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.CorrectTimes;
import io.kintsugi.contract.model.TaskKind;
import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import java.time.Duration;
import java.time.Instant;

/// Serves the local node's deployment state and log levels, and administers the cluster's nodes.
///
/// `idleAfterMillis` is the time without activity after which a single node is idle (two minutes).
public final class MemberVerticle extends VerticleBase {
  private static final Duration CLOCK_CHECK_INTERVAL = Duration.ofSeconds(10);
  private static final Duration REGISTER_REFRESH_INTERVAL = Duration.ofSeconds(10);
  private static final long IDLE_AFTER_MILLIS = 120_000;

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    var host = new HostConditionMonitor(vertx, env, config());
    host.start();
    var nodeInfo =
        new LocalNodeInfo(
            env,
            config().getString("version", "unknown"),
            Instant.parse(config().getString("startedAt", env.clock().instant().toString())),
            host);
    env.bus().handle(MemberContract.GET_NODE, nodeInfo::getNode);
    env.bus().handle(MemberContract.GET_LOG_LEVELS, nodeInfo::getLogLevels);
    env.bus().handle(MemberContract.SET_LOG_LEVEL, nodeInfo::setLogLevel);
    var nodes = new NodeAdministration(env);
    env.bus().handle(ClusterContract.LIST_NODES, nodes::list);
    env.bus().handle(ClusterContract.DRAIN_NODE, nodes::drain);
    env.bus().handle(ClusterContract.REMOVE_NODE, nodes::remove);
    nodes.readRegister();
    new IdlePacer(env).every(REGISTER_REFRESH_INTERVAL, nodes::readRegister);
    new PeriodicJob(
            env,
            TaskKind.CLOCK_CHECK,
            () -> env.bus().request(CatalogClockContract.CORRECT_TIMES, new CorrectTimes()))
        .every(CLOCK_CHECK_INTERVAL)
        .whenIdle(IdlePacer.IDLE_INTERVAL)
        .start()
        .runNow();
    var quietTime = Duration.ofMillis(config().getLong("idleAfterMillis", IDLE_AFTER_MILLIS));
    new IdleDetector(env, task -> context.runOnContext(_ -> task.run()), quietTime).start();
    return env.bus().registered();
  }
}
