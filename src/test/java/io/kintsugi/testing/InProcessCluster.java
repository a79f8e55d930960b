package io.kintsugi.testing;

import io.kintsugi.core.bus.BusConnections;
import io.kintsugi.core.bus.ClusterRouter;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.test.fakecluster.FakeClusterManager;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/// Vert.x instances in one JVM whose event buses are connected over real sockets.
public final class InProcessCluster implements AutoCloseable {
  private static final Duration PEER_TIMEOUT = Duration.ofSeconds(10);

  private final List<Vertx> nodes = new ArrayList<>();

  public Vertx addNode(String name) {
    return addNode(name, "database");
  }

  public Vertx addNode(String name, String databaseId) {
    var options =
        new VertxOptions()
            .setEventLoopPoolSize(2)
            .setEventBusOptions(BusConnections.newOptions().setHost("127.0.0.1").setPort(0));
    var vertx =
        Vertx.builder()
            .with(options)
            .withClusterManager(new FakeClusterManager())
            .buildClustered()
            .await();
    nodes.add(vertx);
    var router = ClusterRouter.of(vertx);
    router.start(name, PEER_TIMEOUT).await();
    router.admit(databaseId).await();
    return vertx;
  }

  @Override
  public void close() {
    nodes.forEach(vertx -> vertx.close().await());
    FakeClusterManager.reset();
  }
}
