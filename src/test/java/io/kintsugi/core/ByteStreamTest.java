package io.kintsugi.core;

import static io.kintsugi.core.StreamTestVerticle.awaitFailure;
import static io.kintsugi.core.StreamTestVerticle.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.diagnostics.TraceContext;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.testing.ExpectedErrors;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests the lifecycle of both ends of a byte stream (F2).
@ExpectedErrors("a bug")
class ByteStreamTest {
  private static final int WINDOW = 1_000;

  private final KintsugiException cancellation =
      KintsugiException.of(FailureCode.CANCELLED, "enough");
  private final Vertx vertx = Vertx.vertx();
  private final StreamTestVerticle left = StreamTestVerticle.deploy(vertx);
  private final StreamTestVerticle right = StreamTestVerticle.deploy(vertx);

  @BeforeEach
  void setUp() {
    assertThat(left.multiplexer().openStreamCount()).isZero();
  }

  @AfterEach
  void close() {
    awaitResult(vertx.close());
  }

  private static Buffer bytes(int length) {
    return Buffer.buffer(new byte[length]);
  }

  private ByteStreamSink offer() {
    return left.call(() -> left.multiplexer().offer());
  }

  private ByteStreamSource accept(ByteStreamSink sink) {
    return right.call(() -> right.multiplexer().accept(sink.offer(), WINDOW));
  }

  private StreamCollector collect(ByteStreamSource source) {
    return right.call(() -> StreamCollector.from(source));
  }

  private void assertNoOpenStreams() {
    assertThat(left.call(() -> left.multiplexer().openStreamCount())).isZero();
    assertThat(right.call(() -> right.multiplexer().openStreamCount())).isZero();
  }

  @Test
  void queuesDataAndEndUntilOfferIsAccepted() {
    var sink = offer();
    var write = left.call(() -> sink.write(bytes(10)));
    var end = left.call(sink::end);
    assertThat(write.isComplete()).isFalse();
    assertThat(awaitResult(collect(accept(sink)).ended())).isEqualTo(10);
    awaitResult(write);
    awaitResult(end);
    assertNoOpenStreams();
  }

  @Test
  void emptyStreamCompletesForPushAndPull() {
    var pushed = offer();
    var end = left.call(pushed::end);
    assertThat(awaitResult(collect(accept(pushed)).ended())).isZero();
    awaitResult(end);
    var listening = right.call(() -> right.multiplexer().listen(WINDOW));
    var collector = collect(listening);
    awaitResult(left.call(() -> left.multiplexer().connect(listening.ticket()).end()));
    assertThat(awaitResult(collector.ended())).isZero();
    assertNoOpenStreams();
  }

  @Test
  void endIsIdempotentAndRejectsLaterWrites() {
    var sink = offer();
    var source = accept(sink);
    var collector = collect(source);
    left.run(() -> {
      sink.write(bytes(5));
      sink.end();
      sink.end();
    });
    assertThat(awaitFailure(left.call(() -> sink.write(bytes(5)))).code())
        .isEqualTo(FailureCode.CANCELLED);
    assertThat(awaitResult(collector.ended())).isEqualTo(5);
    awaitResult(sink.done());
    assertThat(awaitFailure(left.call(() -> sink.write(bytes(5)))).code())
        .isEqualTo(FailureCode.CANCELLED);
    assertThat(collector.failures).isEmpty();
  }

  @Test
  void abortBeforeEndIsConsumedFailsBothEnds() {
    var sink = offer();
    var source = accept(sink);
    right.run(source::pause);
    var collector = collect(source);
    left.run(() -> {
      sink.write(bytes(5));
      sink.end();
      sink.abort(cancellation);
    });
    assertThat(awaitFailure(sink.done()).text()).isEqualTo("enough");
    assertThat(awaitFailure(collector.ended()).text()).isEqualTo("enough");
    assertNoOpenStreams();
  }

  @Test
  void endAfterAbortFails() {
    var sink = offer();
    left.run(() -> sink.abort(cancellation));
    assertThat(awaitFailure(left.call(sink::end)).text()).isEqualTo("enough");
    assertThat(awaitFailure(left.call(() -> sink.write(bytes(1)))).text()).isEqualTo("enough");
  }

  @Test
  void cancelInHandlerStopsDeliveryAndNotifiesSender() {
    var sink = offer();
    var source = accept(sink);
    var calls = new ArrayList<Integer>();
    right.run(() ->
        source
            .exceptionHandler(_ -> calls.add(-1))
            .endHandler(_ -> calls.add(-2))
            .handler(buffer -> {
              calls.add(buffer.length());
              source.cancel(cancellation);
            }));
    left.run(() -> {
      sink.write(bytes(1));
      sink.write(bytes(2));
      sink.end();
    });
    assertThat(awaitFailure(sink.done()).text()).isEqualTo("enough");
    assertThat(right.call(() -> calls)).containsExactly(1);
    assertNoOpenStreams();
  }

