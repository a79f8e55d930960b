package io.kintsugi.driver.s3.client;

import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClient;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpClientRequest;
import io.vertx.core.http.HttpClientResponse;
import io.vertx.core.http.HttpClosedException;
import io.vertx.core.http.PoolOptions;
import io.vertx.core.http.RequestOptions;
import io.vertx.core.net.PemTrustOptions;
import java.time.Clock;
import java.time.Duration;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// An asynchronous HTTP client that signs and sends requests for one bucket.
///
/// It retries only after a redirect, a region or clock correction, or, for retryable requests, a
/// closed connection or an unreachable redirect target. All other failures are left to the caller.
public final class S3HttpClient {
  private static final Logger LOG = LoggerFactory.getLogger(S3HttpClient.class);
  private static final Duration SKEW_TOLERATED = Duration.ofMinutes(2);
  private static final Duration CONNECT = Duration.ofSeconds(10);
  private static final Duration KEEP_ALIVE = Duration.ofSeconds(15);

  /// The first attempt plus one retry each for a redirect, clock skew and a closed connection.
  private static final int ATTEMPTS = 4;

  /// The maximum size of a received body chunk.
  private static final int CHUNK_BYTES = 64 << 10;

  /// The default limit for a buffered response body.
  public static final int RESPONSE_BYTES_MAX = 8 << 20;

  private final Vertx vertx;
  private final S3DriverSettings settings;
  private final Clock clock;
  private final S3RequestSigner signer;
  private final HttpClient http;

  /// All network callbacks run on this context, in order.
  private final Context context;

  private final Set<Promise<?>> underWay = ConcurrentHashMap.newKeySet();
  private volatile S3Endpoint target;
  private volatile String region;
  private volatile Duration skew = Duration.ZERO;
  private volatile boolean closed;

  public S3HttpClient(Vertx vertx, S3DriverSettings settings, Clock clock) {
    this.vertx = vertx;
    this.settings = settings;
    this.clock = clock;
    signer =
        new S3RequestSigner(settings.accessKey(), settings.secretKey(), settings.sessionToken());
    target = S3Endpoint.of(settings);
    region = settings.region();
    http = vertx.createHttpClient(options(settings), pool(settings));
    context = contextOf(vertx);
  }

  /// Uses a new thread to obtain a separate context, keeping S3 traffic off the calling verticle's.
  private static Context contextOf(Vertx vertx) {
    var made = new CompletableFuture<Context>();
    Thread.ofPlatform()
        .daemon()
        .name("s3-context")
        .start(() -> made.complete(vertx.getOrCreateContext()));
    return made.join();
  }

  private static HttpClientOptions options(S3DriverSettings settings) {
    var connect = CONNECT.compareTo(settings.timeout()) < 0 ? CONNECT : settings.timeout();
    var options =
        new HttpClientOptions()
            .setConnectTimeout((int) connect.toMillis())
            .setKeepAliveTimeout((int) KEEP_ALIVE.toSeconds())
            .setMaxChunkSize(CHUNK_BYTES)
            .setDecompressionSupported(false);
    var certificates = settings.certificates();
    if (certificates != null) {
      options.setTrustOptions(new PemTrustOptions().addCertPath(certificates.toString()));
    }
    return options;
  }

  private static PoolOptions pool(S3DriverSettings settings) {
    return new PoolOptions().setHttp1MaxSize(settings.connections());
  }

  Duration timeout() {
    return settings.timeout();
  }

  public boolean isClosed() {
    return closed;
  }

  /// Sends a buffered request and reads the complete response.
  public Future<S3ClientResponse> send(S3ClientRequest request) {
    return send(request, RESPONSE_BYTES_MAX, settings.timeout());
  }

  /// @param maxBytes a longer response body fails the request
  public Future<S3ClientResponse> send(S3ClientRequest request, int maxBytes, Duration timeout) {
    return attempt(
        request,
        response -> collect(response, maxBytes, false),
        response -> response,
        timeout,
        ATTEMPTS);
  }

  /// Sends a range request and truncates the body to `bytes`, since some servers send more.
  public Future<S3ClientResponse> range(S3ClientRequest request, int bytes) {
    return attempt(
        request,
        response -> collect(response, bytes, true),
        response -> response,
        settings.timeout(),
        ATTEMPTS);
  }

