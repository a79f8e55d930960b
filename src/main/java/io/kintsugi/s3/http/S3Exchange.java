package io.kintsugi.s3.http;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.TraceContext;
import io.kintsugi.s3.protocol.HttpHeaderFormat;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.kintsugi.s3.protocol.S3Operation;
import io.kintsugi.s3.protocol.XmlWriter;
import io.kintsugi.web.HttpRequestMetrics;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One S3 HTTP request and its response. Guarantees that at most one response is sent, however
/// success, failure and disconnection race.
public final class S3Exchange {
  private static final Logger LOG = LoggerFactory.getLogger(S3Exchange.class);

  /// How long the body of a rejected request is drained. Many clients read the response only after
  /// sending everything.
  private static final Duration LINGER = Duration.ofSeconds(5);

  private static final int OUR_FAULT = 500;

  private final RuntimeEnvironment env;
  private final HttpServerRequest request;
  private final ConnectionIdleTracker activity;
  private final HttpRequestMetrics tally;
  private final String id;
  private final long startNanos;
  private final boolean expectsContinue;
  private @Nullable S3Operation operation;
  private Runnable onGone = () -> {};
  private boolean continued;
  private boolean answered;
  private boolean stretched;
  private boolean gone;

  /// The status for metrics if the response failed after its headers were sent, otherwise 0.
  private int failedLate;

  public S3Exchange(
      RuntimeEnvironment env,
      HttpServerRequest request,
      ConnectionIdleTracker activity,
      HttpRequestMetrics tally) {
    this.env = env;
    this.request = request;
    this.activity = activity;
    this.tally = tally;
    id = "%016X".formatted(env.random().nextLong());
    // The request id doubles as the trace id, so it finds all log lines of the request.
    TraceContext.set(id);
    startNanos = env.nanos();
    expectsContinue = "100-continue".equalsIgnoreCase(request.getHeader("Expect"));
    request.exceptionHandler(_ -> leave());
    request.response().exceptionHandler(_ -> leave());
    request.response().closeHandler(_ -> leave());
    request.response().endHandler(_ -> count());
  }

  public HttpServerRequest request() {
    return request;
  }

  public HttpServerResponse response() {
    return request.response();
  }

  ConnectionIdleTracker activity() {
    return activity;
  }

  public void asks(S3Operation what) {
    operation = what;
  }

  public String id() {
    return id;
  }

  /// Sets the task to run if the client disconnects before the response is complete.
  public void onGone(Runnable task) {
    onGone = task;
    if (gone) {
      task.run();
    }
  }

  /// Runs the task if the client disconnects or `work` times out. In both cases the work may still
  /// be running.
  public void onGivenUp(Future<?> work, Runnable task) {
    onGone(task);
    work.onFailure(cause -> {
      if (KintsugiException.from(cause).is(FailureCode.TIMEOUT)) {
        task.run();
      }
    });
  }

  /// Returns whether the client is waiting for 100 Continue.
  boolean awaitsContinue() {
    return expectsContinue && !continued;
  }

  void inviteBody() {
    continued = true;
    response().writeContinue();
  }

  boolean isGone() {
    return gone;
  }

  private void leave() {
    if (!gone && !response().ended()) {
      gone = true;
      onGone.run();
    }
  }

  private void count() {
    int status = failedLate == 0 ? response().getStatusCode() : failedLate;
    tally.request(request.method().name(), status, env.nanos() - startNanos);
    tally.bytes(request.bytesRead(), response().bytesWritten());
  }

  /// Returns false if a response has already started or the client has disconnected.
  boolean begin(int status) {
    if (answered || gone) {
      return false;
    }
    answered = true;
    var response = response().setStatusCode(status);
    response.putHeader("x-amz-request-id", id).putHeader("Server", "Kintsugi");
    response.putHeader("Date", HttpHeaderFormat.date(env.clock().instant()));
    return true;
  }

  void header(String name, @Nullable String value) {
    if (value != null) {
      response().putHeader(name, HttpHeaderFormat.wire(value));
    }
  }

  /// Adds a header unless the value is null or the response has already started.
  public void announce(String name, @Nullable String value) {
    if (!answered && !gone) {
      header(name, value);
    }
  }

  public void answer(int status) {
    answer(status, Map.of());
  }

