package io.kintsugi.storage.object.write;

import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ErasureGeometry;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/// The part of the write quorum for placement groups: `k` durable shards must remain after the loss
/// of any one node, zone or shared disk or server.
///
/// @param groups the group of each origin that receives a shard; empty if the rule does not apply
@Pure
record GroupQuorum(int k, Map<String, String> groups) {
  private static final GroupQuorum NONE = new GroupQuorum(0, Map.of());

  /// A write whose quorum tolerates no lost shard need not tolerate a lost group either.
  ///
  /// @param origins in shard order; those beyond the layout's shards are not used
  static GroupQuorum of(ErasureGeometry geometry, int quorum, List<OriginRef> origins) {
    if (quorum <= geometry.k() || origins.getFirst().group() == null) {
      return NONE;
    }
    var groups = new HashMap<String, String>();
    for (var origin : origins.subList(0, geometry.n())) {
      groups.put(origin.originId(), String.valueOf(origin.group()));
    }
    return new GroupQuorum(geometry.k(), groups);
  }

  /// Returns whether the shards on the matching origins are enough.
  boolean isMetBy(Predicate<String> hasShard) {
    if (groups.isEmpty()) {
      return true;
    }
    var shardsByGroup = new HashMap<String, Integer>();
    int shards = 0;
    int largest = 0;
    for (var origin : groups.entrySet()) {
      if (hasShard.test(origin.getKey())) {
        shards++;
        largest = Math.max(largest, shardsByGroup.merge(origin.getValue(), 1, Integer::sum));
      }
    }
    return shards - largest >= k;
  }
}
