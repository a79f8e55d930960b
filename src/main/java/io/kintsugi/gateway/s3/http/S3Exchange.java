package io.kintsugi.gateway.s3.http;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.requests.RequestRecorder;
import io.kintsugi.gateway.s3.auth.Presigning;
import io.kintsugi.gateway.s3.authorization.RequestAccess;
import io.kintsugi.gateway.s3.protocol.ErrorElements;
import io.kintsugi.gateway.s3.protocol.HttpHeaderFormat;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.kintsugi.gateway.web.GatewayMemoryLimiter;
import io.kintsugi.gateway.web.RequestClient;
import io.kintsugi.gateway.web.RequestTurns;
import io.kintsugi.gateway.web.auth.FailedLoginThrottle;
import io.kintsugi.gateway.web.connection.ChannelAccess;
import io.kintsugi.gateway.web.connection.ConnectionIdleTracker;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.streams.ReadStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.HexFormat;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// One S3 HTTP request and its response. Guarantees that at most one response is sent, however
/// success, failure and disconnection race.
public final class S3Exchange {
  /// How long the body of a rejected request is drained. Many clients read the response only after
  /// sending everything.
  private static final Duration DRAIN_TIMEOUT = Duration.ofSeconds(5);

  /// After this time, the authorization of a request no longer counts for its body.
  private static final Duration AUTHORIZATION_LIFETIME = Duration.ofSeconds(5);

  /// The status for metrics if the connection closed before any response, as in nginx.
  private static final int CLIENT_CLOSED_STATUS = 499;

  /// A larger document reserves memory until the socket has taken it.
  private static final int SMALL_RESPONSE_BYTES = 16 * 1024;

  private final RuntimeEnvironment env;
  private final HttpServerRequest request;
  private final RequestClient client;
  private final ConnectionIdleTracker idleTracker;
  private final RequestTurns turns;
  private final S3RequestMetrics metrics;
  private final RequestRecorder.Trace trace;
  private final Duration idleTimeout;
  private final String id;
  private final long startNanos;
  private final boolean expectsContinue;
  private @Nullable S3Operation operation;
  private String operationName = "unknown";
  private @Nullable Supplier<S3Operation> claimedOperation;
  private @Nullable String bucket;
  private @Nullable RequestAccess access;
  private @Nullable Presigning formPresigning;
  private Function<S3GatewayException, XmlWriter> errorFormat = this::errorDocument;
  private Runnable disconnectHandler = () -> {};
  private ReadStream<Buffer> body;
  private @Nullable Consumer<Map<String, String>> successInterceptor;
  private boolean bodyThrottled;
  private boolean continueSent;
  private boolean responseStarted;
  private boolean keepAliveStarted;
  private boolean endless;
  private boolean measured = true;
  private Supplier<Future<?>> reauthorization = Future::succeededFuture;

  /// Also read by the compute pool.
  private volatile boolean disconnected;

  /// What the request sets, for [S3ChangeAuditor]. Also written by the compute pool.
  volatile String change = "";

  /// The status for metrics if the response failed after its headers were sent, otherwise 0.
  private int lateErrorStatus;

  public S3Exchange(
      RuntimeEnvironment env,
      HttpServerRequest request,
      RequestClient client,
      ConnectionIdleTracker idleTracker,
      RequestTurns turns,
      S3RequestMetrics metrics,
      RequestRecorder recorder,
      Duration idleTimeout) {
    this.env = env;
    this.request = request;
    this.client = client;
    this.idleTracker = idleTracker;
    this.turns = turns;
    this.metrics = metrics;
    this.idleTimeout = idleTimeout;
    body = request;
    id = HexFormat.of().withUpperCase().toHexDigits(env.random().nextLong());
    trace = recorder.start(id, request, client);
    startNanos = env.nanos();
    expectsContinue = "100-continue".equalsIgnoreCase(request.getHeader("Expect"));
    request.exceptionHandler(_ -> handleDisconnect());
    request.response().exceptionHandler(_ -> handleDisconnect());
    request.response().closeHandler(_ -> handleDisconnect());
    request
        .response()
        .endHandler(_ -> {
          idleTracker.onResponseEnded();
          if (!disconnected) {
            recordMetrics();
          }
        });
  }

  public HttpServerRequest request() {
    return request;
  }

  public RequestClient client() {
    return client;
  }

