package io.kintsugi.monitoring.metrics;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.ListTargets;
import io.kintsugi.contract.notification.CatalogNotificationContract.TargetStatus;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Derives the gauges of notification targets. A single node reads them again only after a change,
/// so that an idle one leaves its database alone.
final class NotificationGauges {
  /// Not `target`, which names SCSI targets in other metrics.
  static final String LABEL = "notification_target";

  private final RuntimeEnvironment env;
  private @Nullable List<TargetStatus> targets;
  private boolean changed;

  NotificationGauges(RuntimeEnvironment env) {
    this.env = env;
    env.bus().subscribe(CatalogNotificationContract.TARGET_STATUS_CHANGED, _ -> changed = true);
  }

  Future<?> refresh() {
    if (targets != null && !changed && !env.bus().isClustered()) {
      return Future.succeededFuture();
    }
    changed = false;
    return env.bus()
        .request(CatalogNotificationContract.LIST_TARGETS, new ListTargets())
        .onComplete(list -> targets = list.succeeded() ? list.result().targets() : null);
  }

  /// Returns null while the targets are unknown.
  @Nullable List<String> targetNames() {
    return targets == null ? null : targets.stream().map(status -> status.target().name()).toList();
  }

  void collect(ConditionCollector.GaugeSink sink) {
    var now = env.clock().instant();
    for (var status : requireNonNullElse(targets, List.<TargetStatus>of())) {
      var labels = Map.of(LABEL, status.target().name());
      sink.accept(ConditionGauge.NOTIFICATION_BACKLOG_EVENTS, labels, (double) status.pending());
      sink.accept(
          ConditionGauge.NOTIFICATION_DELIVERED_EVENTS, labels, (double) status.delivered());
      sink.accept(ConditionGauge.NOTIFICATION_DROPPED_EVENTS, labels, (double) status.dropped());
      sink.accept(
          ConditionGauge.NOTIFICATION_BACKLOG_AGE_SECONDS,
          labels,
          secondsBetween(requireNonNullElse(status.pendingSince(), now), now));
      sink.accept(
          ConditionGauge.NOTIFICATION_DROP_AGE_SECONDS,
          labels,
          secondsBetween(requireNonNullElse(status.droppedAt(), Instant.EPOCH), now));
    }
  }

  private static double secondsBetween(Instant start, Instant end) {
    return Math.max(0, end.toEpochMilli() - start.toEpochMilli()) / 1_000.0;
  }
}
