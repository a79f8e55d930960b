package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Repeats [StorageDriver#inspectRetention] along with a shard origin's probes, because a server's
/// settings can change at any time. Confined to the origin's context.
final class RetentionMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(RetentionMonitor.class);
  private static final Duration INTERVAL = Duration.ofHours(1);
  private static final Duration RETRY_DELAY = Duration.ofMinutes(5);

  /// A shorter series of failures leaves the previous result in place.
  private static final int MAX_FAILURES = 3;

  private final ShardOrigin origin;
  private Future<Void> running = Future.succeededFuture();
  private Instant due = Instant.MIN;
  private int failures;
  private @Nullable String conflict;

  RetentionMonitor(ShardOrigin origin) {
    this.origin = origin;
  }

  void inspectIfDue() {
    if (!origin.env.monotonicNow().isBefore(due)) {
      inspect();
    }
  }

  /// Never fails.
  Future<Void> inspect() {
    var state = origin.state();
    if (running.isComplete() && state.online() && origin.kind() != OriginKind.LOCAL) {
      running =
          origin
              .run(() -> origin.driver.inspectRetention(state.writable()))
              .andThen(result -> apply(result.result(), result.cause()))
              .<Void>mapEmpty()
              .otherwiseEmpty();
    }
    return running;
  }

  private void apply(@Nullable List<OriginFinding> findings, Throwable cause) {
    failures = findings == null ? failures + 1 : 0;
    due = origin.env.monotonicNow().plus(findings == null ? RETRY_DELAY : INTERVAL);
    var previous = conflict;
    if (findings != null) {
      var texts = findings.stream().filter(OriginFinding::raisesAlert).map(OriginFinding::text);
      conflict = texts.reduce((first, second) -> first + " " + second).orElse(null);
    } else if (failures >= MAX_FAILURES) {
      conflict =
          "Cannot check the server for versioning, lifecycle rules or a recycle bin: "
              + DriverErrorMapper.toFailure(origin.id(), cause).text();
    }
    if (!Objects.equals(conflict, previous)) {
      if (conflict != null) {
        LOG.warn("Origin has a retention conflict origin={} detail={}", origin.id(), conflict);
      }
      origin.healthTracker.recordRetentionConflict(conflict);
    }
  }
}
