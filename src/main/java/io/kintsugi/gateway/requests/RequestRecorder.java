package io.kintsugi.gateway.requests;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.RefusedCredential;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.node.RequestTraceContract;
import io.kintsugi.contract.node.RequestTraceContract.RequestRecord;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.core.diagnostics.LogThrottle;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.core.diagnostics.TraceContext;
import io.kintsugi.gateway.web.RequestClient;
import io.kintsugi.gateway.web.auth.TokenRedactor;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Follows the requests of one gateway instance. Confined to its event loop.
///
/// A request becomes a [RequestRecord] only if it has failed or was slow, or while a viewer or the
/// access log wants all of them. The access log is this logger's level `debug`.
public final class RequestRecorder {
  private static final Logger LOG = LoggerFactory.getLogger(RequestRecorder.class);
  private static final int MAX_UNWRITTEN_LINES = 1_000;

  /// A write waits this long for one slow disk before it goes on without it.
  private static final long SLOW_NANOS = Duration.ofMillis(200).toNanos();

  private static final Set<String> CODES_QUOTING_THE_PATH =
      Set.of("NOT_FOUND", "INVALID_REQUEST", "VALIDATION_ERROR");

  private final RuntimeEnvironment env;
  private final String protocol;
  private final Map<String, LogThrottle> errorThrottles = new HashMap<>();
  private final AtomicLong lostLines = new AtomicLong();

  /// Keeps a slow reader of the log from blocking the event loop.
  private final Executor accessLog =
      new ThreadPoolExecutor(
          0,
          1,
          1,
          TimeUnit.SECONDS,
          new LinkedBlockingQueue<>(MAX_UNWRITTEN_LINES),
          Thread.ofPlatform().daemon().name("kintsugi-access-log").factory(),
          (_, _) -> lostLines.incrementAndGet());

  private long watchedUntilNanos;

  public RequestRecorder(RuntimeEnvironment env, String protocol) {
    this.env = env;
    this.protocol = protocol;
    watchedUntilNanos = env.nanos();
    env.bus()
        .subscribe(
            RequestTraceContract.WATCH_RENEWED,
            _ -> watchedUntilNanos = env.nanos() + RequestTraceContract.WATCH_LIFETIME.toNanos());
  }

  /// Starts to follow the request of the current context. Its id doubles as the trace id.
  public Trace start(String id, HttpServerRequest request, RequestClient client) {
    return new Trace(id, request, client);
  }

  private void log(RequestRecord request) {
    if (lostLines.get() > 0) {
      LOG.warn("The access log fell behind and omitted requests count={}", lostLines.getAndSet(0));
    }
    LOG.atDebug().addKeyValue("access", JsonObject.mapFrom(request)).log("Request completed");
  }

  private static String clean(@Nullable String text) {
    return UntrustedText.printable(LogThrottle.truncate(TokenRedactor.redactPath(text)));
  }

  /// What a gateway has learned about one request.
  public final class Trace {
    private final String id;
    private final HttpServerRequest request;
    private final RequestClient client;
    private final long startNanos = env.nanos();
    private final RequestWaits waits = new RequestWaits();
    private Principal caller = Principal.ANONYMOUS;
    private @Nullable String operation;
    private @Nullable String bucket;
    private @Nullable String object;
    private @Nullable String reason;
    private boolean asksWhetherSignedIn;

    private Trace(String id, HttpServerRequest request, RequestClient client) {
      this.id = id;
      this.request = request;
      this.client = client;
      TraceContext.set(id);
      TraceContext.setWaits(waits);
    }

    /// Names the owner of the credential, whose secret need not have been proven.
    public void identify(Principal owner) {
      caller = owner;
    }

    public void describe(String operationName, @Nullable String bucketName, @Nullable String key) {
      operation = operationName;
      bucket = bucketName;
      object = key;
    }

