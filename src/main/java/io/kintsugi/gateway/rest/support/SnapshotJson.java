package io.kintsugi.gateway.rest.support;

import io.kintsugi.contract.metrics.NodeSnapshot;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.vertx.core.json.JsonObject;
import java.util.TreeMap;

/// Renders a [NodeSnapshot] with one object per group.
public final class SnapshotJson {
  private SnapshotJson() {}

  public static JsonObject of(NodeSnapshot snapshot) {
    var json =
        new JsonObject()
            .put("node", snapshot.node())
            .put("collected_at", ResponseEnvelope.time(snapshot.takenAt()));
    new TreeMap<>(snapshot.groups())
        .forEach((name, group) -> {
          var fields = new JsonObject().put("state", group.state().label());
          if (group.error() != null) {
            fields.put("error", group.error());
          }
          new TreeMap<>(group.values()).forEach((key, value) -> fields.put(key, number(value)));
          json.put(name, fields);
        });
    return json;
  }

  private static Number number(double value) {
    return value == Math.rint(value) ? (Number) (long) value : (Number) value;
  }
}