  /// A response whose body is streamed.
  ///
  /// @param download null for an error response
  public record Opened(S3ClientResponse response, @Nullable S3ResponseBody download) {}

  public Future<Opened> open(S3ClientRequest request) {
    return attempt(request, this::open, Opened::response, settings.timeout(), ATTEMPTS);
  }

  private Future<Opened> open(HttpClientResponse response) {
    if (response.statusCode() / 100 != 2) {
      return collect(response, RESPONSE_BYTES_MAX, false).map(answer -> new Opened(answer, null));
    }
    var answer = new S3ClientResponse(response.statusCode(), response.headers(), Buffer.buffer());
    return Future.succeededFuture(
        new Opened(answer, S3ResponseBody.of(context, response, settings.timeout())));
  }

  private <T> Future<T> attempt(
      S3ClientRequest request,
      Function<HttpClientResponse, Future<T>> reading,
      Function<T, S3ClientResponse> response,
      Duration timeout,
      int left) {
    return exchange(request, reading, timeout)
        .transform(done -> {
          boolean understood = done.succeeded();
          boolean returned = !understood && returned();
          boolean again =
              left > 1
                  && !closed
                  && (understood
                      ? learn(response.apply(done.result()))
                      : request.isHarmless()
                          && (returned || done.cause() instanceof HttpClosedException));
          if (again) {
            return attempt(request, reading, response, timeout, left - 1);
          }
          return understood
              ? Future.succeededFuture(done.result())
              : Future.failedFuture(done.cause());
        });
  }

  private <T> Future<T> exchange(
      S3ClientRequest request, Function<HttpClientResponse, Future<T>> reading, Duration timeout) {
    Promise<T> promise = Promise.promise();
    var sent = new AtomicReference<@Nullable HttpClientRequest>();
    underWay.add(promise);
    long timer =
        vertx.setTimer(
            timeout.toMillis(), _ -> promise.tryFail(new TimeoutException("request timed out")));
    var options = options(request);
    context.runOnContext(_ -> exchange(request, options, reading, promise, sent));
    if (closed) {
      promise.tryFail(new HttpClosedException("the driver is closed"));
    }
    return promise
        .future()
        .onComplete(done -> {
          underWay.remove(promise);
          vertx.cancelTimer(timer);
          var opened = sent.get();
          if (done.failed() && opened != null) {
            context.runOnContext(_ -> opened.reset());
          }
        });
  }

  private <T> void exchange(
      S3ClientRequest request,
      RequestOptions options,
      Function<HttpClientResponse, Future<T>> reading,
      Promise<T> promise,
      AtomicReference<@Nullable HttpClientRequest> sent) {
    http.request(options)
        .compose(opened -> {
          if (promise.future().isComplete()) {
            opened.reset();
            return Future.<HttpClientResponse>failedFuture(new TimeoutException("request timed out waiting for a connection"));
          }
          sent.set(opened);
          told(opened);
          var body = request.body();
          // Servers require `Content-Length: 0` on a PUT or POST without a body.
          boolean silent = body == null && request.isHarmless();
          return silent ? opened.send() : opened.send(body == null ? Buffer.buffer() : body);
        })
        .compose(reading)
        .onComplete(promise::tryComplete, promise::tryFail);
  }

  /// Starts a request with a streamed body.
  public Future<S3RequestBody> upload(S3ClientRequest request) {
    Promise<S3RequestBody> promise = Promise.promise();
    var options = options(request);
    context.runOnContext(_ -> http.request(options).map(this::upload).onComplete(promise));
    return promise
        .future()
        .onSuccess(upload -> {
          if (closed) {
            upload.abort();
          }
        });
  }

  /// Only logs, because the response future reports the same failure.
  private static void told(HttpClientRequest opened) {
    opened.exceptionHandler(cause -> LOG.trace("S3 request failed", cause));
  }

  private S3RequestBody upload(HttpClientRequest opened) {
    told(opened);
    var answer =
        opened
            .response()
            .compose(response -> collect(response, RESPONSE_BYTES_MAX, false))
            .onSuccess(this::learn);
    return new S3RequestBody(context, opened, answer, settings.timeout());
  }

