package io.kintsugi.gateway.rest.events;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.contract.metrics.NodeSnapshot;
import io.kintsugi.contract.metrics.NodeSnapshot.MetricGroup;
import io.kintsugi.gateway.rest.support.SnapshotJson;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;

/// Publishes each node's periodic metrics, and an event of its own for every hardware group that
/// differs from the node's previous snapshot.
final class SnapshotRelay {
  private static final List<UiEventType> HARDWARE =
      List.of(UiEventType.SCST, UiEventType.TAPE, UiEventType.VTL);
  private static final int MAX_NODES = 1_000;

  private final UiEventPublisher publisher;
  private final Cache<String, Map<String, MetricGroup>> previousByNode =
      Caffeine.newBuilder().maximumSize(MAX_NODES).executor(Runnable::run).build();

  SnapshotRelay(UiEventPublisher publisher) {
    this.publisher = publisher;
  }

  void onSnapshot(NodeSnapshot snapshot) {
    var json = SnapshotJson.of(snapshot);
    publisher.publish(UiEventType.METRICS, "metrics_collected", json);
    var previous = previousByNode.get(snapshot.node(), _ -> Map.of());
    previousByNode.put(snapshot.node(), snapshot.groups());
    for (var type : HARDWARE) {
      var name = type.label();
      var group = snapshot.groups().get(name);
      if (group != null && !group.equals(previous.getOrDefault(name, MetricGroup.ABSENT))) {
        var fields = JsonObject.of("node", snapshot.node()).mergeIn(json.getJsonObject(name));
        publisher.publish(type, name + "_changed", fields);
      }
    }
  }
}
