package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardHeader;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Writes one rebuilt shard under a new name that the catalog does not reference yet.
abstract sealed class ShardTarget permits FileShardTarget, PackShardTarget {
  final ShardHeader header;
  final Context context;
  private final ShardDigest digest;
  private ShardLocation location;
  private @Nullable KintsugiException failure;

  /// What the targets of a repair share.
  record Context(RuntimeEnvironment env, IoClass ioClass, RepairPacing pacing, int targets) {}

  ShardTarget(Context context, ShardLocation location, ShardHeader header) {
    this.context = context;
    this.location = location;
    this.header = header;
    digest = new ShardDigest(header);
  }

  /// @param destinations origins by shard index
  static List<ShardTarget> openAll(
      RuntimeEnvironment env,
      SegmentShardSet shards,
      ShardHeader header,
      Map<Integer, OriginState> destinations,
      WriteSession session,
      RepairPacing pacing) {
    var context = new Context(env, shards.ioClass(), pacing, destinations.size());
    boolean small = header.k() == 1 && header.segmentBytes() <= ErasureGeometry.SMALL_SEGMENT_BYTES;
    var targets = new ArrayList<ShardTarget>();
    destinations.forEach((index, origin) -> {
      var location =
          new ShardLocation(
              index,
              session.nextWriteId().toString(),
              origin.id(),
              String.valueOf(origin.incarnation()),
              true);
      var name = shards.shardName(location);
      targets.add(
          small
              ? new PackShardTarget(context, location, name, header.withIndex(index))
              : new FileShardTarget(context, location, name, header.withIndex(index)));
    });
    return targets;
  }

  /// Completes when the target can accept more blocks or has failed.
  abstract Future<Void> send(List<byte[]> blocks);

  /// Appends the footer. Completes when the shard is durable or the target has failed.
  abstract Future<Void> seal(byte[] footer);

  /// Abandons the write. Garbage collection removes any partial file.
  abstract void abandon(KintsugiException reason);

  /// Returns the destination, which includes the pack position once a packed shard is sealed.
  ShardLocation location() {
    return location;
  }

  void setLocation(ShardLocation storedLocation) {
    location = storedLocation;
  }

  int index() {
    return location.index();
  }

  ShardDigest digest() {
    return digest;
  }

  @Nullable KintsugiException failure() {
    return failure;
  }

  void fail(KintsugiException reason) {
    if (failure == null) {
      failure = reason;
    }
  }

  /// Returns the SHA-256 of the header and blocks.
  String finishChecksum() {
    return digest.finish();
  }
}
