package io.kintsugi.common.transfer;

import io.kintsugi.common.spool.SpoolFile;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.diagnostics.ProcessMeters;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.core.stream.StreamTransport;
import io.micrometer.core.instrument.Counter;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Passes a body stream to a writer, directly if there is memory for it and otherwise through the
/// disk.
///
/// A direct upload keeps its memory for as long as the client takes. A staged one receives a frame
/// at a time into a [SpoolFile], and needs the memory only to store what has arrived: a segment of
/// an object, or a whole part or file. After each segment it tries the direct way again.
public final class UploadReceiver {
  /// How long an upload waits for others that are making progress, which is cheaper than staging.
  private static final Duration DIRECT_WAIT = Duration.ofSeconds(2);

  /// How long an upload waits if it cannot be staged. It is less than clients usually wait.
  private static final Duration LAST_RESORT_WAIT = Duration.ofSeconds(20);

  /// Any credit admits a whole frame, so this window admits one at a time.
  private static final int STAGING_WINDOW_BYTES = 1;

  private static final int REPLAY_BYTES = 256 * 1024;

  /// How uploads are staged.
  ///
  /// @param segmentBytes the size of a staged segment; a multiple of 256 KiB
  public record Staging(Supplier<SpoolFile> spools, Counter stagedBytes, long segmentBytes) {
    public static final long DEFAULT_SEGMENT_BYTES = 32 << 20;

    public static Staging of(Vertx vertx, Path directory, long segmentBytes) {
      return new Staging(
          () -> new SpoolFile(vertx, directory),
          Counter.builder("kintsugi.transfer.staged.bytes")
              .description("Bytes of uploads that were staged for lack of memory")
              .register(ProcessMeters.registry(vertx)),
          segmentBytes);
    }
  }

  private enum StagingEnd {
    SEGMENT_FULL,
    BODY_ENDED,
    DISK_FAILED
  }

  private final RuntimeEnvironment env;
  private final Staging staging;
  private final StreamOffer offer;
  private final UploadTarget writer;
  private final WriteMemory memory;
  private final RequestWaits.Stopwatch clientWait = RequestWaits.at(RequestWaits.CLIENT);

  /// Null until the sender gets its first credit, which tells the client to send its body.
  private @Nullable ByteStreamSource body;

  /// The rest of the frame that completed the last staged segment.
  private Buffer excess = Buffer.buffer(0);

  public UploadReceiver(
      RuntimeEnvironment env,
      Staging staging,
      StreamOffer offer,
      UploadTarget writer,
      WriteMemory memory) {
    this.env = env;
    this.staging = staging;
    this.offer = offer;
    this.writer = writer;
    this.memory = memory;
  }

  /// Completes when the stream has ended and the writer has accepted all of it.
  public Future<Void> run() {
    return SequentialFutures.repeat(this::receiveNext).onFailure(this::cancel);
  }

  /// Like [#run], after a step that may take longer than an offer stays valid. The sender can send
  /// one frame in the meantime.
  public Future<Void> runAfter(Future<?> preparation) {
    accept(STAGING_WINDOW_BYTES);
    return preparation.onFailure(this::cancel).compose(_ -> run());
  }

  private void cancel(Throwable cause) {
    if (body != null) {
      body.cancel(KintsugiException.from(cause));
    }
  }

  public static KintsugiException bodyTooLong() {
    return KintsugiException.invalid(
        "The body is longer than its declared size", FailureReason.INCOMPLETE_BODY);
  }

  public static KintsugiException wrongMd5() {
    return KintsugiException.invalid(
        "The Content-MD5 you specified did not match what was received.",
        FailureReason.CHECKSUM_MISMATCH);
  }

  /// Returns the text that the stream ended with.
  public @Nullable String trailer() {
    return body == null ? null : body.trailer();
  }

  /// Receives the rest of the body or one segment, and returns whether there is more.
  private Future<Boolean> receiveNext() {
    return memory
        .reserveForClient(memory.isWorthWaitingForClient() ? DIRECT_WAIT : Duration.ZERO)
        .compose(
            _ -> writer.open().compose(_ -> writeRest()).map(false),
            _ -> {
              var spool = staging.spools().get();
              return stageAndWrite(spool).onComplete(_ -> spool.close());
            });
  }

