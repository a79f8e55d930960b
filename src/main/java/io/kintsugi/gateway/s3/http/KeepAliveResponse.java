package io.kintsugi.gateway.s3.http;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.time.Duration;

/// Prevents client timeouts during slow operations. Like S3, it sends status 200 after one interval
/// and then periodic spaces. A later failure is reported in the XML body, where clients of these
/// operations expect it.
public final class KeepAliveResponse {
  private final RuntimeEnvironment env;
  private final Duration interval;

  public KeepAliveResponse(RuntimeEnvironment env, Duration interval) {
    this.env = env;
    this.interval = interval;
  }

  public Future<Void> respond(S3Exchange exchange, Future<XmlWriter> document) {
    return respond(exchange, document, Future.succeededFuture(() -> {}));
  }

  /// Sends no early response until the result is known well enough to describe it.
  ///
  /// @param addHeaders supplies the step that adds the headers of an early response
  public Future<Void> respond(
      S3Exchange exchange, Future<XmlWriter> document, Future<Runnable> addHeaders) {
    var timer =
        env.every(
            interval,
            () -> {
              if (addHeaders.succeeded()) {
                addHeaders.result().run();
                exchange.sendKeepAlive();
              }
            });
    return document
        .onComplete(_ -> timer.cancel())
        .onSuccess(xml -> exchange.respond(200, xml))
        .mapEmpty();
  }
}
