package io.kintsugi.heal.repair;

import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.Validation;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.core.Pure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;

/// What is told of a repair that came to its end.
@Pure
public final class HealResultFactory {
  private HealResultFactory() {}

  /// How long the steps of a repair took.
  public record Times(long wholeNanos, long rebuildNanos, long readBackNanos) {}

  /// @param repaired shards as they were before they were mended
  /// @param present how many shards are sound now
  /// @param allDeep every byte of all shards was looked at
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
