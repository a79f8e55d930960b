package io.kintsugi.gateway.web.tracing;

import io.kintsugi.core.bus.ClusterRouter;
import io.kintsugi.gateway.web.TrustedProxies;
import io.kintsugi.gateway.web.auth.TokenRedactor;
import io.opentelemetry.api.trace.StatusCode;
import io.vertx.core.Context;
import io.vertx.core.eventbus.Message;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.spi.observability.HttpRequest;
import io.vertx.core.spi.tracing.SpanKind;
import io.vertx.core.spi.tracing.TagExtractor;
import io.vertx.core.spi.tracing.VertxTracer;
import io.vertx.core.tracing.TracingPolicy;
import io.vertx.tracing.opentelemetry.Operation;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/// Keeps secrets out of spans, names bus spans after their address, and adds the request id that
/// links a trace to the log. Marks the span of a failed call as an error, which Vert.x omits.
///
/// Vert.x would record the full URL, and the query of a presigned URL is a credential. Attributes
/// are therefore dropped unless they are listed here, including any that a later version adds.
final class RedactingTracer<I, O> implements VertxTracer<I, O> {
  private static final Set<String> ALLOWED_ATTRIBUTES =
      Set.of(
          "http.request.method",
          "http.response.status_code",
          "url.path",
          "url.scheme",
          "messaging.destination.name",
          "messaging.system",
          "db.system",
          "db.query.text");
  private static final List<String> REQUEST_ID_HEADERS =
      List.of("X-Request-Id", "x-amz-request-id");

  private final VertxTracer<I, O> delegate;
  private final TrustedProxies proxies;
  private final Runnable onClose;

  RedactingTracer(VertxTracer<I, O> delegate, TrustedProxies proxies, Runnable onClose) {
    this.proxies = proxies;
    this.delegate = delegate;
    this.onClose = onClose;
  }

  @Override
  public <R> I receiveRequest(
      Context context,
      SpanKind kind,
      TracingPolicy policy,
      R request,
      String operation,
      Iterable<Map.Entry<String, String>> headers,
      TagExtractor<R> tags) {
    return delegate.receiveRequest(
        context,
        kind,
        policy,
        request,
        spanName(request, operation),
        headers,
        new AllowedTags<>(tags, true));
  }

  @Override
  public <R> void sendResponse(
      Context context, R response, I span, Throwable failure, TagExtractor<R> tags) {
    markIfFailed(
        span,
        failure != null
            || (response instanceof HttpServerResponse http && http.getStatusCode() >= 500));
    delegate.sendResponse(context, response, span, failure, new AllowedTags<>(tags, true));
  }

  @Override
  public <R> O sendRequest(
      Context context,
      SpanKind kind,
      TracingPolicy policy,
      R request,
      String operation,
      BiConsumer<String, String> headers,
      TagExtractor<R> tags) {
    return delegate.sendRequest(
        context,
        kind,
        policy,
        request,
        spanName(request, operation),
        headers,
        new AllowedTags<>(tags, false));
  }

  @Override
  public <R> void receiveResponse(
      Context context, R response, O span, Throwable failure, TagExtractor<R> tags) {
    markIfFailed(span, failure != null);
    delegate.receiveResponse(context, response, span, failure, new AllowedTags<>(tags, false));
  }

  private static void markIfFailed(@Nullable Object span, boolean failed) {
    if (failed && span instanceof Operation operation) {
      operation.span().setStatus(StatusCode.ERROR);
    }
  }

  @Override
  public void close() {
    delegate.close();
    onClose.run();
  }

  private static String spanName(Object request, String operation) {
    if (!(request instanceof Message<?> message)) {
      return operation;
    }
    // A message for another node is addressed to that node's inbox.
    var target = message.headers().get(ClusterRouter.TO_HEADER);
    return target == null ? message.address() : target;
  }

  /// Filters the tags of one request or response.
  private final class AllowedTags<R> implements TagExtractor<R> {
    private final TagExtractor<R> source;
    private final boolean isServer;
    private @Nullable List<Map.Entry<String, String>> tags;

    AllowedTags(TagExtractor<R> source, boolean isServer) {
      this.isServer = isServer;
      this.source = source;
    }

    @Override
    public int len(R subject) {
      return tags(subject).size();
    }

    @Override
    public String name(R subject, int index) {
      return tags(subject).get(index).getKey();
    }

    @Override
    public String value(R subject, int index) {
      return tags(subject).get(index).getValue();
    }

    private List<Map.Entry<String, String>> tags(R subject) {
      if (tags == null) {
        tags = filter(subject);
      }
      return tags;
    }

    private List<Map.Entry<String, String>> filter(R subject) {
      var allowed = new ArrayList<Map.Entry<String, String>>();
      source.extractTo(
          subject,
          (name, value) -> {
            if (value != null && ALLOWED_ATTRIBUTES.contains(name)) {
              allowed.add(Map.entry(name, TokenRedactor.redactPath(value)));
            }
          });
      if (isServer && subject instanceof HttpRequest request) {
        var client = proxies.clientOf(request.remoteAddress(), false, request.headers());
        allowed.add(Map.entry("client.address", client.addressText()));
      }
      if (subject instanceof HttpServerResponse response) {
        for (var header : REQUEST_ID_HEADERS) {
          var id = response.headers().get(header);
          if (id != null) {
            allowed.add(Map.entry("kintsugi.request_id", id));
          }
        }
      }
      return allowed;
    }
  }
}
