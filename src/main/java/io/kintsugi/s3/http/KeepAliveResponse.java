package io.kintsugi.s3.http;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.time.Duration;

/// An answer that may take longer than clients wait in silence. After a while its head goes out as
/// a success and spaces follow, as S3 does it; a failure after that stands in the document, where
/// clients of these operations look for it.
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
