package io.kintsugi.s3.handler;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.s3.http.RequestBodyPump;
import io.kintsugi.s3.http.S3Exchange;
import io.kintsugi.s3.http.S3RequestContext;
import io.kintsugi.s3.protocol.ObjectHeaders;
import io.kintsugi.s3.protocol.ReadPreconditions;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.kintsugi.s3.protocol.S3Operation;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;

/// Takes bytes in: objects and parts. The stream to the storage is ended only when everything that
/// the client declared has been verified; until then nothing can become visible.
public final class PutHandlers {
  /// What clients call a version, where its bucket keeps versions or once did.
  public static final String VERSION_ID = "x-amz-version-id";

  private record ToSink(ByteStreamSink sink) implements RequestBodyPump.Target {
    @Override
    public void write(Buffer bytes) {
      // A write that fails has failed the stream, which is what the asker hears of.
      sink.write(bytes);
    }

    @Override
    public boolean isFull() {
      return sink.writeQueueFull();
    }

    @Override
    public void onDrain(Runnable task) {
      sink.drainHandler(_ -> task.run());
    }

    @Override
    public boolean hasFailed() {
      return sink.done().failed();
    }
  }

  private final RuntimeEnvironment env;

  public PutHandlers(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Void> putObject(S3RequestContext requested, S3Operation.PutObject put) {
    var head = requested.head();
    ObjectHeaders.refuseUnkept(head);
    long size = requested.payloadBytes();
    var info = ObjectHeaders.infoOfBody(head, size, env.clock().instant());
    return store(
            requested,
            size,
            sink ->
                env.bus()
                    .requestWithBody(
                        sink,
                        ObjectContract.PUT_OBJECT,
                        new ObjectContract.PutObject(
                            put.bucket(),
                            put.key(),
                            size,
                            info.contentType(),
                            info.headers(),
                            info.metadata(),
                            ReadPreconditions.ofTarget(head),
                            sink.offer()))
                    .map(stored -> {
                      requested.exchange().announce(VERSION_ID, stored.publicId());
                      return stored.info().etag();
                    }))
        .mapEmpty();
  }

  public Future<Void> uploadPart(S3RequestContext requested, S3Operation.UploadPart put) {
    long size = requested.payloadBytes();
    return store(
            requested,
            size,
            sink ->
                env.bus()
                    .requestWithBody(
                        sink,
                        ObjectContract.PUT_PART,
                        new ObjectContract.PutPart(
                            put.bucket(),
                            put.key(),
                            put.uploadId(),
                            put.number(),
                            size,
                            sink.offer()))
                    .map(ObjectContract.PartStored::etag))
        .mapEmpty();
  }

  /// @param ask sends the question and gives the ETag of what was stored
  public Future<Void> store(
      S3RequestContext requested, long sizeBytes, Function<ByteStreamSink, Future<String>> ask) {
    var exchange = requested.exchange();
    var checks = requested.checks(sizeBytes, true);
    var sink = env.streams().offer();
    var pump = new RequestBodyPump(env, exchange, checks, new ToSink(sink));
    exchange.onGone(() -> {
      pump.stop(KintsugiException.of(FailureCode.CANCELLED, "the client went away"));
      forsake(sink);
    });
    var stored = ask.apply(sink);
    stored.onFailure(cause -> {
      pump.stop(cause);
      if (KintsugiException.from(cause).is(FailureCode.TIMEOUT)) {
        forsake(sink);
      }
    });
    var body = pump.run();
    body.onSuccess(_ -> sink.end()).onFailure(cause -> sink.abort(reason(cause)));
    // The body's own failure comes first: the storage's would only repeat it.
    return body.compose(
        verified -> stored.onSuccess(etag -> answer(exchange, etag, verified)).mapEmpty());
  }

  /// Once the body has ended, breaking off its stream stops nothing any more.
  private void forsake(ByteStreamSink sink) {
    env.bus().publish(ObjectContract.PUT_FORSAKEN, new ObjectContract.PutForsaken(sink.offer()));
  }

  private static KintsugiException reason(Throwable cause) {
    return cause instanceof S3GatewayException error
        ? KintsugiException.of(
            FailureCode.CANCELLED, "the body was refused: " + error.code().word())
        : KintsugiException.from(cause);
  }

  private static void answer(S3Exchange exchange, String etag, Map<String, String> verified) {
    var headers = new HashMap<>(verified);
    headers.put("ETag", ObjectHeaders.quoted(etag));
    exchange.answer(200, headers);
  }
}
