package io.kintsugi.core;

import io.kintsugi.core.stream.BusStreamSink;
import io.kintsugi.core.stream.BusStreamSource;
import io.kintsugi.core.stream.StreamMultiplexer.Timeouts;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.testing.InProcessCluster;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import java.util.concurrent.TimeUnit;

/// A child process that streams more data than fits in its heap to a slow reader.
public final class SlowReaderProcess {
  private static final int WINDOW_BYTES = StreamTransport.OBJECT_WINDOW_BYTES;
  private static final int CHUNK_BYTES = 256 * 1024;

  /// The reader pauses after each burst.
  private static final int BURST_BYTES = 8 << 20;

  private static final int PAUSE_MILLIS = 20;

  private final Promise<Void> ended = Promise.promise();
  private final long sizeBytes;
  private final BusStreamSink sink;
  private final BusStreamSource source;
  private long writtenBytes;
  private long receivedBytes;
  private long nextPauseBytes = BURST_BYTES;

  private SlowReaderProcess(long sizeBytes, BusStreamSource source, BusStreamSink sink) {
    this.sizeBytes = sizeBytes;
    this.source = source;
    this.sink = sink;
  }

  /// Prints the number of received bytes and the peak number of buffered bytes.
  ///
  /// @param arguments the number of bytes to stream, then `one` or `two` for the number of nodes
  public static void main(String[] arguments) throws Exception {
    long sizeBytes = Long.parseLong(arguments[0]);
    boolean clustered = arguments[1].equals("two");
    var cluster = new InProcessCluster();
    var leftNode = clustered ? cluster.addNode("left") : Vertx.vertx();
    var rightNode = clustered ? cluster.addNode("right") : leftNode;
    var left = StreamTestVerticle.deploy(leftNode, "left", Timeouts.DEFAULT);
    var right =
        StreamTestVerticle.deploy(rightNode, clustered ? "right" : "left", Timeouts.DEFAULT);
    var source = right.call(() -> (BusStreamSource) right.multiplexer().listen(WINDOW_BYTES));
    var sink = left.call(() -> (BusStreamSink) left.multiplexer().connect(source.ticket()));
    var reader = new SlowReaderProcess(sizeBytes, source, sink);
    right.run(() -> reader.read(rightNode));
    left.run(reader::write);
    reader.ended.future().await(60, TimeUnit.SECONDS);
    System.out.println(reader.receivedBytes + " " + source.peakBufferedBytes());
    leftNode.close().await(10, TimeUnit.SECONDS);
    rightNode.close().await(10, TimeUnit.SECONDS);
  }

  private void write() {
    while (!sink.writeQueueFull() && writtenBytes < sizeBytes) {
      sink.write(Buffer.buffer(new byte[CHUNK_BYTES]));
      writtenBytes += CHUNK_BYTES;
    }
    if (writtenBytes < sizeBytes) {
      sink.drainHandler(_ -> write());
    } else {
      sink.end();
    }
  }

  private void read(Vertx vertx) {
    source
        .exceptionHandler(ended::tryFail)
        .endHandler(_ -> ended.tryComplete())
        .handler(bytes -> {
          receivedBytes += bytes.length();
          if (receivedBytes >= nextPauseBytes) {
            nextPauseBytes += BURST_BYTES;
            source.pause();
            vertx.setTimer(PAUSE_MILLIS, _ -> source.resume());
          }
        });
  }
}
