package io.kintsugi.contract.origin;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Bus API for the space of the shard origins.
public final class OriginCapacityContract {
  /// Responds from memory, without contacting an origin or the catalog.
  public static final RpcMethod<GetPoolSpace, PoolSpace> GET_POOL_SPACE =
      new RpcMethod<>("origin.call.get-pool-space.v1", GetPoolSpace.class, PoolSpace.class);

  public record GetPoolSpace() {}

  /// The space of all shard origins.
  ///
  /// @param minReplicas the copies that a write to a Replicated bucket needs
  public record PoolSpace(List<OriginSpace> origins, int minReplicas) {
    public PoolSpace {
      origins = List.copyOf(origins);
    }

    public List<OriginState> states() {
      return origins.stream().map(OriginSpace::state).toList();
    }
  }

  /// The space of one origin.
  ///
  /// @param state its total and free bytes respect the configured capacity
  /// @param inService whether the origin takes new shards, or would if it were not full
  /// @param usedBytes the size of its shards, including those that await garbage collection
  /// @param volume null if it is unknown
  public record OriginSpace(
      OriginState state,
      boolean inService,
      long reserveBytes,
      long usedBytes,
      @Nullable Volume volume) {}

  /// A file system, whose space all origins on it share.
  public record Volume(String id, long totalBytes, long freeBytes) {
    /// Origins with the same node, device and size are taken to be on one file system.
    ///
    /// @param measured the state before a configured capacity is applied
    public static @Nullable Volume of(OriginState measured) {
      return measured.device() == null || !measured.reportsCapacity()
          ? null
          : new Volume(
              measured.node() + " " + measured.device() + " " + measured.totalBytes(),
              measured.totalBytes(),
              measured.freeBytes());
    }
  }

  private OriginCapacityContract() {}
}