  public FailedLoginThrottle.Attempt loginAttempt() {
    return new FailedLoginThrottle.Attempt(
        "s3", client, GatewayMemoryLimiter.bufferedBytes(request), trace::identify);
  }

  public RequestRecorder.Trace trace() {
    return trace;
  }

  public HttpServerResponse response() {
    return request.response();
  }

  /// Returns the body that handlers read.
  public ReadStream<Buffer> body() {
    return body;
  }

  /// Makes handlers read the body through a paused stream that buffers almost nothing.
  public void throttleBody(ReadStream<Buffer> throttled) {
    body = throttled;
    bodyThrottled = true;
  }

  /// Returns whether the reader of the body must pass on each buffer before it takes the next.
  public boolean isBodyThrottled() {
    return bodyThrottled;
  }

  /// Substitutes a paused stream for the body of a request that has been read completely.
  public void replaceBody(ReadStream<Buffer> replacement) {
    body = replacement;
    replacement.exceptionHandler(cause -> {
      fail(cause);
      disconnectHandler.run();
    });
  }

  /// Passes the headers of a handler's empty 200 response to the interceptor, which must respond
  /// instead.
  public void interceptSuccess(Consumer<Map<String, String>> interceptor) {
    successInterceptor = interceptor;
  }

  public ConnectionIdleTracker idleTracker() {
    return idleTracker;
  }

  public RequestTurns turns() {
    return turns;
  }

  Duration idleTimeout() {
    return idleTimeout;
  }

  /// Adds `name=value` fields to the audit entry. An upload has an entry only if it has these.
  public void describeChange(String fields) {
    change = " " + fields;
  }

  public void setOperation(S3Operation parsed) {
    operation = parsed;
    operationName = S3RequestMetrics.nameOf(parsed);
    describe(parsed);
  }

  /// Names a call that is no S3 operation in the metrics. The name must be a constant.
  public void setOperationName(String name) {
    operationName = name;
  }

  /// Sets how to find the operation for the trace, if the request fails before it is authorized.
  public void setClaimedOperation(Supplier<S3Operation> parser) {
    claimedOperation = parser;
  }

  private void describe(S3Operation parsed) {
    trace.describe(S3RequestMetrics.nameOf(parsed), parsed.bucket(), parsed.key());
  }

  /// Names the bucket of a request that has failed, perhaps before its operation was known.
  public void setBucket(@Nullable String addressed) {
    bucket = addressed;
  }

  /// Returns null unless the request is a signed form.
  public @Nullable Presigning formPresigning() {
    return formPresigning;
  }

  public void setFormPresigning(Presigning presigning) {
    formPresigning = presigning;
  }

  public void setAccess(RequestAccess requestAccess) {
    access = requestAccess;
  }

  /// Returns the authorization of the request, which precedes every handler.
  public RequestAccess access() {
    return Objects.requireNonNull(access);
  }

  /// Sets the check that [#requireStillAuthorized] runs.
  public void onAuthorizationExpired(Supplier<Future<?>> check) {
    reauthorization = check;
  }

  /// Authorizes a slow request again. A client could otherwise hold back the end of its body, and
  /// use it long after its rights were revoked.
  public Future<?> requireStillAuthorized() {
    return env.nanos() - startNanos < AUTHORIZATION_LIFETIME.toNanos()
        ? Future.succeededFuture()
        : reauthorization.get();
  }

  /// Waits for the turn of an authorized request, and authorizes it again if that took long.
  public Future<?> awaitTurn() {
    var turn = turns.acquire();
    return turn.isComplete() ? turn : turn.compose(_ -> requireStillAuthorized());
  }

  /// Throws CANCELLED if the client has left. Can be called from any thread.
  public void requireConnected() {
    if (disconnected) {
      throw KintsugiException.cancelled("The client disconnected");
    }
  }

  /// Runs work on the compute pool, unless the client leaves while it is queued.
  public <T> Future<T> compute(Callable<T> work) {
    return env.compute(() -> {
      requireConnected();
      return work.call();
    });
  }

  public Instant now() {
    return env.clock().instant();
  }

  public String id() {
    return id;
  }

  /// Sets the task to run if the client disconnects before the response is complete.
  public void onDisconnect(Runnable task) {
    disconnectHandler = task;
    if (disconnected) {
      task.run();
    }
  }