  private RequestOptions options(S3ClientRequest request) {
    var at = target;
    var path = at.path(request.key());
    var query = S3RequestSigner.query(request.query());
    var signed =
        signer.sign(
            request.method().name(),
            path,
            query,
            request.header("host", at.authority()).headers(),
            request.payload(),
            region,
            clock.instant().plus(skew));
    var options =
        new RequestOptions()
            .setMethod(request.method())
            .setHost(at.host())
            .setPort(at.port())
            .setSsl(at.tls())
            .setURI(query.isEmpty() ? path : path + "?" + query)
            .setFollowRedirects(false)
            .setConnectTimeout(settings.timeout().toMillis());
    signed.forEach(options::putHeader);
    return options;
  }

  /// @param truncate true to truncate an oversized body instead of failing
  private static Future<S3ClientResponse> collect(
      HttpClientResponse response, int maxBytes, boolean cut) {
    Promise<S3ClientResponse> promise = Promise.promise();
    var body = Buffer.buffer();
    response.handler(bytes -> {
      boolean good = response.statusCode() / 100 == 2;
      boolean more = body.length() + bytes.length() > (good ? maxBytes : RESPONSE_BYTES_MAX);
      if (more && cut && good) {
        body.appendBuffer(bytes, 0, maxBytes - body.length());
        promise.tryComplete(new S3ClientResponse(response.statusCode(), response.headers(), body));
        response.request().reset();
      } else if (more) {
        promise.tryFail(new IllegalStateException("the response exceeds the size limit"));
      } else {
        body.appendBuffer(bytes);
      }
    });
    response.exceptionHandler(promise::tryFail);
    response.endHandler(_ ->
        promise.tryComplete(new S3ClientResponse(response.statusCode(), response.headers(), body)));
    return promise.future();
  }

  /// Adopts the endpoint, region or time from an error response. Returns whether any changed.
  private boolean learn(S3ClientResponse response) {
    return switch (response.status()) {
      case 301, 302, 307, 308 -> moved(response);
      case 400 -> relocated(response);
      case 403 -> refused(response);
      default -> false;
    };
  }

  /// Reverts to the configured endpoint after a transport failure, so that it can redirect again.
  /// Returns false if it was already in use.
  private boolean returned() {
    var home = S3Endpoint.of(settings);
    boolean away = !target.equals(home);
    target = home;
    return away;
  }

  /// Ignores redirects that do not come from an S3 server, such as a captive portal's.
  private boolean moved(S3ClientResponse response) {
    var before = target;
    var problem = S3ResponseParser.problem(response.body());
    boolean known =
        !problem.code().isEmpty()
            || response.headers().names().stream()
                .anyMatch(name -> name.toLowerCase(Locale.ROOT).startsWith("x-amz-"));
    if (!known) {
      return false;
    }
    var next = before.redirected(settings, response.header("location"), problem.endpoint());
    boolean elsewhere = next != null && !next.equals(before);
    if (elsewhere) {
      target = Objects.requireNonNull(next);
      LOG.info("Following S3 redirect bucket={} host={}", settings.bucket(), next.host());
    }
    boolean otherRegion = relocated(response);
    return otherRegion || elsewhere;
  }

  private boolean relocated(S3ClientResponse response) {
    var said = response.header("x-amz-bucket-region");
    var found = said.isEmpty() ? S3ResponseParser.problem(response.body()).region() : said;
    boolean elsewhere = !found.isEmpty() && !found.equals(region);
    if (elsewhere) {
      region = found;
      LOG.info("Switching S3 signing region bucket={} region={}", settings.bucket(), found);
    }
    return elsewhere;
  }

  private boolean refused(S3ClientResponse response) {
    boolean otherRegion = relocated(response);
    boolean otherTime = retimed(response);
    return otherRegion || otherTime;
  }

  private boolean retimed(S3ClientResponse response) {
    var there = response.date("date");
    if (there == null) {
      return false;
    }
    var found = Duration.between(clock.instant(), there);
    boolean off = found.minus(skew).abs().compareTo(SKEW_TOLERATED) > 0;
    if (off) {
      skew = found;
      LOG.warn(
          "Compensating for S3 server clock skew bucket={} skewSeconds={}", settings.bucket(), found.toSeconds());
    }
    return off;
  }

  /// Closes all connections and fails the requests in flight.
  public void close() {
    closed = true;
    http.close().onFailure(cause -> LOG.debug("Failed to close S3 client bucket={}", settings.bucket(), cause));
    underWay.forEach(promise -> promise.tryFail(new HttpClosedException("the driver is closed")));
  }
}
