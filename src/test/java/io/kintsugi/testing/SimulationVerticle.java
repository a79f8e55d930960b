package io.kintsugi.testing;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.netty.util.concurrent.SingleThreadEventExecutor;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.internal.ContextInternal;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Runs services on the real bus in simulated time, with results that do not depend on the machine.
///
/// Everything shares one event loop, including compute work. The clock moves by a millisecond
/// whenever that loop has nothing left to do.
public final class SimulationVerticle extends VerticleBase {
  private static final Duration STEP = Duration.ofMillis(1);

  private @Nullable SimulatedTime time;

  public static Vertx newVertx() {
    return Vertx.vertx(new VertxOptions().setEventLoopPoolSize(1));
  }

  @Override
  public Future<?> start() {
    var real = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
    var computingInline =
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {RuntimeEnvironment.class},
            (_, method, args) ->
                method.getName().equals("compute")
                    ? Future.succeededFuture(((Callable<?>) args[0]).call())
                    : method.invoke(real, args));
    time = new SimulatedTime((RuntimeEnvironment) computingInline);
    return Future.succeededFuture();
  }

  public SimulatedTime env() {
    return Objects.requireNonNull(time, "not started yet");
  }

  /// Runs the action on the event loop, and then everything that follows without a delay.
  public void run(Consumer<RuntimeEnvironment> action) throws TimeoutException {
    context.runOnContext(_ -> action.accept(env()));
    advance(Duration.ZERO);
  }

  public void advance(Duration duration) throws TimeoutException {
    var done = Promise.<Void>promise();
    context.runOnContext(_ -> step(duration.dividedBy(STEP), done));
    done.future().await(2, TimeUnit.MINUTES);
  }

  private void step(long stepsLeft, Promise<Void> done) {
    var loop = (SingleThreadEventExecutor) ((ContextInternal) context).nettyEventLoop();
    if (loop.pendingTasks() > 0) {
      context.runOnContext(_ -> step(stepsLeft, done));
    } else if (stepsLeft > 0) {
      env().advance(STEP);
      context.runOnContext(_ -> step(stepsLeft - 1, done));
    } else {
      done.complete();
    }
  }
}
