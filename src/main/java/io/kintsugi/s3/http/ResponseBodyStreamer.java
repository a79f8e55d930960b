package io.kintsugi.s3.http;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSource;
import io.vertx.core.buffer.Buffer;
import java.util.Map;

/// Streams object data into an HTTP response. Headers are sent with the first data, so an early
/// failure still produces an error status. A later failure closes the connection, so a truncated
/// body never appears complete.
public final class ResponseBodyStreamer {
  private final S3Exchange exchange;
  private final ByteStreamSource source;
  private final int status;
  private final Map<String, String> headers;
  private final long lengthBytes;
  private long sentBytes;
  private boolean begun;

  public ResponseBodyStreamer(
      S3Exchange exchange,
      ByteStreamSource source,
      int status,
      Map<String, String> headers,
      long lengthBytes) {
    this.exchange = exchange;
    this.source = source;
    this.status = status;
    this.headers = headers;
    this.lengthBytes = lengthBytes;
  }

  public void start() {
    // Set this first: an already failed source ends the response as soon as it has an exception
    // handler.
    exchange.response().drainHandler(_ -> drained());
    source.exceptionHandler(exchange::fail);
    source.endHandler(_ -> end());
    source.handler(this::pass);
    source.resume();
  }

  private void begin() {
    if (!begun) {
      begun = true;
      if (exchange.begin(status)) {
        headers.forEach(exchange::header);
        exchange.header("Content-Length", Long.toString(lengthBytes));
      }
    }
  }

  private void pass(Buffer bytes) {
    if (exchange.isGone()) {
      return;
    }
    begin();
    sentBytes += bytes.length();
    if (sentBytes > lengthBytes) {
      breakOff("The object stream is longer than its declared length");
      return;
    }
    exchange.response().write(bytes).onSuccess(_ -> BufferLease.giveBack(bytes));
    if (exchange.response().writeQueueFull()) {
      source.pause();
      exchange.activity().theirs();
    }
  }

  private void drained() {
    exchange.activity().ours();
    source.resume();
  }

  private void end() {
    if (exchange.isGone()) {
      return;
    }
    begin();
    if (sentBytes != lengthBytes) {
      breakOff("The object stream is shorter than its declared length");
      return;
    }
    exchange.activity().theirs();
    exchange.response().end();
  }

  private void breakOff(String why) {
    var failure = KintsugiException.of(FailureCode.INTERNAL_ERROR, why);
    source.cancel(failure);
    exchange.fail(failure);
  }
}
