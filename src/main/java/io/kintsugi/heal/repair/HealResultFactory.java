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

  public record Times(long wholeNanos, long rebuildNanos, long readBackNanos) {}

  /// @param repaired the repaired shards as observed before the repair
  public static HealResult of(
      ErasureLayout layout,
      Collection<ShardObservation> repaired,
      long present,
      boolean allDeep,
      Times times) {
    int total = layout.shards();
    var validations = new ArrayList<Validation>();
    if (!repaired.isEmpty() || allDeep) {
      validations.add(
          new Validation(
              "Checksum", true, "Object checksum verified", millis(times.rebuildNanos())));
    }
    validations.add(
        new Validation(
            "ShardCount",
            present == total,
            present == total
                ? "All " + total + " shards present"
                : present + " of " + total + " shards present",
            0));
    if (times.readBackNanos() > 0) {
      validations.add(
          new Validation(
              "ReadBack", true, "Read back and verified", millis(times.readBackNanos())));
    }
    var strategy = RepairStrategyClassifier.name(layout, repaired);
    return new HealResult(
        true, repaired.size(), total, millis(times.wholeNanos()), strategy, validations);
  }

  private static long millis(long nanos) {
    return Duration.ofNanos(nanos).toMillis();
  }
}
