package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.maintenance.HealContract.InspectSegment;
import io.kintsugi.contract.maintenance.HealContract.InspectedShard;
import io.kintsugi.contract.maintenance.HealContract.InspectedShards;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.format.StoragePaths;
import io.vertx.core.Future;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reports the state of a segment's shards by the same rules as a heal, and changes nothing.
public final class ShardInspector {
  /// A person is waiting for the result, so a slow origin counts as unreachable.
  private static final long VERIFY_TIMEOUT_MILLIS = 8_000;

  private final MessageBus bus;

  public ShardInspector(MessageBus bus) {
    this.bus = bus;
  }

  public Future<InspectedShards> inspect(InspectSegment request) {
    var segment = request.segment();
    var depth = request.deep() ? VerifyDepth.DEEP : VerifyDepth.NORMAL;
    return bus.request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(origins -> {
          var byId = origins.byId();
          return Future.all(
              segment.locations().stream()
                  .map(location -> observe(segment, location, byId.get(location.originId()), depth))
                  .toList());
        })
        .map(observed -> toResponse(observed.list()));
  }

  private Future<ShardObservation> observe(
      Segment segment, ShardLocation location, @Nullable OriginState origin, VerifyDepth depth) {
    if (location.deferred()) {
      return Future.succeededFuture(
          ShardObservation.of(location, ShardStatus.UNKNOWN, false, "shard is yet to be uploaded"));
    }
    var inferred = ShardObservation.inferFromMetadata(location, origin);
    if (inferred != null) {
      return Future.succeededFuture(inferred);
    }
    var name = StoragePaths.shardPath(segment.writeId(), location.index(), location.attemptId());
    return bus.request(
            OriginContract.VERIFY_SHARD.at(location.originId()),
            new VerifyShard(name, location.incarnation(), depth, location.packed()),
            VERIFY_TIMEOUT_MILLIS)
        .map(finding -> ShardObservation.of(segment, location, finding, depth))
        .otherwise(cause ->
            ShardObservation.of(
                location, ShardStatus.UNREACHABLE, false, KintsugiException.from(cause).text()));
  }

  private static InspectedShards toResponse(List<ShardObservation> shards) {
    return new InspectedShards(
        shards.stream()
            .sorted(Comparator.comparingInt(ShardObservation::index))
            .map(shard ->
                new InspectedShard(
                    shard.index(), shard.location().originId(), shard.status(), shard.detail()))
            .toList());
  }
}