  @Test
  void failedStreamReleasesBuffersThatItCannotDeliver() {
    var sink = offer();
    var source = accept(sink);
    var leased = BlockBufferPool.lease(new byte[BlockBufferPool.BLOCK_BYTES], 0, 1);
    awaitResult(left.call(() -> sink.write(leased)));
    left.run(() -> sink.abort(cancellation));
    var failed = Promise.<Throwable>promise();
    right.run(() -> source.exceptionHandler(failed::complete));
    awaitResult(failed.future());

    assertThat(BufferLease.detach(leased)).as("buffer is still leased").isFalse();
  }

  @Test
  void appliesBackpressureUntilHandlerIsSet() {
    var sink = offer();
    var source = accept(sink);
    left.run(() -> {
      for (int i = 0; i < 5; i++) {
        sink.write(bytes(WINDOW / 2));
      }
    });
    assertThat(left.call(sink::writeQueueFull)).isTrue();
    var end = left.call(sink::end);
    assertThat(awaitResult(collect(source).ended())).isEqualTo(5 * WINDOW / 2);
    awaitResult(end);
  }

  @Test
  void pauseInHandlerStopsDeliveryUntilResume() {
    var sink = offer();
    var source = accept(sink);
    var calls = new ArrayList<Buffer>();
    Promise<Void> first = Promise.promise();
    right.run(() ->
        source
            .endHandler(_ -> calls.clear())
            .handler(buffer -> {
              source.pause();
              calls.add(buffer);
              first.tryComplete();
            }));
    left.run(() -> {
      sink.write(bytes(1));
      sink.write(bytes(1));
      sink.end();
    });
    awaitResult(first.future());
    assertThat(right.call(() -> calls)).hasSize(1);
    right.run(source::resume);
    assertThat(right.call(() -> calls)).hasSize(2);
    assertThat(sink.done().isComplete()).isFalse();
    right.run(source::resume);
    awaitResult(sink.done());
    assertThat(right.call(() -> calls)).isEmpty();
  }

  @Test
  void fetchLimitsDeliveryOfDataAndEnd() {
    var sink = offer();
    var source = accept(sink);
    right.run(source::pause);
    var collector = collect(source);
    left.run(() -> {
      for (int i = 0; i < 3; i++) {
        sink.write(bytes(1));
      }
      sink.end();
    });
    right.run(() -> source.fetch(2));
    left.run(() -> {});
    right.run(() -> {});
    assertThat(right.call(() -> collector.buffers.size())).isEqualTo(2);
    right.run(() -> source.fetch(1));
    assertThat(right.call(() -> collector.buffers.size())).isEqualTo(3);
    assertThat(collector.ended().isComplete()).isFalse();
    right.run(() -> source.fetch(1));
    assertThat(awaitResult(collector.ended())).isEqualTo(3);
  }

  @Test
  void endWaitsForEndHandler() {
    var sink = offer();
    var source = accept(sink);
    right.run(() -> source.handler(_ -> {}));
    left.run(() -> {
      sink.write(bytes(1));
      sink.end();
    });
    Promise<Void> ended = Promise.promise();
    right.run(() -> {});
    right.run(() -> source.endHandler(ended::complete));
    awaitResult(ended.future());
    awaitResult(sink.done());
  }

  @Test
  void abortAndCancelAreIgnoredAfterEnd() {
    var sink = offer();
    var source = accept(sink);
    var collector = collect(source);
    left.run(sink::end);
    awaitResult(sink.done());
    right.run(() -> source.cancel(cancellation));
    left.run(() -> sink.abort(cancellation));
    assertThat(sink.done().succeeded()).isTrue();
    assertThat(right.call(() -> collector.failures)).isEmpty();
  }

  @Test
  void cancelCompletesPendingWritesAndDrainHandler() {
    var sink = offer();
    var source = accept(sink);
    var drains = new ArrayList<String>();
    var writes =
        left.call(() -> {
          var futures = new ArrayList<Future<Void>>();
          for (int i = 0; i < 10; i++) {
            futures.add(sink.write(bytes(WINDOW)));
          }
          sink.drainHandler(_ -> drains.add("drained"));
          return futures;
        });
    right.run(() -> source.cancel(cancellation));
    assertThat(awaitFailure(sink.done()).text()).isEqualTo("enough");
    assertThat(left.call(() -> drains)).hasSize(1);
    assertThat(writes).allMatch(Future::isComplete).anyMatch(Future::failed);
    Promise<Void> late = Promise.promise();
    left.run(() -> sink.drainHandler(late::complete));
    awaitResult(late.future());
  }

