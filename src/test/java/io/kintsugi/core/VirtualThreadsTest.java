package io.kintsugi.core;

import static io.kintsugi.core.VirtualThreads.async;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.core.diagnostics.TraceContext;
import io.kintsugi.testing.FakeLeases;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.internal.ContextInternal;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests how sequential work starts, and that no thread stays parked when its service ends.
@Timeout(60)
class VirtualThreadsTest {
  private final Vertx vertx = Vertx.vertx();
  private final TestBusClient client =
      TestBusClient.deploy(vertx, TestVerticles.onVirtualThreads());
  private final List<String> steps = new CopyOnWriteArrayList<>();

  @AfterEach
  void close() {
    vertx.close().await();
  }

  /// Returns once the work waits, because the verticle runs one task at a time and in order.
  private Future<Void> startWaiting(Runnable work) {
    return client.runOnContext(() -> {
      var outcome =
          async(() -> {
            try {
              work.run();
            } finally {
              steps.add("finally");
            }
          });
      return async(() -> outcome);
    });
  }

  private static void assertCancelled(Future<?> outcome) {
    assertThatThrownBy(() -> outcome.await())
        .matches(cause -> KintsugiException.from(cause).is(FailureCode.CANCELLED));
  }

  @Test
  void workBeginsAfterItsCallerAndKeepsTheTraceId() {
    client.runOnContext(() -> {
      var request = ContextInternal.current().duplicate();
      var done = Promise.<Void>promise();
      request.dispatch(() -> {
        TraceContext.set("trace-1");
        async(
                () -> {
                  vertx.timer(1).await();
                  steps.add(String.valueOf(TraceContext.current()));
                })
            .onComplete(done);
        steps.add("caller");
      });
      return done.future();
    });
    assertThat(steps).containsExactly("caller", "trace-1");
  }

  @Test
  void sleepFailsWhenTheLeaseTermEnds() {
    var started = Promise.<LeaseTerm>promise();
    var runner =
        client.create(() -> {
          new FakeLeases().register(client.env().bus());
          return new SingletonRunner(
              client.env(), "test", term -> Future.succeededFuture(started.tryComplete(term)));
        });
    client.runOnContext(runner::start);
    var term = started.future().await();
    var sleeping = startWaiting(() -> term.sleep(Duration.ofDays(1)));
    assertThat(steps).isEmpty();

    client.runOnContext(runner::stop);
    assertCancelled(sleeping);
    assertThat(steps).containsExactly("finally");
    assertCancelled(startWaiting(() -> term.sleep(Duration.ofDays(1))));
  }

  @Test
  void undeployEndsAThreadThatWaits() {
    var waiting = startWaiting(() -> Promise.promise().future().await());
    assertThat(steps).isEmpty();

    vertx.undeploy(client.deploymentID()).await();
    assertCancelled(waiting);
    assertThat(steps).containsExactly("finally");
  }

  @Test
  void eventLoopIsRefused() {
    assertThatThrownBy(() -> TestBusClient.deploy(vertx).runOnContext(() -> async(() -> {})))
        .hasMessageContaining("threadingModel");
  }
}