  private Future<Boolean> stageAndWrite(SpoolFile spool) {
    return new SegmentStager(spool)
        .run()
        .compose(end ->
            switch (end) {
              case SEGMENT_FULL ->
                  memory
                      .reserve()
                      .compose(_ -> writer.openFor(staging.segmentBytes()))
                      .compose(_ -> replay(spool))
                      .compose(_ -> writer.suspend())
                      .onSuccess(_ -> memory.release())
                      .map(true);
              case BODY_ENDED -> memory.reserve().compose(_ -> writeRestAfter(spool));
              case DISK_FAILED ->
                  memory.reserveForClient(LAST_RESORT_WAIT).compose(_ -> writeRestAfter(spool));
            });
  }

  private Future<Boolean> writeRestAfter(SpoolFile spool) {
    return writer.open().compose(_ -> replay(spool)).compose(_ -> writeRest()).map(false);
  }

  private Future<Void> replay(SpoolFile spool) {
    return SequentialFutures.repeat(() ->
            spool
                .take(REPLAY_BYTES)
                .compose(bytes ->
                    bytes.length() == 0
                        ? Future.succeededFuture(false)
                        : writer.write(bytes).map(true)))
        .onComplete(_ -> spool.close());
  }

  private Buffer takeExcess() {
    var bytes = excess;
    excess = Buffer.buffer(0);
    return bytes;
  }

  /// Returns the paused stream.
  private ByteStreamSource accept(int windowBytes) {
    if (body == null) {
      body = env.streams().accept(offer, windowBytes);
      body.pause();
      body.closed().onComplete(_ -> memory.cancelWait());
    }
    return body;
  }

  private Future<Void> writeRest() {
    var source = accept(StreamTransport.OBJECT_WINDOW_BYTES);
    source.setWindow(StreamTransport.OBJECT_WINDOW_BYTES);
    Promise<Void> ended = Promise.promise();
    source.exceptionHandler(ended::tryFail);
    source.endHandler(_ -> ended.tryComplete());
    source.handler(bytes -> write(bytes, source, ended));
    write(takeExcess(), source, ended);
    return ended.future().onComplete(_ -> clientWait.end());
  }

  /// Pauses the body while the writer is busy, which also defers the end of the stream.
  private void write(Buffer bytes, ByteStreamSource source, Promise<Void> ended) {
    source.pause();
    clientWait.end();
    var ready = bytes.length() == 0 ? Future.succeededFuture() : writer.write(bytes);
    ready.onSuccess(_ -> clientWait.begin());
    ready.onSuccess(_ -> source.resume()).onFailure(ended::tryFail);
  }

  /// Fills one spool. It leaves the end of the stream unread, because the timeout of the request
  /// starts there.
  private final class SegmentStager {
    private final SpoolFile spool;
    private final ByteStreamSource source = accept(STAGING_WINDOW_BYTES);
    private final long limitBytes = writer.bodyBytesOf(staging.segmentBytes());
    private final boolean last = limitBytes == writer.remainingBytes();
    private final Promise<StagingEnd> done = Promise.promise();
    private boolean awaitingFrame;

    SegmentStager(SpoolFile spool) {
      this.spool = spool;
    }

    Future<StagingEnd> run() {
      source.setWindow(0);
      source.exceptionHandler(done::tryFail);
      source.handler(this::onFrame);
      source.senderEnded().onSuccess(_ -> finishIfEnded());
      onFrame(takeExcess());
      return done.future().onComplete(_ -> clientWait.end());
    }

    private void onFrame(Buffer bytes) {
      awaitingFrame = false;
      clientWait.end();
      int acceptedBytes = (int) Math.min(bytes.length(), limitBytes - spool.sizeBytes());
      if (last && acceptedBytes < bytes.length()) {
        done.tryFail(bodyTooLong());
        return;
      }
      spool.append(bytes.slice(0, acceptedBytes));
      staging.stagedBytes().increment(acceptedBytes);
      excess = bytes.getBuffer(acceptedBytes, bytes.length());
      if (spool.sizeBytes() == limitBytes && !last) {
        done.tryComplete(StagingEnd.SEGMENT_FULL);
      } else if (spool.sizeBytes() == limitBytes || spool.unflushedBytes() == 0) {
        // The last frame stays in memory, so a small body never reaches the disk.
        requestFrame();
      } else {
        spool
            .flush()
            .onSuccess(_ -> requestFrame())
            .onFailure(_ -> done.tryComplete(StagingEnd.DISK_FAILED));
      }
    }

    private void requestFrame() {
      awaitingFrame = true;
      clientWait.begin();
      source.grant(STAGING_WINDOW_BYTES);
      source.fetch(1);
      finishIfEnded();
    }

    private void finishIfEnded() {
      if (awaitingFrame && source.senderEnded().isComplete()) {
        awaitingFrame = false;
        source.pause();
        done.tryComplete(StagingEnd.BODY_ENDED);
      }
    }
  }
}
