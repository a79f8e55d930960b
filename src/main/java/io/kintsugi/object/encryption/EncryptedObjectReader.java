package io.kintsugi.object.encryption;

import io.kintsugi.common.encryption.CipherLayout.ReadPlan;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.ObjectContract.ObjectOpened;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.ByteRange;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTicket;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.Handler;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.function.BiFunction;
import java.util.function.Function;

/// Reads a plaintext range of an encrypted object through the ordinary read path, which handles
/// only ciphertext.
public final class EncryptedObjectReader {
  private static final int WINDOW_BYTES = StreamTransport.SHARD_WINDOW_BYTES;

  private final RuntimeEnvironment env;
  private final DataKey key;
  private final ReadPlan plan;

  public EncryptedObjectReader(
      RuntimeEnvironment env, ObjectEntry entry, DataKey key, ByteRange.Slice range) {
    this.env = env;
    this.key = key;
    plan = EncryptionMetadata.layout(entry.info()).plan(range);
  }

  /// Returns the memory that decryption adds to a read of this length, or 0 for a plain object.
  public static long memoryBytes(ObjectEntry entry, long lengthBytes) {
    return EncryptionMetadata.isEncrypted(entry.info().headers())
        ? CipherStream.memoryBytes(lengthBytes) + Math.min(lengthBytes, WINDOW_BYTES)
        : 0;
  }

  /// Passes the plaintext to `writer`, one buffer at a time.
  ///
  /// @param storedReader passes a range of stored bytes to a function, one buffer at a time
  public Future<Void> transferTo(
      Function<Buffer, Future<Void>> writer,
      BiFunction<ByteRange.Slice, Function<Buffer, Future<Void>>, Future<Void>> storedReader) {
    var stream = new DecryptingStream(env, key, plan, writer);
    var header = plan.header();
    var started =
        header == null ? Future.succeededFuture() : storedReader.apply(header, stream::write);
    return started
        .compose(_ -> storedReader.apply(plan.body(), stream::write))
        .compose(_ -> stream.finish());
  }

  /// Streams the plaintext to `destination`. Responds once the stored bytes are open.
  ///
  /// @param storedReader streams a range of stored bytes to a ticket
  public Future<ObjectOpened> sendTo(
      StreamTicket destination,
      BiFunction<ByteRange.Slice, StreamTicket, Future<ObjectOpened>> storedReader) {
    return readHeader(storedReader)
        .compose(header -> {
          var source = env.streams().listen(WINDOW_BYTES);
          source.pause();
          return storedReader
              .apply(plan.body(), source.ticket())
              .onFailure(cause -> source.cancel(KintsugiException.from(cause)))
              .map(opened -> {
                pump(header, source, env.streams().connect(destination));
                return opened.withRange(plan.plaintext());
              });
        });
  }

  /// Returns an empty buffer if the body includes the header.
  private Future<Buffer> readHeader(
      BiFunction<ByteRange.Slice, StreamTicket, Future<ObjectOpened>> storedReader) {
    var header = Buffer.buffer(0);
    var range = plan.header();
    if (range == null) {
      return Future.succeededFuture(header);
    }
    var source = env.streams().listen(WINDOW_BYTES);
    Promise<Buffer> received = Promise.promise();
    source.exceptionHandler(received::tryFail);
    source.endHandler(_ -> received.tryComplete(header));
    source.handler(bytes -> {
      header.appendBuffer(bytes);
      BufferLease.release(bytes);
    });
    return storedReader
        .apply(range, source.ticket())
        .onFailure(cause -> source.cancel(KintsugiException.from(cause)))
        .compose(_ -> received.future());
  }

  private void pump(Buffer header, ByteStreamSource source, ByteStreamSink sink) {
    var stream = new DecryptingStream(env, key, plan, bytes -> send(sink, bytes));
    Handler<Throwable> abort = cause -> sink.abort(KintsugiException.from(cause));
    Handler<Buffer> decrypt =
        bytes -> {
          var ready = stream.write(bytes);
          BufferLease.release(bytes);
          if (!ready.succeeded()) {
            source.pause();
            ready.onSuccess(_ -> source.resume()).onFailure(abort);
          }
        };
    sink.done().onFailure(cause -> source.cancel(KintsugiException.from(cause)));
    decrypt.handle(header);
    source.exceptionHandler(abort);
    source.endHandler(_ -> stream.finish().onSuccess(_ -> sink.end()).onFailure(abort));
    source.handler(decrypt);
    source.resume();
  }

  private static Future<Void> send(ByteStreamSink sink, Buffer bytes) {
    if (bytes.length() > 0) {
      sink.write(bytes);
    }
    if (sink.done().failed()) {
      return sink.done();
    }
    if (!sink.writeQueueFull()) {
      return Future.succeededFuture();
    }
    Promise<Void> drained = Promise.promise();
    sink.drainHandler(_ -> drained.tryComplete());
    return drained.future();
  }
}
