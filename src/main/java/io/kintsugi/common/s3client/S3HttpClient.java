package io.kintsugi.common.s3client;

import io.kintsugi.common.network.ConnectionProgress;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.common.sigv4.SigV4Signer;
import io.kintsugi.core.RetryPolicy;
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
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.PoolOptions;
import io.vertx.core.http.RequestOptions;
import java.net.ConnectException;
import java.net.SocketException;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// An asynchronous HTTP client that signs and sends requests for one bucket.
///
/// It repeats a request after a passing error (see [#retryDelay]), a redirect, or a region or clock
/// correction, and a read or delete also after a closed connection or an unreachable redirect
/// target. All attempts share one timeout, so none is sent after the caller has given up.
public final class S3HttpClient {
  private static final Logger LOG = LoggerFactory.getLogger(S3HttpClient.class);
  private static final Duration MAX_CLOCK_SKEW = Duration.ofMinutes(2);
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration KEEP_ALIVE = Duration.ofSeconds(15);

  /// One retry each for a redirect, clock skew and a closed connection.
  private static final int MAX_CORRECTIONS = 3;

  /// The maximum size of a received body chunk.
  private static final int CHUNK_BYTES = 64 << 10;

  /// The limit for a page of a listing: a thousand long, URL-encoded keys.
  public static final int MAX_LISTING_BYTES = 8 << 20;

  /// The limit for other documents. Error documents are cut there, and parsed on an event loop.
  public static final int MAX_RESPONSE_BYTES = 64 << 10;

  private static final Pattern REGION = Pattern.compile("[\\w.:-]{1,64}");

  private static final Instant MIN_TIME = Instant.parse("1900-01-01T00:00:00Z");
  private static final Instant MAX_TIME = Instant.parse("2200-01-01T00:00:00Z");

  /// Receives the traffic of a client, on any thread.
  public interface TrafficCounter {
    void onTraffic(long requests, long downloadedBytes, long uploadedBytes);
  }

  private final Vertx vertx;
  private final S3Endpoint configured;
  private final S3DriverSettings settings;
  private final InstantSource clock;
  private final SigV4Signer signer;
  private final HttpClient http;

  /// All network callbacks run on this context, in order.
  private final Context context;

  private final Set<Promise<?>> inFlight = ConcurrentHashMap.newKeySet();
  private volatile S3Endpoint target;
  private volatile String region;
  private volatile Duration skew = Duration.ZERO;
  private volatile boolean closed;
  private volatile TrafficCounter traffic = (_, _, _) -> {};

  public S3HttpClient(Vertx vertx, S3DriverSettings settings, Clock clock) {
    this(createContext(vertx), settings, S3Endpoint.of(settings), clock);
  }

  /// Returns a client whose callbacks run on the given context.
  public static S3HttpClient forBucket(
      Context context, S3DriverSettings settings, InstantSource clock) {
    return new S3HttpClient(context, settings, S3Endpoint.of(settings), clock);
  }

  /// Like [#forBucket], for requests that name no bucket.
  public static S3HttpClient forServer(
      Context context, S3DriverSettings settings, InstantSource clock) {
    return new S3HttpClient(context, settings, S3Endpoint.ofServer(settings), clock);
  }

  private S3HttpClient(
      Context context, S3DriverSettings settings, S3Endpoint configured, InstantSource clock) {
    vertx = context.owner();
    this.context = context;
    this.configured = configured;
    this.settings = settings;
    this.clock = clock;
    signer = new SigV4Signer(settings.accessKey(), settings.secretKey(), settings.sessionToken());
    target = configured;
    region = settings.region();
    http = vertx.createHttpClient(options(settings), poolOptions());
  }

  /// Uses a new thread to obtain a separate context, keeping S3 traffic off the calling verticle's.
  private static Context createContext(Vertx vertx) {
    var created = new CompletableFuture<Context>();
    Thread.ofPlatform()
        .daemon()
        .name("s3-context")
        .start(() -> created.complete(vertx.getOrCreateContext()));
    return created.join();
  }

  private static HttpClientOptions options(S3DriverSettings settings) {
    var connectTimeout =
        CONNECT_TIMEOUT.compareTo(settings.timeout()) < 0 ? CONNECT_TIMEOUT : settings.timeout();
    var options =
        new HttpClientOptions()
            .setConnectTimeout((int) connectTimeout.toMillis())
            .setKeepAliveTimeout((int) KEEP_ALIVE.toSeconds())
            .setMaxChunkSize(CHUNK_BYTES)
            .setMaxHeaderSize(MAX_RESPONSE_BYTES)
            .setDecompressionSupported(false);
    var certificates = settings.certificates();
    if (certificates != null) {
      options.setTrustOptions(certificates);
    }
    return options;
  }

