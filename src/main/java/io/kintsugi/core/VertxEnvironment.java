package io.kintsugi.core;

import static java.util.Objects.requireNonNull;

import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.NodeStart;
import io.kintsugi.core.bus.VertxMessageBus;
import io.kintsugi.core.stream.StreamMultiplexer;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.WorkerExecutor;
import io.vertx.core.internal.ContextInternal;
import java.time.Duration;
import java.time.InstantSource;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/// The production [RuntimeEnvironment]. Each verticle instance creates its own in `start`.
public final class VertxEnvironment implements RuntimeEnvironment {
  private record Result<T>(T value) {}

  private final Vertx vertx;
  private final MessageBus bus;
  private final StreamTransport streams;
  private final String node;
  private final @Nullable String processId;
  private final WorkerExecutor computePool;
  private final RandomGenerator random = RandomGenerator.of("L64X128MixRandom");
  private @Nullable Future<Void> nodeStart;

  private VertxEnvironment(Vertx vertx, String node, @Nullable String processId) {
    this.vertx = vertx;
    this.node = node;
    this.processId = processId;
    var messageBus = new VertxMessageBus(vertx);
    var multiplexer = new StreamMultiplexer(vertx, node);
    messageBus.addRegistration(multiplexer.registered());
    var context = (ContextInternal) vertx.getOrCreateContext();
    context.closeFuture().future().onComplete(_ -> messageBus.failUnanswered());
    bus = messageBus;
    streams = multiplexer;
    // Even on one core, a request must not queue behind a long task of the background.
    int threads = Math.max(2, Runtime.getRuntime().availableProcessors());
    computePool = vertx.createSharedWorkerExecutor("compute", threads, 1, TimeUnit.HOURS);
  }

  /// Creates the environment of the calling verticle.
  public static VertxEnvironment of(Vertx vertx, ProcessIdentity process) {
    return new VertxEnvironment(vertx, process.node(), process.processId());
  }

  /// Also completes if the start takes too long, or if the verticle runs without a node.
  @Override
  public Future<Void> awaitNodeStart() {
    if (nodeStart == null) {
      nodeStart = bus.request(NodeStart.AWAIT, new NodeStart()).otherwiseEmpty().mapEmpty();
    }
    return nodeStart;
  }

  @Override
  public MessageBus bus() {
    return bus;
  }

  @Override
  public StreamTransport streams() {
    return streams;
  }

  @Override
  public InstantSource clock() {
    return InstantSource.system();
  }

  @Override
  public long nanos() {
    return System.nanoTime();
  }

  @Override
  public RandomGenerator random() {
    return random;
  }

  @Override
  public String node() {
    return node;
  }

  @Override
  public @Nullable String processId() {
    return processId;
  }

  @Override
  public Timer after(Duration delay, Runnable task) {
    long id = vertx.setTimer(Math.max(1, delay.toMillis()), _ -> task.run());
    return () -> vertx.cancelTimer(id);
  }

  @Override
  public Timer every(Duration period, Runnable task) {
    long id = vertx.setPeriodic(Math.max(1, period.toMillis()), _ -> task.run());
    return () -> vertx.cancelTimer(id);
  }

  @Override
  public <T> Future<T> compute(Callable<T> work) {
    return computePool
        .executeBlocking(() -> new Result<>(work.call()), false)
        .map(result -> requireNonNull(result).value());
  }
}
