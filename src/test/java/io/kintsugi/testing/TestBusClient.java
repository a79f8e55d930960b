package io.kintsugi.testing;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.Vertx;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// Gives a test its own event-loop context, from which it can send blocking bus requests and host
/// fakes.
public final class TestBusClient extends VerticleBase {
  private final CompletableFuture<RuntimeEnvironment> environment = new CompletableFuture<>();

  private TestBusClient() {}

  public static TestBusClient deploy(Vertx vertx) {
    return deploy(vertx, new DeploymentOptions());
  }

  public static TestBusClient deploy(Vertx vertx, DeploymentOptions options) {
    var caller = new TestBusClient();
    vertx.deployVerticle(caller, options).await();
    return caller;
  }

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
    environment.complete(env);
    return env.bus().registered();
  }

  public RuntimeEnvironment env() {
    return environment.join();
  }

  /// Runs the work on this verticle's context and waits for its result.
  public <T> T runOnContext(Supplier<Future<T>> work) {
    Promise<T> done = Promise.promise();
    context.runOnContext(_ -> {
      try {
        work.get().onComplete(done);
      } catch (RuntimeException e) {
        done.fail(e);
      }
    });
    return done.future().await();
  }

  /// Creates an object on this verticle's context and waits until its bus handlers are registered.
  public <T> T create(Supplier<T> factory) {
    return runOnContext(() -> {
      var instance = factory.get();
      return env().bus().registered().map(instance);
    });
  }

  public <Q extends Record, A extends Record> A request(RpcMethod<Q, A> call, Q request) {
    return runOnContext(() -> env().bus().request(call, request));
  }
}
