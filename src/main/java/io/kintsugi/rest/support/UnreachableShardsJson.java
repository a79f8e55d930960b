package io.kintsugi.rest.support;

import io.kintsugi.contract.ScanContract.ScanStatus;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.vertx.core.json.JsonObject;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Adds unreachable origins and a warning to scan and durability responses, so that unchecked
/// shards are not mistaken for healthy ones.
public final class UnreachableShardsJson {
  private UnreachableShardsJson() {}

  public static JsonObject addTo(JsonObject body, ScanStatus scan) {
    var origins = orEmpty(scan.unreachableOrigins());
    long shards = scan.progress().unreachableShards();
    return body.put("complete", scan.complete())
        .put("unreachable_origins", origins)
        .put(
            "warning",
            shards == 0
                ? null
                : "%d shards could not be checked%s; their integrity is unknown"
                    .formatted(
                        shards, origins.isEmpty() ? "" : " on " + String.join(", ", origins)));
  }

  public static JsonObject addTo(JsonObject body, BucketDurability durability) {
    var origins = orEmpty(durability.unreachableOrigins());
    return body.put("unreachable_origins", origins)
        .put(
            "warning",
            origins.isEmpty()
                ? null
                : "Cannot reach %s; the integrity of the shards there is unknown"
                    .formatted(String.join(", ", origins)));
  }

  private static List<String> orEmpty(@Nullable List<String> origins) {
    return origins == null ? List.of() : origins;
  }
}