  private static PoolOptions poolOptions() {
    return new PoolOptions().setHttp1MaxSize(S3DriverSettings.MAX_CONNECTIONS);
  }

  public void reportTrafficTo(TrafficCounter listener) {
    traffic = listener;
  }

  /// Counts the bytes of a stored object, whose requests have been counted as they were sent.
  public void recordUpload(long bytes) {
    traffic.onTraffic(0, 0, bytes);
  }

  /// Returns the server's time when it sent a response, or an estimate if it did not tell.
  public Instant serverTime(S3ClientResponse response) {
    var date = response.dateHeader("date");
    return date == null || date.isBefore(MIN_TIME) || date.isAfter(MAX_TIME)
        ? clock.instant().plus(skew).truncatedTo(ChronoUnit.SECONDS)
        : date;
  }

  public boolean isClosed() {
    return closed;
  }

  /// Sends a request and buffers the response.
  ///
  /// @param maxBytes a longer response body fails the request
  public Future<S3ClientResponse> send(S3ClientRequest request, int maxBytes, Duration timeout) {
    return send(request, maxBytes, timeout, new ConnectionProgress());
  }

  /// Sends a request, whose timeout `progress` extends while a thread awaits the response with it.
  public Future<S3ClientResponse> send(
      S3ClientRequest request, int maxBytes, Duration timeout, ConnectionProgress progress) {
    var attempts = new Attempts(timeout, progress);
    return sendWithRetry(
            request,
            response -> readBody(response, maxBytes, false, progress),
            response -> response,
            attempts)
        .map(response -> attempts.passingErrors > 0 ? response.asRepeated() : response);
  }

  /// Sends a range request and truncates the body to `bytes`, since some servers send more.
  public Future<S3ClientResponse> sendRange(
      S3ClientRequest request, int bytes, ConnectionProgress progress) {
    return sendWithRetry(
        request,
        response -> readBody(response, bytes, true, progress),
        response -> response,
        new Attempts(settings.timeout(), progress));
  }

  /// The attempts of one request, which follow each other.
  private static final class Attempts {
    private final long startNanos = System.nanoTime();
    private final Duration timeout;
    private final ConnectionProgress progress;
    private int corrections;
    private int passingErrors;

    Attempts(Duration timeout, ConnectionProgress progress) {
      this.timeout = timeout;
      this.progress = progress;
    }

    long remainingMillis() {
      return progress.remainingNanos(startNanos, timeout) / 1_000_000;
    }
  }

  /// A response whose body is streamed.
  ///
  /// @param download null for an error response
  public record StreamingResponse(S3ClientResponse response, @Nullable S3ResponseBody download) {}

  /// Sends a range request and streams at most `bytes` bytes of its body.
  public Future<StreamingResponse> open(S3ClientRequest request, int bytes) {
    return sendWithRetry(
        request,
        response -> open(response, bytes),
        StreamingResponse::response,
        new Attempts(settings.timeout(), new ConnectionProgress()));
  }

  private Future<StreamingResponse> open(HttpClientResponse response, int bytes) {
    if (response.statusCode() / 100 != 2) {
      return readDocument(response).map(s3Response -> new StreamingResponse(s3Response, null));
    }
    var s3Response =
        new S3ClientResponse(response.statusCode(), response.headers(), Buffer.buffer());
    // The range is received whether or not it is read.
    long length = s3Response.contentLength();
    traffic.onTraffic(0, length < 0 ? bytes : Math.min(length, bytes), 0);
    return Future.succeededFuture(
        new StreamingResponse(
            s3Response, S3ResponseBody.of(context, response, bytes, settings.timeout())));
  }

  /// A response whose body is read on demand.
  ///
  /// @param body null for an error response
  public record PulledResponse(S3ClientResponse response, @Nullable S3PulledBody body) {}

  /// Sends a request whose response may be of any size. The caller runs on this client's context.
  public Future<PulledResponse> pull(S3ClientRequest request) {
    return sendWithRetry(
        request,
        this::pull,
        PulledResponse::response,
        new Attempts(settings.timeout(), new ConnectionProgress()));
  }

  private Future<PulledResponse> pull(HttpClientResponse response) {
    if (response.statusCode() / 100 != 2) {
      return readDocument(response).map(s3Response -> new PulledResponse(s3Response, null));
    }
    return Future.succeededFuture(
        new PulledResponse(
            new S3ClientResponse(response.statusCode(), response.headers(), Buffer.buffer()),
            new S3PulledBody(vertx, response, settings.timeout())));
  }

