package io.kintsugi.core;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.fail;

import io.kintsugi.core.stream.StreamMultiplexer;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.Vertx;
import io.vertx.core.internal.ContextInternal;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/// Provides a Vert.x context and a stream multiplexer to tests.
public final class StreamTestVerticle extends VerticleBase {
  public static final StreamMultiplexer.Timeouts SHORT_TIMEOUTS =
      new StreamMultiplexer.Timeouts(20, 100, 2_000, 60_000);

  /// Shorter than the default peer timeout, so that a timeout cannot pass for an immediate failure.
  private static final int WAIT_SECONDS = 25;

  private final String node;
  private final StreamMultiplexer.Timeouts timeouts;
  private @Nullable StreamMultiplexer multiplexer;

  private StreamTestVerticle(String node, StreamMultiplexer.Timeouts timeouts) {
    this.node = node;
    this.timeouts = timeouts;
  }

  public static StreamTestVerticle deploy(Vertx vertx) {
    return deploy(vertx, StreamMultiplexer.Timeouts.DEFAULT);
  }

  public static StreamTestVerticle deploy(Vertx vertx, StreamMultiplexer.Timeouts timeouts) {
    return deploy(vertx, "node-1", timeouts);
  }

  public static StreamTestVerticle deploy(
      Vertx vertx, String node, StreamMultiplexer.Timeouts timeouts) {
    var verticle = new StreamTestVerticle(node, timeouts);
    awaitResult(vertx.deployVerticle(verticle));
    return verticle;
  }

  @Override
  public Future<?> start() {
    multiplexer = new StreamMultiplexer(vertx, node, timeouts);
    return multiplexer.registered();
  }

  public StreamMultiplexer multiplexer() {
    if (multiplexer == null) {
      throw new IllegalStateException("not started");
    }
    return multiplexer;
  }

  /// Runs the work on a duplicate of this verticle's context, as a message handler would.
  public <T> T call(Callable<T> work) {
    Promise<T> promise = Promise.promise();
    multiplexer();
    ((ContextInternal) context)
        .duplicate()
        .runOnContext(_ -> {
          try {
            promise.complete(work.call());
          } catch (Throwable e) {
            promise.fail(e);
          }
        });
    return awaitResult(promise.future());
  }

  public void run(Runnable work) {
    call(() -> {
      work.run();
      return true;
    });
  }

  public void undeploy() {
    awaitResult(vertx.undeploy(deploymentID()));
  }

  public static <T> T awaitResult(Future<T> future) {
    try {
      return future.await(WAIT_SECONDS, SECONDS);
    } catch (TimeoutException e) {
      return fail("No result within " + WAIT_SECONDS + " s", e);
    }
  }

  public static KintsugiException awaitFailure(Future<?> future) {
    try {
      future.await(WAIT_SECONDS, SECONDS);
    } catch (TimeoutException e) {
      return fail("neither done nor failed within " + WAIT_SECONDS + " s", e);
    } catch (Exception e) {
      return KintsugiException.from(e);
    }
    return fail("Expected a failure");
  }
}
