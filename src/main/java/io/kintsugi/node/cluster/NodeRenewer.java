package io.kintsugi.node.cluster;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.RenewNode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Renews a node's registration. An idle node that owns its database asks for a longer expiry, and
/// renews less often.
final class NodeRenewer {
  private static final Logger LOG = LoggerFactory.getLogger(NodeRenewer.class);
  private static final Duration INTERVAL = Duration.ofMillis(2_500);

  private final String node;
  private final long generation;
  private final boolean ownsDatabase;
  private final Runnable onReplaced;
  private volatile boolean stopped;

  /// @param onReplaced runs once if the registration is lost, which ends the renewals
  NodeRenewer(String node, long generation, boolean ownsDatabase, Runnable onReplaced) {
    this.node = node;
    this.generation = generation;
    this.ownsDatabase = ownsDatabase;
    this.onReplaced = onReplaced;
  }

  /// Must be called on the environment's context.
  void start(RuntimeEnvironment env) {
    var pacer = new IdlePacer(env);
    env.after(INTERVAL, () -> renew(env.bus(), pacer));
  }

  private void renew(MessageBus bus, IdlePacer pacer) {
    if (stopped) {
      return;
    }
    boolean idle = ownsDatabase && pacer.isIdle();
    pacer.after(INTERVAL, idle ? IdlePacer.IDLE_INTERVAL : INTERVAL, () -> renew(bus, pacer));
    bus.request(CatalogNodeContract.RENEW_NODE, new RenewNode(node, generation, true, idle))
        .onFailure(cause -> {
          var failure = KintsugiException.from(cause);
          if (failure.is(FailureCode.CONFLICT) && !stopped) {
            stopped = true;
            LOG.error("Node lost its registration reason=\"{}\"", failure.text());
            onReplaced.run();
          }
        });
  }

  /// Records that the node has stopped. May be called from any thread, and never fails.
  Future<?> stop(MessageBus bus) {
    stopped = true;
    return bus.request(CatalogNodeContract.RENEW_NODE, new RenewNode(node, generation, false, null))
        .otherwiseEmpty();
  }
}
