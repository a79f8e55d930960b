package io.kintsugi.monitoring.alert.delivery;

import io.kintsugi.core.Secret;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClient;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpClientRequest;
import io.vertx.core.http.PoolOptions;
import io.vertx.core.http.RequestOptions;
import java.net.InetAddress;
import java.net.URI;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Posts to one webhook by the rules of [NotificationSender], but reuses its connections.
///
/// Each client has its own pool, so a slow receiver cannot occupy the connections of another.
public final class WebhookClient {
  /// Shorter than the five seconds after which common servers close an idle connection.
  private static final int KEEP_ALIVE_SECONDS = 4;

  /// The checked addresses are used for this many requests, or until one fails.
  private static final int REQUESTS_PER_LOOKUP = 1_000;

  private final NotificationSender sender;
  private final URI uri;
  private final @Nullable Secret token;
  private final HttpClient http;
  private @Nullable Future<List<InetAddress>> addresses;
  private int requests;

  WebhookClient(
      Vertx vertx, NotificationSender sender, URI uri, @Nullable Secret token, int maxConnections) {
    this.sender = sender;
    this.uri = uri;
    this.token = token;
    http =
        vertx.createHttpClient(
            new HttpClientOptions()
                .setKeepAliveTimeout(KEEP_ALIVE_SECONDS)
                .setConnectTimeout(NotificationSender.CONNECT_TIMEOUT_MILLIS),
            new PoolOptions().setHttp1MaxSize(maxConnections));
  }

  /// Makes one attempt, which fails like [NotificationSender#send].
  public Future<Void> post(String idempotencyKey, Buffer body) {
    var options =
        NotificationSender.forPost(uri, new RequestOptions())
            .putHeader("Idempotency-Key", idempotencyKey);
    if (token != null) {
      // As in MinIO, a token of two words names its own scheme.
      var text = token.reveal();
      options.putHeader("Authorization", text.contains(" ") ? text : "Bearer " + text);
    }
    return resolve()
        .compose(checked -> NotificationSender.connect(http, options, checked))
        .compose(request -> send(request, body))
        .compose(NotificationSender::checkStatus)
        .recover(cause -> {
          addresses = null;
          return Future.failedFuture(NotificationSender.describe(cause, token));
        });
  }

  private Future<List<InetAddress>> resolve() {
    if (addresses == null || ++requests % REQUESTS_PER_LOOKUP == 0) {
      addresses = sender.resolve(uri.getHost());
    }
    return addresses;
  }

  /// Discards the body of the response. Its status counts even if that body never ends.
  private static Future<Integer> send(HttpClientRequest request, Buffer body) {
    var response = request.send(body);
    return response
        .compose(head -> head.exceptionHandler(_ -> {}).end())
        .timeout(NotificationSender.RESPONSE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
        .transform(ended -> {
          if (ended.failed()) {
            request.connection().close();
          }
          return response.succeeded()
              ? Future.succeededFuture(response.result().statusCode())
              : NotificationSender.withoutResponseText(ended.cause());
        });
  }

  public void close() {
    http.close();
  }
}