    /// Keeps the first reason for which the request, or a part of it, has failed. It includes the
    /// failure's expected cause, which the client does not see.
    public void explain(String code, KintsugiException failure) {
      if (reason == null) {
        var cause = failure.getCause() instanceof KintsugiException inner ? " " + inner.text() : "";
        boolean lacksGrant = failure.detail("required_grant") != null && !caller.isAnonymous();
        var grants = lacksGrant ? " (grants of this credential: " + caller.grants() + ")" : "";
        // These errors repeat a part of the path, where a secret is no longer recognizable.
        boolean repeatsSecret =
            CODES_QUOTING_THE_PATH.contains(code) && clean(request.path()).contains("/keys/***");
        reason = repeatsSecret ? code : code + ": " + failure.text() + cause + grants;
        asksWhetherSignedIn =
            "getSession".equals(operation) && "missing".equals(failure.detail("token_status"));
        var refused = RefusedCredential.findIn(failure);
        if (refused != null) {
          caller = new Principal(refused.user(), refused.id(), List.of(), Map.of(), null);
          reason = code + ": " + refused.state();
        }
      }
    }

    /// Logs a 5xx response. Each code has a rate limit for anonymous callers and one for the
    /// others, so that a client cannot hide one kind of failure behind a flood of another.
    ///
    /// @param fields the `task`, `bucket` and `object`, as far as only the handler knows them
    public void logError(int status, String code, Throwable cause, Map<String, String> fields) {
      if (status < 500) {
        return;
      }
      var kind = code + caller.isAnonymous();
      var throttle = errorThrottles.computeIfAbsent(kind, _ -> new LogThrottle(LOG, env::nanos));
      if (!throttle.tryAcquire()) {
        return;
      }
      var event = status == 500 ? LOG.atError().setCause(cause) : LOG.atWarn();
      for (var field : fields.entrySet()) {
        event = event.addKeyValue(field.getKey(), clean(field.getValue()));
      }
      event
          .addKeyValue("bucket", bucket == null ? null : clean(bucket))
          .addKeyValue("object", object == null ? null : clean(object))
          .addKeyValue("code", code)
          .log(
              "Request failed method={} path={} status={} client={} error={}",
              clean(request.method().name()),
              clean(request.path()),
              status,
              client.addressText(),
              clean(reason));
    }

    /// Ends the request.
    ///
    /// @param routine whether it matters only if it has failed, such as a viewer's own request
    public void end(int status, boolean routine) {
      long nowNanos = env.nanos();
      long nanos = nowNanos - startNanos;
      var response = request.response();
      // A client may leave as soon as it has the last byte.
      boolean cutOff =
          !routine
              && !response.ended()
              && !response.headers().contains("Content-Length", "" + response.bytesWritten(), true);
      boolean failed = reason != null || status >= 400 || cutOff;
      boolean slow = nanos >= SLOW_NANOS && !routine;
      if (!failed && !slow && (routine || nowNanos >= watchedUntilNanos) && !LOG.isDebugEnabled()) {
        return;
      }
      var fallback = cutOff ? "The connection closed too early" : "Status " + status;
      var record =
          new RequestRecord(
              env.clock().instant().minusNanos(nanos).truncatedTo(ChronoUnit.MILLIS),
              id,
              env.node(),
              protocol,
              client.addressText(),
              clean(caller.user()),
              clean(caller.credentialId()),
              clean(request.method().name()),
              clean(request.path()),
              clean(requireNonNullElse(operation, request.method().name())),
              clean(bucket),
              clean(object),
              status,
              request.bytesRead(),
              response.bytesWritten(),
              nanos / 1e6,
              slow,
              failed ? clean(requireNonNullElse(reason, fallback)) : "",
              waits.longestMillis());
      if ((failed || !routine) && !asksWhetherSignedIn) {
        env.bus().publish(RequestTraceContract.REQUEST_ENDED, record);
      }
      if (LOG.isDebugEnabled()) {
        accessLog.execute(() -> log(record));
      }
    }
  }
}
