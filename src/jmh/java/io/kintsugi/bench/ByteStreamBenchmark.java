package io.kintsugi.bench;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import java.util.Arrays;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;

/// Compares a byte stream between two verticles with plain event bus request/reply of the same
/// chunks. Reports medians of interleaved rounds.
public final class ByteStreamBenchmark {
  private static final int CHUNK_BYTES = 256 * 1024;
  private static final int ROUNDS = 9;
  private static final int ROUNDS_WARM_UP = 3;
  private static final long ROUND_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
  private static final String PLAIN = "bench.plain";
  private static final Buffer REUSED = Buffer.buffer(new byte[CHUNK_BYTES]);

  private ByteStreamBenchmark() {}

  private static final class Endpoint extends VerticleBase {
    private RuntimeEnvironment env;

    @Override
    public Future<?> start() {
      env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
      return env.bus().registered();
    }

    <T> T runOnContext(Consumer<Promise<T>> task) throws Exception {
      Promise<T> promise = Promise.promise();
      context.runOnContext(_ -> task.accept(promise));
      return promise.future().await(60, TimeUnit.SECONDS);
    }
  }

  /// Runs one round and returns bytes per second.
  private interface Round {
    double run() throws Exception;
  }

  public static void main(String[] arguments) throws Exception {
    var vertx = Vertx.vertx();
    var sender = new Endpoint();
    var receiver = new Endpoint();
    vertx.deployVerticle(sender).await(10, TimeUnit.SECONDS);
    vertx.deployVerticle(receiver).await(10, TimeUnit.SECONDS);
    receiver.runOnContext(promise -> {
      vertx.eventBus().<Buffer>consumer(PLAIN, message -> message.reply(message.body().length()));
      promise.complete();
    });
    Supplier<Buffer> fresh = () -> Buffer.buffer(new byte[CHUNK_BYTES]);
    Supplier<Buffer> reused = () -> REUSED;
    var names =
        new String[] {"stream, fresh", "stream, reused", "request, fresh", "request, reused"};
    var rates =
        measure(
            () -> stream(sender, receiver, fresh),
            () -> stream(sender, receiver, reused),
            () -> requests(vertx, sender, fresh),
            () -> requests(vertx, sender, reused));
    System.out.printf(
        Locale.ROOT,
        "chunks of %d KiB, window %d KiB, java %s, %d processors, %d rounds, median (best) GiB/s%n",
        CHUNK_BYTES / 1024,
        StreamTransport.OBJECT_WINDOW_BYTES / 1024,
        Runtime.version(),
        Runtime.getRuntime().availableProcessors(),
        ROUNDS);
    for (int i = 0; i < names.length; i++) {
      System.out.printf(
          Locale.ROOT, "%-16s %8.2f (%8.2f)%n", names[i], median(rates[i]), best(rates[i]));
    }
    System.out.printf(
        Locale.ROOT,
        "stream to request: fresh %.2f, reused %.2f%n",
        median(rates[0]) / median(rates[2]),
        median(rates[1]) / median(rates[3]));
    vertx.close().await(10, TimeUnit.SECONDS);
  }

  private static double[][] measure(Round... rounds) throws Exception {
    var rates = new double[rounds.length][ROUNDS];
    for (int round = -ROUNDS_WARM_UP; round < ROUNDS; round++) {
      for (int i = 0; i < rounds.length; i++) {
        double rate = rounds[i].run() / (1L << 30);
        if (round >= 0) {
          rates[i][round] = rate;
        }
      }
    }
    return rates;
  }

  private static double median(double[] rates) {
    return Arrays.stream(rates).sorted().toArray()[rates.length / 2];
  }

  private static double best(double[] rates) {
    return Arrays.stream(rates).max().orElse(0);
  }

  private static double stream(Endpoint sender, Endpoint receiver, Supplier<Buffer> chunks)
      throws Exception {
    long startNanos = System.nanoTime();
    var source =
        receiver.<ByteStreamSource>runOnContext(promise ->
            promise.complete(receiver.env.streams().listen(StreamTransport.OBJECT_WINDOW_BYTES)));
    long[] received = {0};
    Promise<Long> completion = Promise.promise();
    receiver.runOnContext(promise -> {
      source
          .exceptionHandler(completion::tryFail)
          .endHandler(_ -> completion.complete(received[0]))
          .handler(bytes -> received[0] += bytes.length());
      promise.complete();
    });
    sender.runOnContext(promise -> {
      pump(sender.env.streams().connect(source.ticket()), chunks, startNanos + ROUND_NANOS);
      promise.complete();
    });
    long bytes = completion.future().await(60, TimeUnit.SECONDS);
    return bytes * 1e9 / (System.nanoTime() - startNanos);
  }

  private static void pump(ByteStreamSink sink, Supplier<Buffer> chunks, long untilNanos) {
    while (!sink.writeQueueFull()) {
      if (System.nanoTime() > untilNanos) {
        sink.end();
        return;
      }
      sink.write(chunks.get());
    }
    sink.drainHandler(_ -> pump(sink, chunks, untilNanos));
  }

  private static double requests(Vertx vertx, Endpoint sender, Supplier<Buffer> chunks)
      throws Exception {
    long startNanos = System.nanoTime();
    long bytes =
        sender.<Long>runOnContext(
            promise -> sendRequests(vertx, chunks, startNanos + ROUND_NANOS, 0, promise));
    return bytes * 1e9 / (System.nanoTime() - startNanos);
  }

  private static void sendRequests(
      Vertx vertx, Supplier<Buffer> chunks, long untilNanos, long bytes, Promise<Long> done) {
    if (System.nanoTime() > untilNanos) {
      done.complete(bytes);
      return;
    }
    vertx
        .eventBus()
        .<Integer>request(PLAIN, chunks.get())
        .onSuccess(reply -> sendRequests(vertx, chunks, untilNanos, bytes + reply.body(), done))
        .onFailure(done::tryFail);
  }
}
