package io.kintsugi.scan.task;

import io.kintsugi.contract.catalog.CatalogGcContract.Verdict;
import io.kintsugi.contract.model.ShardStatus;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Counts by origin how shards that rows expect there were found. Only what was read tells anything
/// of whether an origin is to be trusted: what is missing, or was out of reach, is not counted.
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