  /// Runs the task if the client disconnects or `work` times out. In both cases the work may still
  /// be running.
  public void onAbandoned(Future<?> work, Runnable task) {
    onDisconnect(task);
    work.onFailure(cause -> {
      if (KintsugiException.from(cause).is(FailureCode.TIMEOUT)) {
        task.run();
      }
    });
  }

  /// Returns whether the client is waiting for 100 Continue.
  public boolean awaitsContinue() {
    return expectsContinue && !continueSent;
  }

  public void sendContinue() {
    continueSent = true;
    response().writeContinue();
  }

  public boolean isDisconnected() {
    return disconnected;
  }

  private void handleDisconnect() {
    if (!disconnected && !response().ended()) {
      disconnected = true;
      // Vert.x does not call the end handler of a response whose connection has closed.
      recordMetrics();
      turns.onClientLeft();
      disconnectHandler.run();
    }
  }

  /// Keeps a health probe or a long poll out of the rates and latencies of S3 requests.
  public void excludeFromMetrics() {
    measured = false;
  }

  private void recordMetrics() {
    if (!measured) {
      return;
    }
    int sentStatus = responseStarted ? response().getStatusCode() : CLIENT_CLOSED_STATUS;
    int status = lateErrorStatus == 0 ? sentStatus : lateErrorStatus;
    trace.end(status, endless);
    metrics.recordRequest(operationName, request.method().name(), status, env.nanos() - startNanos);
    var target = operation == null ? bucket : operation.bucket();
    metrics.recordTraffic(target, status, request.bytesRead(), response().bytesWritten());
  }

  /// Returns false if a response has already started or the client has disconnected.
  boolean tryStartResponse(int status) {
    if (responseStarted || disconnected) {
      return false;
    }
    responseStarted = true;
    var response = response().setStatusCode(status);
    response.putHeader("x-amz-request-id", id).putHeader("Server", "Kintsugi");
    response.putHeader("Date", HttpHeaderFormat.formatDate(env.clock().instant()));
    return true;
  }

  void putHeader(String name, @Nullable String value) {
    if (value != null) {
      response().putHeader(name, HttpHeaderFormat.encodeValue(value));
    }
  }

  /// Adds a header unless the value is null or the response has already started.
  public void addResponseHeader(String name, @Nullable String value) {
    if (!responseStarted && !disconnected) {
      putHeader(name, value);
    }
  }

  public void respond(int status) {
    respond(status, Map.of());
  }

  public void respond(int status, Map<String, String> headers) {
    var interceptor = successInterceptor;
    successInterceptor = null;
    if (interceptor != null && status == 200) {
      interceptor.accept(headers);
    } else if (tryStartResponse(status)) {
      headers.forEach(this::putHeader);
      end(new byte[0]);
    }
  }

  /// Starts a 200 response of unknown length. Returns false if the client has disconnected.
  public boolean tryStartStream(String contentType) {
    if (!tryStartResponse(200)) {
      return false;
    }
    putHeader("Content-Type", contentType);
    endless = true;
    putHeader("Cache-Control", "no-cache");
    // Keeps nginx from buffering the response.
    putHeader("X-Accel-Buffering", "no");
    response().setChunked(true);
    return true;
  }

  /// Sends status 200 on the first call and a space on each later one.
  void sendKeepAlive() {
    if (tryStartResponse(200)) {
      keepAliveStarted = true;
      putHeader("Content-Type", "application/xml");
      response().setChunked(true).write(XmlWriter.PROLOGUE);
    } else if (keepAliveStarted && !disconnected) {
      response().write(" ");
    }
  }

  public void respond(int status, XmlWriter document) {
    if (keepAliveStarted) {
      finishKeepAlive(document);
    } else {
      respond(status, "application/xml", document.toString().getBytes(StandardCharsets.UTF_8));
    }
  }

  public void respondJson(String document) {
    respond(200, "application/json", document.getBytes(StandardCharsets.UTF_8));
  }

  public void respond(int status, String contentType, byte[] body) {
    if (tryStartResponse(status)) {
      putHeader("Content-Type", contentType);
      end(body);
    }
  }

  /// Replaces the error document of S3 with that of another service.
  public void setErrorFormat(Function<S3GatewayException, XmlWriter> format) {
    errorFormat = format;
  }