  public void answer(int status, Map<String, String> headers) {
    if (begin(status)) {
      headers.forEach(this::header);
      end(new byte[0]);
    }
  }

  /// Sends status 200 on the first call and a space on each later one.
  void keepAlive() {
    if (begin(200)) {
      stretched = true;
      header("Content-Type", "application/xml");
      response().setChunked(true).write(XmlWriter.PROLOGUE);
    } else if (stretched && !gone) {
      response().write(" ");
    }
  }

  public void answer(int status, XmlWriter document) {
    if (stretched) {
      finish(document);
    } else if (begin(status)) {
      header("Content-Type", "application/xml");
      end(document.toString().getBytes(StandardCharsets.UTF_8));
    }
  }

  /// Sends an S3 error, or closes the connection if object data is already being sent.
  public void fail(Throwable cause) {
    var error = S3GatewayException.from(cause);
    tell(error, cause);
    if (answered && !gone && !response().ended()) {
      failedLate = error.code().status();
    }
    if (stretched) {
      finish(document(error));
    } else if (begin(error.code().status())) {
      error.elements().forEach(this::errorHeader);
      header("Content-Type", "application/xml");
      end(document(error).toString().getBytes(StandardCharsets.UTF_8));
    } else if (!response().ended()) {
      breakOff();
    }
  }

  /// Logs 5xx errors only.
  private void tell(S3GatewayException error, Throwable cause) {
    int status = error.code().status();
    if (status < OUR_FAULT) {
      return;
    }
    boolean ours = cause instanceof S3GatewayException;
    var failure = KintsugiException.from(cause);
    boolean unexpected = error.code() == S3ErrorCode.INTERNAL_ERROR;
    var event = unexpected ? LOG.atError().setCause(cause) : LOG.atWarn();
    event
        .addKeyValue("bucket", operation == null ? null : operation.bucket())
        .addKeyValue("object", operation == null ? null : operation.key())
        .addKeyValue("code", ours ? error.code().word() : failure.code())
        .log(
            "S3 request failed method={} status={} error={}",
            request.method(),
            status,
            ours ? error.text() : failure.text());
  }

  private void finish(XmlWriter document) {
    if (!gone && !response().ended()) {
      activity.theirs();
      response().end(document.body());
    }
  }

  private void errorHeader(String element, String value) {
    if (element.equals("ActualObjectSize")) {
      header("Content-Range", "bytes */" + value);
    } else if (element.equals("Region")) {
      header("x-amz-bucket-region", value);
    } else if (element.equals(S3GatewayException.DELETE_MARKER)) {
      header("x-amz-delete-marker", "true");
      header("x-amz-version-id", value);
      if (response().getStatusCode() == S3ErrorCode.METHOD_NOT_ALLOWED.status()) {
        header("Allow", "DELETE");
      }
    }
  }

  private XmlWriter document(S3GatewayException error) {
    var xml = XmlWriter.error().put("Code", error.code().word()).put("Message", error.text());
    error.elements().forEach(xml::put);
    return xml.put("Resource", request.path()).put("RequestId", id).put("HostId", env.node());
  }

  /// Closes the connection so that the client cannot mistake a partial response for a complete one.
  void breakOff() {
    ChannelAccess.cut(request.connection());
  }

  private void end(byte[] body) {
    var response = response();
    boolean hasBody = !request.method().equals(HttpMethod.HEAD);
    int status = response.getStatusCode();
    if (status != 204 && status != 304 && hasBody) {
      response.putHeader("Content-Length", Integer.toString(body.length));
    }
    // Without 100 Continue the declared body never arrives, so the connection cannot be reused.
    boolean last = awaitsContinue();
    if (last) {
      response.putHeader("Connection", "close");
    } else if (!request.isEnded()) {
      linger();
    }
    activity.theirs();
    var sent = hasBody && body.length > 0 ? response.end(Buffer.buffer(body)) : response.end();
    if (last) {
      sent.onComplete(_ -> request.connection().close());
    }
  }

  /// Discards the remaining body, so that a TCP reset does not destroy the response.
  private void linger() {
    activity.onIdle(this::breakOff);
    request.handler(_ -> {});
    request.endHandler(_ -> activity.theirs());
    request.resume();
    env.after(LINGER, this::closeUnlessRead);
  }

  private void closeUnlessRead() {
    if (!request.isEnded()) {
      breakOff();
    }
  }
}