  @Test
  void writerCanAbortFromWriteCallback() {
    var sink = offer();
    left.run(() -> sink.write(bytes(1)).onComplete(_ -> sink.abort(cancellation)));
    var last = left.call(() -> sink.write(bytes(1)));
    left.run(sink::end);
    assertThat(awaitFailure(collect(accept(sink)).ended()).text()).isEqualTo("enough");
    assertThat(awaitFailure(last).text()).isEqualTo("enough");
    assertNoOpenStreams();
  }

  @Test
  void notifiesHandlersSetAfterFailure() {
    var sink = offer();
    var source = accept(sink);
    left.run(() -> sink.abort(cancellation));
    assertThat(awaitFailure(collect(source).ended()).text()).isEqualTo("enough");
    var reported = new ArrayList<Throwable>();
    left.run(() -> sink.exceptionHandler(reported::add));
    assertThat(reported).containsExactly(cancellation);
  }

  @Test
  void latePeerReceivesOriginalFailure() {
    var offered = offer();
    left.run(() -> offered.abort(cancellation));
    assertThat(awaitFailure(collect(accept(offered)).ended()).text()).isEqualTo("enough");
    var listening = right.call(() -> right.multiplexer().listen(WINDOW));
    right.run(() -> listening.cancel(cancellation));
    var sink = left.call(() -> left.multiplexer().connect(listening.ticket()));
    assertThat(awaitFailure(sink.done()).text()).isEqualTo("enough");
    assertNoOpenStreams();
  }

  @Test
  void rejectsSecondAcceptOfSameOffer() {
    var sink = offer();
    var first = collect(accept(sink));
    awaitResult(left.call(() -> sink.write(bytes(1))));
    assertThat(awaitFailure(collect(accept(sink)).ended()).code()).isEqualTo(FailureCode.CONFLICT);
    left.run(sink::end);
    assertThat(awaitResult(first.ended())).isEqualTo(1);
  }

  @Test
  void throwingHandlerFailsStream() {
    var sink = offer();
    var source = accept(sink);
    Promise<Throwable> reported = Promise.promise();
    right.run(() ->
        source
            .exceptionHandler(reported::complete)
            .handler(_ -> {
              throw new IllegalStateException("a bug");
            }));
    left.run(() -> sink.write(bytes(1)));
    assertThat(awaitFailure(sink.done()).code()).isEqualTo(FailureCode.INTERNAL_ERROR);
    assertThat(KintsugiException.from(awaitResult(reported.future())).code())
        .isEqualTo(FailureCode.INTERNAL_ERROR);
  }

  @Test
  void doesNotCopyBuffersWithinJvm() {
    var sink = offer();
    var collector = collect(accept(sink));
    var buffer = bytes(7);
    left.run(() -> {
      sink.write(buffer);
      sink.end();
    });
    awaitResult(collector.ended());
    assertThat(collector.buffers).hasSize(1);
    assertThat(collector.buffers.getFirst()).isSameAs(buffer);
  }

  @Test
  void rejectsUseFromAnotherContext() {
    var sink = offer();
    assertThatThrownBy(() -> right.run(() -> sink.write(bytes(1))))
        .isInstanceOf(IllegalStateException.class);
    assertThatThrownBy(() -> left.multiplexer().offer()).isInstanceOf(IllegalStateException.class);
    assertThatThrownBy(() -> right.run(() -> left.multiplexer().listen(WINDOW)))
        .isInstanceOf(IllegalStateException.class);
  }

  @Test
  void rejectsEmptyWindow() {
    assertThatThrownBy(() -> right.run(() -> right.multiplexer().listen(0)))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void oneByteWindowTransfersAllData() {
    var sink = offer();
    var source = right.call(() -> right.multiplexer().accept(sink.offer(), 1));
    var collector = collect(source);
    left.run(() -> {
      for (int i = 0; i < 100; i++) {
        sink.write(bytes(3));
      }
      sink.end();
    });
    assertThat(awaitResult(collector.ended())).isEqualTo(300);
  }

  @Test
  void handlersInheritTraceOfCreator() {
    var traces = new ArrayList<@Nullable String>();
    var sink =
        left.call(() -> {
          TraceContext.set("push");
          return left.multiplexer().offer();
        });
    var source =
        right.call(() -> {
          TraceContext.set("take");
          return right.multiplexer().accept(sink.offer(), WINDOW);
        });
    right.run(() ->
        source
            .handler(_ -> traces.add(TraceContext.current()))
            .endHandler(_ -> traces.add(TraceContext.current())));
    Promise<String> written = Promise.promise();
    left.run(() -> {
      sink.write(bytes(WINDOW));
      sink.write(bytes(1)).onComplete(_ -> written.complete("" + TraceContext.current()));
      sink.end();
    });
    awaitResult(sink.done());
    assertThat(right.call(() -> traces)).containsExactly("take", "take", "take");
    assertThat(awaitResult(written.future())).isEqualTo("push");
  }
}
