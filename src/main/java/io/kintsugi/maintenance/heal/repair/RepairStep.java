package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// How a [SegmentRepair] continues after a trim, drain, rebalance or restripe step.
sealed interface RepairStep {
  /// The observed shard states have changed; plan again.
  record Replan() implements RepairStep {}

  /// Copy these intact shards to other origins.
  ///
  /// @param destinations origins by shard index, or null to use normal placement
  record Copy(List<Integer> indexes, @Nullable Map<Integer, OriginState> destinations)
      implements RepairStep {
    public Copy {
      indexes = List.copyOf(indexes);
      destinations = destinations == null ? null : Map.copyOf(destinations);
    }
  }

  record Retry(String reason) implements RepairStep {}

  record Succeed(@Nullable String remark) implements RepairStep {}

  record SegmentDeleted() implements RepairStep {}
}
