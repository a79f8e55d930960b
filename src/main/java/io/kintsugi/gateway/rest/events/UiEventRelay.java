package io.kintsugi.gateway.rest.events;

import static io.kintsugi.gateway.rest.events.UiEventType.ALERT;
import static io.kintsugi.gateway.rest.events.UiEventType.STORAGE;
import static io.kintsugi.gateway.rest.events.UiEventType.SYSTEM;
import static io.kintsugi.gateway.rest.events.UiEventType.TASK;

import io.kintsugi.contract.alert.AlertContract;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.HealEnded;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.IssueFound;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OutageContract;
import io.kintsugi.contract.origin.OutageContract.OutageReport;
import io.kintsugi.contract.tree.TreeMaintenanceContract;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.PeerEvent;
import io.kintsugi.core.bus.Topic;
import io.kintsugi.gateway.rest.support.AlertJson;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.function.Function;

/// Translates internal topics to public events. Every field is copied by name, so that a new field
/// of an internal record does not become public by accident.
final class UiEventRelay {
  private static final int MAX_NAMED_OBJECTS = 10;

  private final MessageBus bus;
  private final UiEventPublisher publisher;

  UiEventRelay(MessageBus bus, UiEventPublisher publisher) {
    this.bus = bus;
    this.publisher = publisher;
  }

  void start() {
    relay(AlertContract.ALERT_CHANGED, ALERT, "alert_changed", AlertJson::of);
    bus.subscribe(MetricsContract.SNAPSHOT_TAKEN, new SnapshotRelay(publisher)::onSnapshot);
    relay(
        PeerEvent.PEER_CHANGED,
        SYSTEM,
        "node_changed",
        peer -> JsonObject.of("node", peer.node(), "reachable", peer.reachable()));
    relayTaskEvents();
    relayStorageEvents();
    relay(
        RuntimeSettingsContract.POLICIES_CHANGED,
        SYSTEM,
        "policies_changed",
        _ -> new JsonObject());
    relay(
        CatalogJournalContract.FENCE_CHANGED,
        SYSTEM,
        "catalog_changed",
        fence -> JsonObject.of("fenced", !fence.isUnfenced(), "reason", fence.reason()));
  }

  private void relayTaskEvents() {
    relayLimited(ScanContract.ISSUE_FOUND, TASK, "issue_found", UiEventRelay::issue);
    relayLimited(
        ScanContract.OBJECTS_DISCOVERED, TASK, "objects_discovered", UiEventRelay::discovered);
    relayLimited(HealContract.HEAL_ENDED, TASK, "heal_ended", UiEventRelay::heal);
    relay(
        ScanContract.SCAN_ENDED,
        TASK,
        "scan_ended",
        scan -> TaskProgressPoller.toJson(scan.scanId(), scan.status(), scan.progress()));
    relayLimited(
        TreeMaintenanceContract.REPLICA_REPAIRED,
        TASK,
        "replica_repaired",
        repair ->
            JsonObject.of(
                "bucket", repair.bucket(), "object", repair.key(), "origin", repair.originId()));
  }

  private void relayStorageEvents() {
    relay(OriginContract.ORIGIN_CHANGED, STORAGE, "origin_changed", UiEventRelay::origin);
    relay(
        OriginFileReadContract.FILE_ORIGIN_CHANGED,
        STORAGE,
        "origin_changed",
        UiEventRelay::origin);
    relay(OutageContract.OUTAGES_CHANGED, STORAGE, "outages_changed", UiEventRelay::outages);
    relay(OriginContract.SPACE_EXHAUSTED, STORAGE, "space_exhausted", _ -> new JsonObject());
    relay(
        GcContract.SAFE_MODE_CHANGED,
        STORAGE,
        "safe_mode_changed",
        state -> JsonObject.of("origin", state.originId(), "reason", state.reason()));
    relayLimited(
        TreeMaintenanceContract.CORRUPTION_FOUND,
        STORAGE,
        "corrupt_replica_found",
        replica -> JsonObject.of("origin", replica.originId(), "path", replica.path()));
  }

  private <E extends Record> void relay(
      Topic<E> topic, UiEventType type, String name, Function<E, JsonObject> fields) {
    bus.subscribe(topic, event -> publisher.publish(type, name, fields.apply(event)));
  }

  private <E extends Record> void relayLimited(
      Topic<E> topic, UiEventType type, String name, Function<E, JsonObject> fields) {
    bus.subscribe(topic, event -> publisher.publishLimited(type, name, fields.apply(event)));
  }

  private static JsonObject issue(IssueFound found) {
    var issue = found.issue();
    return new JsonObject()
        .put("scan_id", found.scanId())
        .put("issue_type", issue.type().toString())
        .put("severity", issue.severity().toString())
        .put("bucket", issue.bucket())
        .put("object", issue.object())
        .put("description", issue.description());
  }

  /// Names only the first few objects, because a client that falls behind is disconnected.
  private static JsonObject discovered(ScanContract.ObjectsDiscovered batch) {
    var objects = new JsonArray();
    batch.objects().stream()
        .limit(MAX_NAMED_OBJECTS)
        .forEach(object ->
            objects.add(
                new JsonObject()
                    .put("bucket", object.bucket())
                    .put("object", object.key())
                    .put("version_id", object.versionId())
                    .put("size", object.sizeBytes())
                    .put("etag", object.etag())));
    return JsonObject.of("count", batch.objects().size() + batch.omitted(), "objects", objects);
  }

  private static JsonObject heal(HealEnded heal) {
    var result = heal.result();
    return new JsonObject()
        .put("task_id", heal.taskId())
        .put("bucket", heal.bucket())
        .put("object", heal.key())
        .put("outcome", heal.outcome().label())
        .put("shards_repaired", result == null ? 0 : result.shardsRepaired())
        .put("reason", heal.reason());
  }

  private static JsonObject origin(OriginState state) {
    return new JsonObject()
        .put("origin", state.id())
        .put("health", state.health().toString())
        .put("marker", state.marker().toString())
        .put("writable", state.writable())
        .put("flags", new JsonArray(state.flags()))
        .put("reason", state.reason());
  }

  private static JsonObject outages(OutageReport report) {
    var origins = new JsonArray();
    for (var outage : report.origins()) {
      origins.add(JsonObject.of("id", outage.originId(), "state", outage.state().toString()));
    }
    return JsonObject.of("origins", origins, "reason", report.message());
  }
}
