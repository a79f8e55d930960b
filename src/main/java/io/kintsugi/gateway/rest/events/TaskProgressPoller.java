package io.kintsugi.gateway.rest.events;

import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.GetHealStats;
import io.kintsugi.contract.maintenance.HealContract.HealStats;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.ListScans;
import io.kintsugi.contract.maintenance.ScanContract.Progress;
import io.kintsugi.contract.maintenance.ScanContract.ScanList;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.resource.maintenance.HealResource;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import org.jspecify.annotations.Nullable;

/// Publishes the progress of running scans and of the heal queue, which have no topics.
final class TaskProgressPoller {
  private static final int MAX_SCANS = 10;

  private final MessageBus bus;
  private final UiEventPublisher publisher;
  private @Nullable HealStats lastStats;
  private boolean polling;

  TaskProgressPoller(MessageBus bus, UiEventPublisher publisher) {
    this.bus = bus;
    this.publisher = publisher;
  }

  /// Does nothing while the previous poll is running. A failed poll publishes nothing.
  void poll() {
    if (polling) {
      return;
    }
    polling = true;
    Future.join(
            bus.request(ScanContract.LIST_SCANS, new ListScans(ScanState.SCANNING, null, MAX_SCANS))
                .onSuccess(this::onScans),
            bus.request(HealContract.GET_HEAL_STATS, new GetHealStats()).onSuccess(this::onStats))
        .onComplete(_ -> polling = false);
  }

  private void onScans(ScanList list) {
    for (var scan : list.scans()) {
      publisher.publish(
          UiEventType.TASK, "scan_progress", toJson(scan.scanId(), scan.status(), scan.progress()));
    }
  }

  private void onStats(HealStats stats) {
    if (!stats.equals(lastStats)) {
      lastStats = stats;
      publisher.publish(UiEventType.TASK, "heal_progress", HealResource.toJson(stats));
    }
  }

  static JsonObject toJson(String scanId, ScanState status, Progress progress) {
    return new JsonObject()
        .put("scan_id", scanId)
        .put("status", status.label())
        .put("objects_scanned", progress.objectsScanned())
        .put("objects_total", progress.objectsTotal())
        .put("issues_detected", progress.issuesDetected())
        .put("completion_percentage", progress.completionPercentage());
  }
}
