package io.kintsugi.maintenance.heal.pack;

import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.common.shard.ShardHeaders;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.maintenance.heal.repair.HealClaim;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Decides which heal tasks qualify for a [PackRepairBatch] and rebuilds their records in memory.
@Pure
public final class PackRepairPlan {
  private PackRepairPlan() {}

  /// Returns whether the segment is small, replicated and fully packed, with some but not all
  /// copies reported as damaged or deferred.
  public static boolean isBatchable(HealClaim claim) {
    var segment = claim.task().segment();
    var layout = segment.layout();
    boolean small = layout.k() == 1 && segment.sizeBytes() <= ErasureGeometry.SMALL_SEGMENT_BYTES;
    if (!claim.isRoutineRepair() || !small || segment.locations().size() != layout.shards()) {
      return false;
    }
    var indexes = new HashSet<Integer>();
    for (var location : segment.locations()) {
      boolean upload = location.deferred() && damagedIndexes(claim).contains(location.index());
      if (!upload && (!location.durable() || location.packed() == null)) {
        return false;
      }
      indexes.add(location.index());
    }
    int damagedCount = damagedIndexes(claim).size();
    return indexes.size() == layout.shards() && damagedCount > 0 && damagedCount < layout.shards();
  }

  static Set<Integer> damagedIndexes(HealClaim claim) {
    return claim.task().knownDamage().stream().map(Damage::shardIndex).collect(Collectors.toSet());
  }

  /// Returns the best-ranked copy that was not reported as damaged.
  static ShardLocation chooseSource(HealClaim claim, Map<String, OriginState> origins) {
    var damagedIndexes = damagedIndexes(claim);
    return claim.task().segment().locations().stream()
        .filter(location -> !damagedIndexes.contains(location.index()))
        .min(
            Comparator.comparing(
                (ShardLocation location) -> OriginRank.of(origins.get(location.originId())),
                OriginRank::compareIgnoringLatency))
        .orElseThrow();
  }

  /// Builds the damaged copies from a source record. Returns null unless the source has the
  /// expected header, an intact block and the committed footer.
  ///
  /// The caller must still verify the copies with [#checksumsMatch].
  ///
  /// @param record header, block and footer of the source; modified in place
  static @Nullable Map<Integer, byte[]> rebuild(
      Segment segment, int source, byte[] record, Set<Integer> damagedIndexes, KeyRing keys) {
    var header = ShardHeaders.of(segment, source);
    var key = keys.forWrite(header.writeId());
    int footerOffset = (int) PackRecord.toRecordOffset(header.layout().footerOffset());
    int blockBytes = footerOffset - ShardHeader.BYTES;
    boolean intact =
        record.length == PackRecord.recordBytes(header)
            && Arrays.equals(header.encode(), 0, ShardHeader.BYTES, record, 0, ShardHeader.BYTES)
            && ShardDigest.ofFooter(record, footerOffset, record.length - footerOffset)
                .equals(segment.footerSha256())
            && ShardFooter.isAuthentic(record, footerOffset, record.length - footerOffset, keys)
            && (blockBytes == 0
                || ShardBlock.verify(
                        ByteBuffer.wrap(record, ShardHeader.BYTES, blockBytes), header, 0, key)
                    == ShardBlock.BlockStatus.GOOD);
    if (!intact) {
      return null;
    }
    var rebuilt = new HashMap<Integer, byte[]>();
    for (int index : damagedIndexes) {
      // The last copy reuses the source array.
      var copy = rebuilt.size() == damagedIndexes.size() - 1 ? record : record.clone();
      rewriteHeaders(copy, header.withIndex(index), key);
      rebuilt.put(index, copy);
    }
    return rebuilt;
  }

  /// Copies share their payload and differ only in their shard and block headers.
  private static void rewriteHeaders(byte[] copy, ShardHeader header, ClusterKey key) {
    System.arraycopy(header.encode(), 0, copy, 0, ShardHeader.BYTES);
    if (header.blocks() > 0) {
      ShardBlock.encodeHeader(copy, ShardHeader.BYTES, header, 0, key);
    }
  }

  /// Returns whether every copy matches its SHA-256 in the manifest.
  static boolean checksumsMatch(Segment segment, Map<Integer, byte[]> copies) {
    for (var copy : copies.entrySet()) {
      var header = ShardHeaders.of(segment, copy.getKey());
      int footerOffset = (int) PackRecord.toRecordOffset(header.layout().footerOffset());
      var digest = new ShardDigest(header);
      digest.update(copy.getValue(), ShardHeader.BYTES, footerOffset - ShardHeader.BYTES);
      if (!digest.finish().equals(segment.shardSha256().get(copy.getKey()))) {
        return false;
      }
    }
    return true;
  }
}
