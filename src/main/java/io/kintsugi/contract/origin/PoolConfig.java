package io.kintsugi.contract.origin;

/// Settings that apply to all shard origins.
///
/// @param strategy the default placement strategy, which new buckets inherit
/// @param replicationFactor with the Replicated strategy, the durable copies needed to acknowledge
///   a write; otherwise the bucket's layout decides
/// @param healthCheckIntervalMillis the time between probes of an origin
/// @param autoFailover whether another origin substitutes for an unhealthy one; if not, that shard
///   is not written
/// @param minHealthyBackends writes are rejected with fewer healthy origins
public record PoolConfig(
    PlacementStrategy strategy,
    int replicationFactor,
    long healthCheckIntervalMillis,
    boolean autoFailover,
    int minHealthyBackends) {
  public static final PoolConfig DEFAULT =
      new PoolConfig(PlacementStrategy.ROUND_ROBIN, 1, 30_000, true, 1);
}
