package io.kintsugi.scan.task;

import io.kintsugi.contract.catalog.CatalogGcContract.Verdict;
import io.kintsugi.contract.model.ShardStatus;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Counts verified and corrupt shards per origin, as input for safe mode. Missing and unreachable
/// shards are excluded because they do not show whether an origin corrupts data.
final class OriginCorruptionCounter {
  private final Map<String, Verdict> byOrigin = new TreeMap<>();

  void add(String originId, ShardStatus evidence) {
    boolean bad = evidence == ShardStatus.CORRUPT || evidence == ShardStatus.STALE;
    if (bad || evidence == ShardStatus.HEALTHY) {
      byOrigin.merge(
          originId,
          new Verdict(originId, 1, bad ? 1 : 0),
          (a, b) -> new Verdict(originId, a.verified() + b.verified(), a.bad() + b.bad()));
    }
  }

  List<Verdict> list() {
    return List.copyOf(byOrigin.values());
  }
}