  private <T> Future<T> sendWithRetry(
      S3ClientRequest request,
      Function<HttpClientResponse, Future<T>> bodyReader,
      Function<T, S3ClientResponse> toResponse,
      Attempts attempts) {
    var signedWith = new SigningInputs(region, skew);
    return exchange(request, bodyReader, attempts)
        .transform(result -> {
          var response = result.succeeded() ? toResponse.apply(result.result()) : null;
          boolean endpointReset = response == null && resetEndpoint();
          if (attempts.corrections < MAX_CORRECTIONS
              && !closed
              && attempts.remainingMillis() > 0
              && (response != null
                  ? applyCorrections(response) || isOutdated(signedWith, response)
                  : !request.once()
                      && request.isRetryable()
                      && (endpointReset || isConnectionLost(result.cause())))) {
            attempts.corrections++;
            return sendWithRetry(request, bodyReader, toResponse, attempts);
          }
          if (response == null) {
            return Future.failedFuture(result.cause());
          }
          var delay = retryDelay(request, response, attempts.passingErrors);
          if (delay == null || delay.toMillis() >= attempts.remainingMillis()) {
            return Future.succeededFuture(result.result());
          }
          attempts.passingErrors++;
          return vertx
              .timer(delay.toMillis())
              .compose(_ -> sendWithRetry(request, bodyReader, toResponse, attempts));
        });
  }

  /// Returns the pause before a request is sent again, or null if its response is final. The pause
  /// follows [RetryPolicy#DELAYS] or a longer `Retry-After`, up to half the timeout.
  ///
  /// @param retries how often the request has been repeated
  public @Nullable Duration retryDelay(
      S3ClientRequest request, S3ClientResponse response, int retries) {
    if (closed
        || retries >= RetryPolicy.DELAYS.size()
        || !request.isRepeatable()
        || !response.isPassingError(!request.method().equals(HttpMethod.GET))) {
      return null;
    }
    var requested = requestedDelay(response);
    var scheduled = RetryPolicy.DELAYS.get(retries);
    var delay = requested.compareTo(scheduled) > 0 ? requested : scheduled;
    return delay.compareTo(settings.timeout().dividedBy(2)) > 0 ? null : delay;
  }

  /// `Retry-After` holds seconds or a date.
  private Duration requestedDelay(S3ClientResponse response) {
    var text = response.header("retry-after");
    if (text.matches("\\d{1,18}")) {
      return Duration.ofSeconds(Long.parseLong(text));
    }
    var date = response.dateHeader("retry-after");
    return date == null ? Duration.ZERO : Duration.between(serverTime(response), date);
  }

  /// A server that refuses a request before it has read the body, as MinIO does with status 412,
  /// resets the connection under the next request, which may be one that cannot be repeated.
  private static void retireIfRefused(HttpClientResponse response) {
    if (response.statusCode() == 412) {
      response.request().connection().shutdown();
    }
  }

  private static boolean isConnectionLost(Throwable cause) {
    return cause instanceof HttpClosedException
        || (cause instanceof SocketException && !(cause instanceof ConnectException));
  }

  private <T> Future<T> exchange(
      S3ClientRequest request,
      Function<HttpClientResponse, Future<T>> bodyReader,
      Attempts attempts) {
    Promise<T> promise = Promise.promise();
    var activeRequest = new AtomicReference<@Nullable HttpClientRequest>();
    inFlight.add(promise);
    expire(promise, attempts);
    var options = options(request);
    context.runOnContext(
        _ -> exchange(request, options, bodyReader, promise, activeRequest, attempts.progress));
    if (closed) {
      promise.tryFail(new HttpClosedException("the driver is closed"));
    }
    return promise
        .future()
        .onComplete(result -> {
          inFlight.remove(promise);
          var httpRequest = activeRequest.get();
          if (result.failed() && httpRequest != null) {
            context.runOnContext(_ -> httpRequest.reset());
          }
        });
  }

  private void expire(Promise<?> promise, Attempts attempts) {
    long leftMillis = attempts.remainingMillis();
    if (leftMillis <= 0) {
      promise.tryFail(new TimeoutException("request timed out"));
      return;
    }
    long timer = vertx.setTimer(leftMillis, _ -> expire(promise, attempts));
    promise.future().onComplete(_ -> vertx.cancelTimer(timer));
  }

