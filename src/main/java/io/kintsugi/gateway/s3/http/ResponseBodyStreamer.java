package io.kintsugi.gateway.s3.http;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.gateway.web.DownloadWindow;
import io.kintsugi.gateway.web.ResponseBodyWriter;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// Streams object data into an HTTP response. Headers are sent with the first data, so an early
/// failure still produces an error status. A later failure closes the connection, so a truncated
/// body never appears complete.
public final class ResponseBodyStreamer {
  /// Data that arrived before the response starts is written in batches of about this size.
  private static final int MAX_BATCH_BYTES = 512 * 1024;

  private final S3Exchange exchange;
  private final DownloadWindow window;
  private final ByteStreamSource source;
  private final int status;
  private final Map<String, String> headers;
  private final long lengthBytes;
  private List<Buffer> batch = new ArrayList<>();
  private int batchBytes;
  private boolean starting;
  private long sentBytes;
  private boolean headersSent;

  public ResponseBodyStreamer(
      S3Exchange exchange,
      DownloadWindow window,
      int status,
      Map<String, String> headers,
      long lengthBytes) {
    this.exchange = exchange;
    this.window = window;
    source = window.source();
    this.status = status;
    this.headers = headers;
    this.lengthBytes = lengthBytes;
  }

  public void start() {
    source.exceptionHandler(exchange::fail);
    source.endHandler(_ -> onEnd());
    starting = true;
    source.handler(this::onData);
    source.resume();
    starting = false;
    writeBatch();
  }

  private void sendHeadersOnce() {
    if (!headersSent) {
      headersSent = true;
      if (exchange.tryStartResponse(status)) {
        headers.forEach(exchange::putHeader);
        exchange.putHeader("Content-Length", Long.toString(lengthBytes));
      }
    }
  }

  private void onData(Buffer bytes) {
    if (exchange.isDisconnected()) {
      BufferLease.release(bytes);
      return;
    }
    sendHeadersOnce();
    sentBytes += bytes.length();
    if (sentBytes > lengthBytes) {
      abort("The object stream is longer than its declared length");
      return;
    }
    batch.add(bytes);
    batchBytes += bytes.length();
    if (!starting || batchBytes >= MAX_BATCH_BYTES || sentBytes == lengthBytes) {
      writeBatch();
    }
  }

  /// Writes the collected buffers with one system call.
  private void writeBatch() {
    if (batch.isEmpty()) {
      return;
    }
    var buffers = batch;
    batch = new ArrayList<>();
    batchBytes = 0;
    exchange.idleTracker().restart();
    ResponseBodyWriter.write(exchange.response(), window, buffers)
        .onSuccess(_ -> {
          exchange.idleTracker().suspend();
          source.resume();
        });
  }

  private void onEnd() {
    if (exchange.isDisconnected()) {
      return;
    }
    sendHeadersOnce();
    if (sentBytes != lengthBytes) {
      abort("The object stream is shorter than its declared length");
      return;
    }
    exchange.idleTracker().restart();
    exchange.response().end();
  }

  private void abort(String reason) {
    var failure = KintsugiException.of(FailureCode.INTERNAL_ERROR, reason);
    source.cancel(failure);
    exchange.fail(failure);
  }
}
