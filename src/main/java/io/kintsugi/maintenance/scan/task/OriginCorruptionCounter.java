package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogGcContract.VerifySample;
import io.kintsugi.contract.model.shard.ShardStatus;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Counts verified and corrupt shards per origin, as input for safe mode. Missing and unreachable
/// shards are excluded because they do not show whether an origin corrupts data.
final class OriginCorruptionCounter {
  private final Map<String, VerifySample> byOrigin = new TreeMap<>();

  void add(String originId, ShardStatus status) {
    boolean corrupt = status == ShardStatus.CORRUPT || status == ShardStatus.STALE;
    if (corrupt || status == ShardStatus.HEALTHY) {
      byOrigin.merge(
          originId,
          new VerifySample(originId, 1, corrupt ? 1 : 0),
          (a, b) ->
              new VerifySample(originId, a.verified() + b.verified(), a.damaged() + b.damaged()));
    }
  }

  List<VerifySample> toList() {
    return List.copyOf(byOrigin.values());
  }
}
