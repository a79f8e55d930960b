package io.kintsugi.heal.pack;

import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.core.Pure;
import io.kintsugi.format.ErasureGeometry;
import io.kintsugi.format.KeyRing;
import io.kintsugi.format.PackRecord;
import io.kintsugi.format.ShardBlock;
import io.kintsugi.format.ShardDigest;
import io.kintsugi.format.ShardFooter;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.heal.queue.HealClaim;
import io.kintsugi.heal.repair.FooterLocator;
import java.util.Arrays;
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
  /// copies reported as damaged.
  public static boolean is(HealClaim claim) {
    var segment = claim.task().segment();
    var layout = segment.layout();
    boolean small = layout.k() == 1 && segment.sizeBytes() <= ErasureGeometry.SMALL_SEGMENT_BYTES;
    if (!claim.isPlain() || !small || segment.locations().size() != layout.shards()) {
      return false;
    }
    var indexes = new HashSet<Integer>();
    for (var location : segment.locations()) {
      if (!location.landed() || location.packed() == null) {
        return false;
      }
      indexes.add(location.index());
    }
    int lost = lost(claim).size();
    return indexes.size() == layout.shards() && lost > 0 && lost < layout.shards();
  }

  static Set<Integer> lost(HealClaim claim) {
    return claim.task().known().stream().map(Damage::shardIndex).collect(Collectors.toSet());
  }

  /// Returns the first copy that was not reported as damaged.
  static ShardLocation source(HealClaim claim) {
    var lost = lost(claim);
    return claim.task().segment().locations().stream()
        .filter(location -> !lost.contains(location.index()))
        .findFirst()
        .orElseThrow();
  }

  /// Builds the damaged copies from a source record. Returns null unless the source has the
  /// expected header, an intact block and the committed footer.
  ///
  /// The caller must still verify the copies, with [#checksumsMatch] or by reading them back.
  ///
  /// @param record header, block and footer of the source; modified in place
  static @Nullable Map<Integer, byte[]> rebuild(
      Segment segment, int source, byte[] record, Set<Integer> lost, KeyRing keys) {
    var header = FooterLocator.header(segment, source);
    int footerAt = (int) PackRecord.offset(header.striping().footerOffset());
    int blockBytes = footerAt - ShardHeader.BYTES;
    boolean sound =
        record.length == PackRecord.bytes(header)
            && Arrays.equals(header.encode(), 0, ShardHeader.BYTES, record, 0, ShardHeader.BYTES)
            && ShardDigest.ofFooter(record, footerAt, record.length - footerAt)
                .equals(segment.footerSha256())
            && ShardFooter.isSealed(record, footerAt, record.length - footerAt, keys)
            && (blockBytes == 0
                || ShardBlock.verify(record, ShardHeader.BYTES, blockBytes, header, 0)
                    == ShardBlock.Verdict.GOOD);
    if (!sound) {
      return null;
    }
    var built = new HashMap<Integer, byte[]>();
    for (int index : lost) {
      // The last copy reuses the source array.
      var copy = built.size() == lost.size() - 1 ? record : record.clone();
      readdress(copy, header, index, blockBytes);
      built.put(index, copy);
    }
    return built;
  }

  /// Copies share their payload and differ only in the shard index in their headers.
  private static void readdress(byte[] copy, ShardHeader header, int index, int blockBytes) {
    System.arraycopy(header.withIndex(index).encode(), 0, copy, 0, ShardHeader.BYTES);
    if (blockBytes > 0) {
      ShardBlock.encodeHead(
          copy,
          ShardHeader.BYTES,
          header.writeId(),
          index,
          header.k(),
          header.m(),
          0,
          header.striping().cellBytes(0));
    }
  }

  /// Returns whether every copy matches its SHA-256 in the manifest.
  static boolean sums(Segment segment, Map<Integer, byte[]> copies) {
    for (var copy : copies.entrySet()) {
      var header = FooterLocator.header(segment, copy.getKey());
      int footerAt = (int) PackRecord.offset(header.striping().footerOffset());
      var digest = new ShardDigest(header);
      digest.update(copy.getValue(), ShardHeader.BYTES, footerAt - ShardHeader.BYTES);
      if (!digest.finish().equals(segment.shardSha256().get(copy.getKey()))) {
        return false;
      }
    }
    return true;
  }
}
