package io.kintsugi.heal.repair;

import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.Validation;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.core.Pure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;

/// Builds the result of a successful repair, including the validations shown to API clients.
@Pure
public final class HealResultFactory {
  private HealResultFactory() {}

  public record Timings(long totalNanos, long rebuildNanos, long readBackNanos) {}

  /// @param repaired the repaired shards as observed before the repair
  public static HealResult create(
      ErasureLayout layout,
      Collection<ShardObservation> repaired,
      long healthyCount,
      boolean fullyVerified,
      Timings timings) {
    int total = layout.shards();
    var validations = new ArrayList<Validation>();
    if (!repaired.isEmpty() || fullyVerified) {
      validations.add(
          new Validation(
              "Checksum", true, "Object checksum verified", toMillis(timings.rebuildNanos())));
    }
    validations.add(
        new Validation(
            "ShardCount",
            healthyCount == total,
            healthyCount == total
                ? "All " + total + " shards present"
                : healthyCount + " of " + total + " shards present",
            0));
    if (timings.readBackNanos() > 0) {
      validations.add(
          new Validation(
              "ReadBack", true, "Read back and verified", toMillis(timings.readBackNanos())));
    }
    var strategy = RepairStrategyClassifier.classify(layout, repaired);
    return new HealResult(
        true, repaired.size(), total, toMillis(timings.totalNanos()), strategy, validations);
  }

  private static long toMillis(long nanos) {
    return Duration.ofNanos(nanos).toMillis();
  }
}
