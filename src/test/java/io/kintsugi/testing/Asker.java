package io.kintsugi.testing;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// Gives a test its own event-loop context, from which it can send blocking bus requests and host
/// fakes.
public final class Asker extends VerticleBase {
  private final CompletableFuture<RuntimeEnvironment> made = new CompletableFuture<>();

  private Asker() {}

  public static Asker in(Vertx vertx) {
    var caller = new Asker();
    vertx.deployVerticle(caller).await();
    return caller;
  }

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, new JsonObject());
    made.complete(env);
    return env.bus().registered();
  }

  public RuntimeEnvironment env() {
    return made.join();
  }

  /// Runs the work on this verticle's context and waits for its result.
  public <T> T on(Supplier<Future<T>> work) {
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
  public <T> T made(Supplier<T> make) {
    return on(() -> {
      var thing = make.get();
      return env().bus().registered().map(thing);
    });
  }

  public <Q extends Record, A extends Record> A ask(RpcMethod<Q, A> call, Q request) {
    return on(() -> env().bus().request(call, request));
  }
}
