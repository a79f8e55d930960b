package io.kintsugi.testing;

import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.IdleState;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.bus.Topic;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.time.Duration;

/// A test clock on a real bus, with events that have been delivered when they return.
public final class IdleFixture implements AutoCloseable {
  private final Vertx vertx = Vertx.vertx();
  public final TestBusClient client = TestBusClient.deploy(vertx);
  public final SimulatedTime time = new SimulatedTime(client.env());

  public <E extends Record> void publish(Topic<E> topic, E event) {
    client.runOnContext(() -> {
      Promise<E> delivered = Promise.promise();
      var subscription = time.bus().subscribe(topic, delivered::tryComplete);
      return time.bus()
          .registered()
          .onSuccess(_ -> time.bus().publish(topic, event))
          .compose(_ -> delivered.future())
          .onComplete(_ -> subscription.cancel());
    });
    advance(Duration.ZERO);
  }

  public void setIdle(boolean idle) {
    publish(MemberContract.IDLE_CHANGED, new IdleState(idle));
  }

  public void advance(Duration duration) {
    client.runOnContext(() -> {
      time.advance(duration);
      return Future.succeededFuture();
    });
  }

  @Override
  public void close() {
    vertx.close().await();
  }
}