  private <T> void exchange(
      S3ClientRequest request,
      RequestOptions options,
      Function<HttpClientResponse, Future<T>> bodyReader,
      Promise<T> promise,
      AtomicReference<@Nullable HttpClientRequest> activeRequest,
      ConnectionProgress progress) {
    openRequest(options)
        .compose(httpRequest -> {
          if (promise.future().isComplete()) {
            httpRequest.reset();
            return Future.<HttpClientResponse>failedFuture(
                new TimeoutException("request timed out waiting for a connection"));
          }
          activeRequest.set(httpRequest);
          logExceptions(httpRequest);
          var body = request.body();
          if (body == null) {
            // Servers require `Content-Length: 0` on a PUT or POST without a body.
            return request.isRetryable() ? httpRequest.send() : httpRequest.send(Buffer.buffer());
          }
          httpRequest.putHeader("content-length", Integer.toString(body.length()));
          S3RequestBody.writeCounted(httpRequest, body, progress);
          httpRequest.end();
          return httpRequest.response().onSuccess(S3HttpClient::retireIfRefused);
        })
        .compose(bodyReader)
        .onComplete(promise::tryComplete, promise::tryFail);
  }

  /// Starts a request with a streamed body.
  public Future<S3RequestBody> upload(S3ClientRequest request) {
    Promise<S3RequestBody> promise = Promise.promise();
    var options = options(request);
    context.runOnContext(_ -> openRequest(options).map(this::upload).onComplete(promise));
    return promise
        .future()
        .onSuccess(upload -> {
          if (closed) {
            upload.abort();
          }
        });
  }

  /// A closed client throws instead of failing the future.
  private Future<HttpClientRequest> openRequest(RequestOptions options) {
    try {
      return http.request(options);
    } catch (IllegalStateException _) {
      return Future.failedFuture(new HttpClosedException("the driver is closed"));
    }
  }

  /// Only logs, because the response future reports the same failure.
  private static void logExceptions(HttpClientRequest httpRequest) {
    httpRequest.exceptionHandler(cause -> LOG.trace("S3 request failed", cause));
  }

  private S3RequestBody upload(HttpClientRequest httpRequest) {
    logExceptions(httpRequest);
    var s3Response =
        httpRequest
            .response()
            .onSuccess(S3HttpClient::retireIfRefused)
            .compose(this::readDocument)
            .onSuccess(this::applyCorrections);
    return new S3RequestBody(context, httpRequest, s3Response, settings.timeout());
  }

  private RequestOptions options(S3ClientRequest request) {
    traffic.onTraffic(1, 0, 0);
    var endpoint = target;
    var path = endpoint.path(request.key());
    var method = request.method().name();
    var headers = new TreeMap<>(request.withHeader("host", endpoint.authority()).headers());
    // Google and Cloudflare rewrite this header before they check the signature.
    var acceptedEncoding = headers.remove(S3ClientRequest.ACCEPT_ENCODING);
    var presignedAt = request.query().get(S3ClientRequest.PRESIGNED_AT);
    var query =
        presignedAt == null
            ? SigV4.canonicalQuery(request.query().entrySet().stream())
            : signer.presign(method, path, request.query(), headers, region, presignedAt);
    var signed =
        presignedAt == null && !headers.containsKey(S3ClientRequest.AUTHORIZATION)
            ? signer.sign(
                method,
                path,
                query,
                headers,
                request.payloadHash(),
                region,
                request.signingTime(clock.instant().plus(skew)))
            : headers;
    var options =
        new RequestOptions()
            .setMethod(request.method())
            .setHost(endpoint.host())
            .setPort(endpoint.port())
            .setSsl(endpoint.tls())
            .setURI(query.isEmpty() ? path : path + "?" + query)
            .setFollowRedirects(false)
            .setConnectTimeout(settings.timeout().toMillis());
    signed.forEach(options::putHeader);
    if (acceptedEncoding != null) {
      options.putHeader(S3ClientRequest.ACCEPT_ENCODING, acceptedEncoding);
    }
    return options;
  }

  private Future<S3ClientResponse> readDocument(HttpClientResponse response) {
    return readBody(response, MAX_RESPONSE_BYTES, false, new ConnectionProgress());
  }

