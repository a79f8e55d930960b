package io.kintsugi.gateway.s3.form;

import io.kintsugi.common.spool.SpoolFile;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.gateway.s3.form.PostPolicy.SizeRange;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.function.LongConsumer;

/// Reads the body of a form upload in two steps: the fields, and then the file. The request is
/// paused between them, and whenever the spool writes to the disk.
final class FormBodyReader {
  /// Parsed fields take about this many times their length in the request.
  private static final int FIELD_OVERHEAD_FACTOR = 4;

  private static final int BLOCK_BYTES = 128 * 1024;

  private final S3Exchange exchange;
  private final SpoolFile spool;
  private final MultipartFormParser parser;
  private final Promise<UploadForm> fields = Promise.promise();
  private final Promise<Void> file = Promise.promise();
  private SizeRange size = SizeRange.ANY;
  private LongConsumer onFileSize = _ -> {};
  private boolean paused = true;
  private boolean ended;

  FormBodyReader(S3Exchange exchange, SpoolFile spool) {
    this.exchange = exchange;
    this.spool = spool;
    parser = new MultipartFormParser(exchange.request().getHeader("Content-Type"), spool::append);
  }

  Future<UploadForm> readFields() {
    exchange.request().handler(this::onData).endHandler(_ -> onEnd());
    exchange.onDisconnect(() -> fail(S3GatewayException.of(S3ErrorCode.INCOMPLETE_BODY)));
    exchange.idleTracker().onIdle(() -> fail(S3GatewayException.of(S3ErrorCode.REQUEST_TIMEOUT)));
    if (exchange.awaitsContinue()) {
      exchange.sendContinue();
    }
    resume();
    return fields.future();
  }

  /// Completes when the whole file is in the spool and the request has ended.
  ///
  /// @param sizeListener receives how much of the file has arrived, and throws to refuse it
  Future<Void> readFile(SizeRange allowedSize, LongConsumer sizeListener) {
    size = allowedSize;
    onFileSize = sizeListener;
    size.checkMax(spool.sizeBytes());
    if (exchange.isBodyThrottled()) {
      exchange.body().handler(this::onData).endHandler(_ -> onEnd());
    }
    resume();
    return file.future();
  }

  /// Returns how much of the file may be in memory. A throttled body arrives in pieces of the right
  /// size.
  int blockBytes() {
    return exchange.isBodyThrottled() ? 1 : BLOCK_BYTES;
  }

  private void onData(Buffer bytes) {
    if (file.future().isComplete()) {
      return;
    }
    exchange.idleTracker().recordProgress(bytes.length());
    try {
      parser.parse(bytes.getBytes());
      size.checkMax(spool.sizeBytes());
      onFileSize.accept(spool.sizeBytes());
    } catch (S3GatewayException | KintsugiException error) {
      fail(error);
      return;
    }
    var form = parser.form();
    if (form == null) {
      exchange
          .idleTracker()
          .setBufferedBodyBytes(FIELD_OVERHEAD_FACTOR * exchange.request().bytesRead());
    } else if (!fields.future().isComplete()) {
      pause();
      fields.complete(form);
    } else if (spool.unflushedBytes() >= blockBytes()) {
      pause();
      spool.flush().onSuccess(_ -> resume()).onFailure(this::fail);
    }
  }

  private void onEnd() {
    ended = true;
    if (!paused) {
      finish();
    }
  }

  private void finish() {
    exchange.idleTracker().suspend();
    try {
      parser.finish();
      size.checkMin(spool.sizeBytes());
    } catch (S3GatewayException error) {
      fail(error);
      return;
    }
    file.tryComplete();
  }

  private void pause() {
    paused = true;
    exchange.idleTracker().suspend();
    exchange.body().pause();
  }

  private void resume() {
    paused = false;
    if (ended) {
      finish();
    } else {
      exchange.idleTracker().resume();
      exchange.body().resume();
    }
  }

  private void fail(Throwable cause) {
    file.tryFail(cause);
    fields.tryFail(cause);
  }
}
