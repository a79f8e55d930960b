package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.LabeledEnum;

/// Determines the order in which eligible origins receive shards.
public enum PlacementStrategy implements LabeledEnum {
  /// Rotates, but uses origins with more free space more often.
  ROUND_ROBIN("RoundRobin"),
  /// Prefers the highest size threshold that the shard reaches, then the nearest tier.
  SIZE_BASED("SizeBased"),
  /// Prefers the lowest utilization, in 5% steps so that similar origins still alternate.
  LEAST_LOADED("LeastLoaded"),
  /// Prefers the lowest cost.
  COST_AWARE("CostAware"),
  /// Prefers the lowest latency, but occasionally samples other origins.
  LATENCY_AWARE("LatencyAware"),
  /// Uses all writable origins, regardless of the requested count.
  REPLICATED("Replicated"),
  /// Uses weighted rendezvous hashing. Adding or losing an origin moves only that origin's share of
  /// the keys.
  CONSISTENT_HASH("ConsistentHash");

  private final String label;

  PlacementStrategy(String label) {
    this.label = label;
  }

  @Override
  public String label() {
    return label;
  }

  @Override
  public String toString() {
    return label();
  }
}
