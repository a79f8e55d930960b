package io.kintsugi.s3.http;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.time.Duration;

/// Prevents client timeouts during slow operations. Like S3, it sends status 200 after one interval
/// and then periodic spaces. A later failure is reported in the XML body, where clients of these
/// operations expect it.
public final class KeepAliveResponse {
  private final RuntimeEnvironment env;
  private final Duration quiet;

  public KeepAliveResponse(RuntimeEnvironment env, Duration quiet) {
    this.env = env;
    this.quiet = quiet;
  }

  public Future<Void> answer(S3Exchange exchange, Future<XmlWriter> document) {
    var timer = env.every(quiet, exchange::keepAlive);
    return document
        .onComplete(_ -> timer.cancel())
        .onSuccess(xml -> exchange.answer(200, xml))
        .mapEmpty();
  }
}
