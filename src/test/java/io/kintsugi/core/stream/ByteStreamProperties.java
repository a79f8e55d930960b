package io.kintsugi.core.stream;

import static io.kintsugi.core.StreamTestVerticle.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.StreamTestVerticle;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// For any chunk size, window and reader behavior, data arrives intact or both ends fail, and at
/// most one window plus one chunk is buffered (F2).
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ByteStreamProperties {
  private final Vertx vertx = Vertx.vertx();
  private final StreamTestVerticle left = StreamTestVerticle.deploy(vertx);
  private final StreamTestVerticle right = StreamTestVerticle.deploy(vertx);

  static LongStream seeds() {
    return LongStream.range(0, Long.getLong("kintsugi.seeds", 100));
  }

  @BeforeAll
  void setUp() {
    assertThat(left.multiplexer().address()).isNotEqualTo(right.multiplexer().address());
  }

  @AfterAll
  void close() {
    awaitResult(vertx.close());
  }

  private static final class Scenario {
    final Random random;
    final int windowBytes;
    final int maxChunkBytes;
    final Buffer content;
    final boolean push;
    final int cancelAfterBytes;

    Scenario(long seed) {
      random = new Random(seed);
      windowBytes = 1 + random.nextInt(1 << random.nextInt(1, 16));
      maxChunkBytes = 1 + random.nextInt(1 << random.nextInt(1, 16));
      var bytes = new byte[random.nextInt(20 * Math.max(windowBytes, maxChunkBytes) / 10 + 1)];
      random.nextBytes(bytes);
      content = Buffer.buffer(bytes);
      push = random.nextBoolean();
      cancelAfterBytes =
          random.nextInt(4) == 0 ? random.nextInt(bytes.length + 1) : Integer.MAX_VALUE;
    }
  }

  /// Writes chunks of random size and respects backpressure.
  private static final class Writer {
    private final ByteStreamSink sink;
    private final Scenario scenario;
    private final Random random;
    private int position;

    private Writer(ByteStreamSink sink, Scenario scenario) {
      this.sink = sink;
      this.scenario = scenario;
      random = new Random(scenario.random.nextLong());
    }

    private void run() {
      while (!sink.writeQueueFull() && position < scenario.content.length()) {
        int next =
            Math.min(
                position + 1 + random.nextInt(scenario.maxChunkBytes), scenario.content.length());
        sink.write(scenario.content.getBuffer(position, next));
        position = next;
      }
      if (position < scenario.content.length()) {
        sink.drainHandler(_ -> run());
      } else {
        sink.end();
      }
    }
  }

  private final class Reader {
    private final BusStreamSource source;
    private final Scenario scenario;
    private final Random random;
    private final Buffer received = Buffer.buffer();
    private final Promise<Boolean> ended = Promise.promise();

    private Reader(ByteStreamSource source, Scenario scenario) {
      this.source = (BusStreamSource) source;
      this.scenario = scenario;
      random = new Random(scenario.random.nextLong());
    }

    private void run() {
      source
          .exceptionHandler(ended::tryFail)
          .endHandler(_ -> ended.tryComplete(true))
          .handler(this::onData);
    }

    private void onData(Buffer bytes) {
      received.appendBuffer(bytes);
      if (received.length() >= scenario.cancelAfterBytes) {
        source.cancel(KintsugiException.of(FailureCode.CANCELLED, "seen enough"));
        ended.tryComplete(false);
        return;
      }
      switch (random.nextInt(8)) {
        case 0 -> {
          source.pause();
          right.multiplexer().requireContext().runOnContext(_ -> source.resume());
        }
        case 1 -> {
          source.pause();
          source.fetch(1);
          right.multiplexer().requireContext().owner().setTimer(1, _ -> source.resume());
        }
        default -> {}
      }
    }
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void deliversAllDataInOrderOrFailsBothEnds(long seed) {
    var scenario = new Scenario(seed);
    ByteStreamSink sink;
    ByteStreamSource source;
    if (scenario.push) {
      sink = left.call(() -> left.multiplexer().offer());
      source = right.call(() -> right.multiplexer().accept(sink.offer(), scenario.windowBytes));
    } else {
      source = right.call(() -> right.multiplexer().listen(scenario.windowBytes));
      sink = left.call(() -> left.multiplexer().connect(source.ticket()));
    }
    var reader = new Reader(source, scenario);
    right.run(reader::run);
    var writer = new Writer(sink, scenario);
    left.run(writer::run);
    boolean completed = awaitResult(reader.ended.future());
    if (completed) {
      awaitResult(sink.done());
      assertThat(reader.received).isEqualTo(scenario.content);
    } else {
      assertThat(StreamTestVerticle.awaitFailure(sink.done()).text()).isEqualTo("seen enough");
      assertThat(reader.received)
          .isEqualTo(scenario.content.getBuffer(0, reader.received.length()));
    }
    assertThat(reader.source.peakBufferedBytes())
        .isLessThan(scenario.windowBytes + scenario.maxChunkBytes);
    assertThat(left.call(() -> left.multiplexer().openStreamCount())).isZero();
    assertThat(right.call(() -> right.multiplexer().openStreamCount())).isZero();
  }
}