  /// Sends an S3 error, or closes the connection if object data is already being sent.
  public void fail(Throwable cause) {
    var translated = S3GatewayException.from(cause);
    var error = access == null ? translated : access.concealMissingKey(translated);
    explain(error, cause);
    boolean own = cause instanceof S3GatewayException;
    var code = own ? error.code().wireName() : KintsugiException.from(cause).code().name();
    trace.logError(error.code().status(), code, cause, Map.of());
    if (responseStarted && !disconnected && !response().ended()) {
      lateErrorStatus = error.code().status();
    }
    if (keepAliveStarted) {
      finishKeepAlive(errorFormat.apply(error));
    } else if (tryStartResponse(error.code().status())) {
      error.elements().forEach(this::putErrorHeader);
      putHeader("Content-Type", "application/xml");
      end(errorFormat.apply(error).toString().getBytes(StandardCharsets.UTF_8));
    } else if (!response().ended()) {
      abort();
    }
  }

  /// Gives the trace the reason for an error, which may concern only a part of the request.
  public void explain(S3GatewayException error, Throwable cause) {
    if (operation == null && claimedOperation != null) {
      Future.succeededFuture(claimedOperation).map(Supplier::get).onSuccess(this::describe);
    }
    trace.explain(error.code().wireName(), error.explain(cause));
  }

  private void finishKeepAlive(XmlWriter document) {
    if (!disconnected && !response().ended()) {
      idleTracker.restart();
      response().end(document.body());
    }
  }

  private void putErrorHeader(String element, String value) {
    if (element.equals("ActualObjectSize")) {
      putHeader("Content-Range", "bytes */" + value);
    } else if (element.equals(S3GatewayException.LAST_MODIFIED)) {
      putHeader("Last-Modified", value);
    } else if (element.equals("Region")) {
      putHeader("x-amz-bucket-region", value);
    } else if (element.equals(S3GatewayException.DELETE_MARKER)) {
      putHeader("x-amz-delete-marker", "true");
      putHeader("x-amz-version-id", value);
      if (response().getStatusCode() == S3ErrorCode.METHOD_NOT_ALLOWED.status()) {
        putHeader("Allow", "DELETE");
      }
    }
  }

  private XmlWriter errorDocument(S3GatewayException error) {
    var xml = XmlWriter.error().put("Code", error.code().wireName()).put("Message", error.text());
    ErrorElements.of(error, request.method().name(), operation).forEach(xml::put);
    return xml.put("Resource", request.path()).put("RequestId", id).put("HostId", env.node());
  }

  /// Closes the connection so that the client cannot mistake a partial response for a complete one.
  public void abort() {
    ChannelAccess.forceClose(request.connection());
  }

  private void end(byte[] content) {
    long costBytes = content.length > SMALL_RESPONSE_BYTES ? content.length : 0;
    GatewayMemoryLimiter.SHARED
        .run(turns.tenant(), costBytes, () -> write(content))
        .onFailure(cause -> {
          if (disconnected || response().ended()) {
            return;
          }
          if (response().getStatusCode() == 200) {
            responseStarted = false;
            fail(cause);
          } else {
            abort();
          }
        });
  }

  private Future<Void> write(byte[] content) {
    var response = response();
    boolean hasBody = !request.method().equals(HttpMethod.HEAD);
    int status = response.getStatusCode();
    if (status != 204 && status != 304 && hasBody) {
      response.putHeader("Content-Length", Integer.toString(content.length));
    }
    // Without 100 Continue the declared body never arrives, so the connection cannot be reused.
    boolean mustClose = awaitsContinue();
    if (mustClose) {
      response.putHeader("Connection", "close");
    } else if (!request.isEnded()) {
      drainRequest();
    }
    idleTracker.restart();
    var sent =
        hasBody && content.length > 0 ? response.end(Buffer.buffer(content)) : response.end();
    if (mustClose) {
      sent.onComplete(_ -> request.connection().close());
    }
    return sent;
  }

  /// Discards the remaining body, so that a TCP reset does not destroy the response.
  private void drainRequest() {
    idleTracker.onIdle(this::abort);
    request.handler(_ -> {});
    request.endHandler(_ -> idleTracker.restart());
    request.resume();
    env.after(DRAIN_TIMEOUT, this::closeUnlessRead);
  }

  private void closeUnlessRead() {
    if (!request.isEnded()) {
      abort();
    }
  }
}
