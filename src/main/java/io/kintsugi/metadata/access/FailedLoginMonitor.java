package io.kintsugi.metadata.access;

import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.AccessContract.CountTokenRequest;
import io.kintsugi.contract.access.AccessContract.FailedLogin;
import io.kintsugi.contract.access.LoginFailure;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.RuntimeEnvironment;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Counts, audits and limits the failed logins of a node.
///
/// Equal failures within [#WINDOW] form a series, which is one audit entry with a growing count. A
/// window has [#MAX_SERIES] of them, and counts further failures without their client. A client
/// gets [#MAX_SERIES_PER_CLIENT] that can name a credential, so it cannot take them all. A series
/// is logged when its count reaches a power of ten. The entries, log lines and memory that a flood
/// causes are therefore bounded. Confined to one event loop.
public final class FailedLoginMonitor {
  static final String ACTION = "failedLogin";
  static final int FAILURES_PER_MINUTE = 60;
  static final Duration WINDOW = Duration.ofHours(1);
  static final int MAX_SERIES = 100;
  static final int MAX_SERIES_PER_CLIENT = 10;

  private static final Logger LOG = LoggerFactory.getLogger(FailedLoginMonitor.class);
  private static final int MAX_CLIENTS = 10_000;

  private static final class Series implements Supplier<AuditEntry> {
    final String id = UUID.randomUUID().toString();
    final FailedLogin login;
    final Instant first;
    Instant last;
    long attempts;
    long nextLoggedAttempts = 1;

    Series(FailedLogin login, Instant first) {
      this.login = login;
      this.first = first;
      last = first;
    }

    @Override
    public AuditEntry get() {
      return new AuditEntry(
          id,
          first,
          login.node(),
          login.user(),
          login.credentialId(),
          login.protocol(),
          login.client(),
          ACTION,
          "reason=%s attempts=%s protocol=%s last=%s"
              .formatted(
                  login.reason().label(),
                  attempts,
                  login.protocol(),
                  last.truncatedTo(ChronoUnit.SECONDS)),
          FailureCode.AUTH_ERROR.name());
    }
  }

  private final RuntimeEnvironment env;
  private final MeterRegistry meters;
  private final DelayedBatchWriter<AuditEntry> writer;
  private final TokenRateLimiter limiter;
  private final Map<FailedLogin, Series> window = new HashMap<>();
  private long windowStartNanos;

  /// @param store adds entries, or replaces those with the same id
  public FailedLoginMonitor(
      RuntimeEnvironment env, MeterRegistry meters, Function<List<AuditEntry>, Future<?>> store) {
    this.env = env;
    this.meters = meters;
    writer = new DelayedBatchWriter<>(env, store);
    limiter = new TokenRateLimiter(env.clock(), env::nanos, MAX_CLIENTS);
    // Prometheus sees an increase only if the series existed before it.
    for (var protocol : List.of("s3", "rest", "grpc")) {
      for (var reason : LoginFailure.values()) {
        counter(protocol, reason);
      }
    }
  }

  /// Fails with RATE_LIMIT_EXCEEDED if the client has exceeded [#FAILURES_PER_MINUTE].
  public Future<EmptyResponse> record(FailedLogin login) {
    counter(login.protocol(), login.reason()).increment();
    var series = seriesOf(login);
    series.last = env.clock().instant();
    series.attempts++;
    if (series.attempts == series.nextLoggedAttempts) {
      series.nextLoggedAttempts *= 10;
      LOG.warn(
          "Login failed protocol={} client={} reason={} credential={} attempts={}",
          login.protocol(),
          series.login.client(),
          login.reason().label(),
          series.login.credentialId(),
          series.attempts);
    }
    writer.storeLater(series);
    return limiter.count(
        new CountTokenRequest(login.node(), login.client(), ACTION, FAILURES_PER_MINUTE));
  }

  private Counter counter(String protocol, LoginFailure reason) {
    return Counter.builder("kintsugi.failed.logins")
        .description("Requests whose credential was not accepted")
        .tags("protocol", protocol, "reason", reason.label())
        .register(meters);
  }

  private Series seriesOf(FailedLogin login) {
    if (window.isEmpty() || env.nanos() - windowStartNanos >= WINDOW.toNanos()) {
      window.clear();
      windowStartNanos = env.nanos();
    }
    var key = keyOf(login);
    return window.computeIfAbsent(key, _ -> new Series(key, env.clock().instant()));
  }

  /// A flood from many clients hides their addresses, but not which user is attacked.
  private FailedLogin keyOf(FailedLogin login) {
    if (window.containsKey(login)) {
      return login;
    }
    if (window.size() >= MAX_SERIES) {
      return new FailedLogin(
          login.node(), login.protocol(), "others", login.reason(), login.user(), "");
    }
    long ofClient =
        window.keySet().stream().filter(key -> key.client().equals(login.client())).count();
    return ofClient < MAX_SERIES_PER_CLIENT
        ? login
        : new FailedLogin(login.node(), login.protocol(), login.client(), login.reason(), "", "");
  }
}
