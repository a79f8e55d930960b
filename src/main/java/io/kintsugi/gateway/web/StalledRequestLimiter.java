package io.kintsugi.gateway.web;

import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Predicate;

/// Bounds the HTTP/2 streams that hold memory or a file while they wait for an anonymous client.
///
/// At the limit it resets the oldest stream instead of refusing the new one, so that stalled
/// streams cannot lock out other clients. Confined to one event loop.
public final class StalledRequestLimiter {
  private static final int HTTP2_ENHANCE_YOUR_CALM = 11;

  private final int limit;
  private final Predicate<HttpServerRequest> isFinished;
  private final Deque<HttpServerRequest> unfinished = new ArrayDeque<>();

  public StalledRequestLimiter(int limit, Predicate<HttpServerRequest> isFinished) {
    this.limit = limit;
    this.isFinished = isFinished;
  }

  public void admit(HttpServerRequest request) {
    if (request.version() != HttpVersion.HTTP_2) {
      return;
    }
    unfinished.removeIf(isFinished);
    if (unfinished.size() >= limit) {
      unfinished.removeFirst().response().reset(HTTP2_ENHANCE_YOUR_CALM);
    }
    unfinished.addLast(request);
  }
}
