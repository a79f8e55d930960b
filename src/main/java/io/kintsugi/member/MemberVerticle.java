package io.kintsugi.member;

import io.kintsugi.contract.MemberContract;
import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import java.time.Instant;

/// Serves the local node's deployment state and log levels on the bus.
public final class MemberVerticle extends VerticleBase {
  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    var self =
        new LocalNodeInfo(
            env.node(),
            config().getString("version", "unknown"),
            Instant.parse(config().getString("started", env.clock().instant().toString())),
            vertx.sharedData().getLocalMap("kintsugi.node"),
            vertx.sharedData().getLocalMap("kintsugi.ports"));
    env.bus().handle(MemberContract.GET_NODE, self::node);
    env.bus().handle(MemberContract.GET_LOG_LEVELS, self::levels);
    env.bus().handle(MemberContract.SET_LOG_LEVEL, self::setLevel);
    return env.bus().registered();
  }
}
