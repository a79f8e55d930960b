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
public final class Place extends VerticleBase {
  public static final StreamMultiplexer.Limits SHORT =
      new StreamMultiplexer.Limits(20, 100, 2_000, 60_000);

  /// Shorter than the default peer timeout, so that a timeout cannot pass for an immediate failure.
  private static final int WAIT_SECONDS = 25;

  private final String node;
  private final StreamMultiplexer.Limits limits;
  private @Nullable StreamMultiplexer hub;

  private Place(String node, StreamMultiplexer.Limits limits) {
    this.node = node;
    this.limits = limits;
  }

  public static Place in(Vertx vertx) {
    return in(vertx, StreamMultiplexer.Limits.USUAL);
  }

  public static Place in(Vertx vertx, StreamMultiplexer.Limits limits) {
    var place = new Place("node-1", limits);
    result(vertx.deployVerticle(place));
    return place;
  }

  @Override
  public Future<?> start() {
    hub = new StreamMultiplexer(vertx, node, limits);
    return hub.registered();
  }

  public StreamMultiplexer hub() {
    if (hub == null) {
      throw new IllegalStateException("not started");
    }
    return hub;
  }

  /// Runs the work on a duplicate of this verticle's context, as a message handler would.
  public <T> T on(Callable<T> work) {
    Promise<T> promise = Promise.promise();
    hub();
    ((ContextInternal) context)
        .duplicate()
        .runOnContext(_ -> {
          try {
            promise.complete(work.call());
          } catch (Throwable e) {
            promise.fail(e);
          }
        });
    return result(promise.future());
  }

  public void run(Runnable work) {
    on(() -> {
      work.run();
      return true;
    });
  }

  public void undeploy() {
    result(vertx.undeploy(deploymentID()));
  }

  public static <T> T result(Future<T> future) {
    try {
      return future.await(WAIT_SECONDS, SECONDS);
    } catch (TimeoutException e) {
      return fail("No result within " + WAIT_SECONDS + " s", e);
    }
  }

  public static KintsugiException failure(Future<?> future) {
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
