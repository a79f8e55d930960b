package io.kintsugi.heal.repair;

import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.format.ErasureGeometry;
import io.kintsugi.format.ShardDigest;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.heal.throttle.HealRateLimiter;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// One shard being written anew, where nothing points to yet.
abstract sealed class ShardTarget permits FileShardTarget, PackShardTarget {
  final ShardHeader header;
  private final ShardDigest digest;
  private final HealRateLimiter turns;
  private ShardLocation location;
  private @Nullable KintsugiException failure;

  ShardTarget(HealRateLimiter turns, ShardLocation location, ShardHeader header) {
    this.turns = turns;
    this.location = location;
    this.header = header;
    digest = new ShardDigest(header);
  }

  static ShardTarget open(
      RepairContext bench, ShardLocation location, String name, ShardHeader header) {
    boolean small = header.k() == 1 && header.segmentBytes() <= ErasureGeometry.SMALL_SEGMENT_BYTES;
    return small
        ? new PackShardTarget(bench, location, name, header)
        : new FileShardTarget(bench, location, name, header);
  }

  /// One for each shard that is to be written.
  ///
  /// @param places where each goes, by index
  static List<ShardTarget> open(
      RepairContext bench,
      SegmentShardSet shards,
      ShardHeader header,
      Map<Integer, OriginState> places,
      String owner) {
    var targets = new ArrayList<ShardTarget>();
    places.forEach((index, origin) -> {
      var location =
          new ShardLocation(
              index,
              bench.session().nextAttempt(owner),
              origin.id(),
              String.valueOf(origin.incarnation()),
              true);
      targets.add(open(bench, location, shards.name(location), header.withIndex(index)));
    });
    return targets;
  }

  /// Gives blocks on in their turn; done when there is room for more, or when the target has
  /// failed.
  Future<Void> give(List<byte[]> blocks) {
    long bytes = blocks.stream().mapToLong(block -> block.length).sum();
    return turns.take(location.originId(), bytes).compose(_ -> send(blocks));
  }

  abstract Future<Void> send(List<byte[]> blocks);

  /// Ends the shard with its footer; done when it is flushed, or has failed.
  abstract Future<Void> seal(byte[] footer);

  /// Gives the shard up: nothing points to what was written of it.
  abstract void abandon(KintsugiException reason);

  /// Where it goes; once it is sealed, where it lies.
  ShardLocation location() {
    return location;
  }

  void lies(ShardLocation there) {
    location = there;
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

  /// The end of the sum over header and blocks.
  String sum() {
    return digest.finish();
  }
}