  /// @param truncate true to truncate an oversized body instead of failing, as for any error
  private Future<S3ClientResponse> readBody(
      HttpClientResponse response, int maxBytes, boolean truncate, ConnectionProgress progress) {
    Promise<S3ClientResponse> promise = Promise.promise();
    var body = Buffer.buffer();
    boolean success = response.statusCode() / 100 == 2;
    int limit = success ? maxBytes : MAX_RESPONSE_BYTES;
    response.handler(bytes -> {
      traffic.onTraffic(0, bytes.length(), 0);
      progress.count(bytes.length());
      if (promise.future().isComplete()) {
        return;
      }
      if (bytes.length() <= limit - body.length()) {
        body.appendBuffer(bytes);
        return;
      }
      if (truncate || !success) {
        body.appendBuffer(bytes, 0, limit - body.length());
        promise.complete(new S3ClientResponse(response.statusCode(), response.headers(), body));
      } else {
        promise.fail(new IllegalStateException("the response exceeds the size limit"));
      }
      response.request().reset();
    });
    response.exceptionHandler(promise::tryFail);
    response.endHandler(_ ->
        promise.tryComplete(new S3ClientResponse(response.statusCode(), response.headers(), body)));
    return promise.future();
  }

  private record SigningInputs(String region, Duration skew) {}

  /// Returns whether a request may have failed for what the response to another one has corrected.
  private boolean isOutdated(SigningInputs signedWith, S3ClientResponse response) {
    return (response.status() == 400 || response.status() == 403)
        && !signedWith.equals(new SigningInputs(region, skew));
  }

  /// Adopts the endpoint, region or time from an error response. Returns whether any changed.
  private boolean applyCorrections(S3ClientResponse response) {
    return switch (response.status()) {
      case 301, 302, 307, 308 -> followRedirect(response);
      case 400 -> updateRegion(response);
      case 403 -> updateRegionAndClock(response);
      default -> false;
    };
  }

  /// Reverts to the configured endpoint after a transport failure, so that it can redirect again.
  /// Returns false if it was already in use.
  private boolean resetEndpoint() {
    boolean redirected = !target.equals(configured);
    target = configured;
    return redirected;
  }

  /// Ignores redirects that do not come from an S3 server, such as a captive portal's.
  private boolean followRedirect(S3ClientResponse response) {
    var current = target;
    var errorBody = S3ResponseParser.parseError(response.body());
    boolean fromS3 =
        !errorBody.code().isEmpty()
            || response.headers().names().stream()
                .anyMatch(name -> name.toLowerCase(Locale.ROOT).startsWith("x-amz-"));
    if (!fromS3) {
      return false;
    }
    var host =
        errorBody.endpoint().isEmpty()
            ? current.regionalHost(response.header("x-amz-bucket-region"))
            : errorBody.endpoint();
    var next = current.resolveRedirect(settings, response.header("location"), host);
    boolean changed = next != null && !next.equals(current);
    if (changed) {
      target = Objects.requireNonNull(next);
      LOG.info("Following S3 redirect bucket={} host={}", settings.bucket(), next.host());
    }
    boolean regionChanged = updateRegion(response);
    return regionChanged || changed;
  }

  private boolean updateRegion(S3ClientResponse response) {
    var header = response.header("x-amz-bucket-region");
    var reportedRegion =
        header.isEmpty() ? S3ResponseParser.parseError(response.body()).region() : header;
    boolean changed = REGION.matcher(reportedRegion).matches() && !reportedRegion.equals(region);
    if (changed) {
      region = reportedRegion;
      LOG.info(
          "Switching S3 signing region bucket={} region={}", settings.bucket(), reportedRegion);
    }
    return changed;
  }

  private boolean updateRegionAndClock(S3ClientResponse response) {
    boolean regionChanged = updateRegion(response);
    boolean skewChanged = updateClockSkew(response);
    return regionChanged || skewChanged;
  }

  private boolean updateClockSkew(S3ClientResponse response) {
    var serverTime = response.dateHeader("date");
    if (serverTime == null || serverTime.isBefore(MIN_TIME) || serverTime.isAfter(MAX_TIME)) {
      return false;
    }
    var measuredSkew = Duration.between(clock.instant(), serverTime);
    boolean changed = measuredSkew.minus(skew).abs().compareTo(MAX_CLOCK_SKEW) > 0;
    if (changed) {
      skew = measuredSkew;
      LOG.warn(
          "Compensating for S3 server clock skew bucket={} skewSeconds={}",
          settings.bucket(),
          measuredSkew.toSeconds());
    }
    return changed;
  }

  /// Closes all connections and fails the requests in flight.
  public void close() {
    closed = true;
    http.close()
        .onFailure(
            cause -> LOG.debug("Failed to close S3 client bucket={}", settings.bucket(), cause));
    inFlight.forEach(promise -> promise.tryFail(new HttpClosedException("the driver is closed")));
  }
}
