package io.kintsugi.maintenance.heal;

import io.kintsugi.common.shard.ShardHeaders;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.testing.InMemoryDisk;
import io.kintsugi.testing.StoredSegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/// Creates segments, damage reports and blocks for heal tests.
public final class HealFixture {
  private HealFixture() {}

  /// Places the shards in order on `disk-a`, `disk-b` and so on.
  public static StoredSegment segment(ErasureLayout layout, int sizeBytes, long counter) {
    var origins =
        IntStream.range(0, layout.shards()).mapToObj(i -> "disk-" + (char) ('a' + i)).toList();
    return StoredSegment.create(
        new WriteId(0x1234, counter),
        "photos",
        "key-" + counter,
        layout,
        sizeBytes,
        origins,
        InMemoryDisk.INCARNATION);
  }

  public static List<Damage> damages(StoredSegment stored, ShardStatus status, int... indexes) {
    return Arrays.stream(indexes)
        .mapToObj(index -> {
          var location = stored.segment().locations().get(index);
          return new Damage(
              stored.writeId(),
              index,
              location.attemptId(),
              location.originId(),
              status,
              false,
              "");
        })
        .toList();
  }

  /// Returns a shard with altered data but valid checksums and tags, as a faulty writer would.
  public static byte[] forge(StoredSegment stored, int index) {
    var bytes = stored.files().get(index).clone();
    bytes[StripeLayout.FILE_HEADER_BYTES + StripeLayout.BLOCK_HEADER_BYTES + 5] ^= 1;
    ShardBlock.encodeHeader(
        bytes,
        StripeLayout.FILE_HEADER_BYTES,
        ShardHeaders.of(stored.segment(), index),
        0,
        StoredSegment.KEY);
    return bytes;
  }

  public static Map<Integer, List<byte[]>> blocks(
      StoredSegment stored, int firstStripe, int... indexes) {
    var header = ShardHeaders.of(stored.segment(), 0);
    var striping = header.layout();
    var blocks = new HashMap<Integer, List<byte[]>>();
    for (int index : indexes) {
      var file = stored.files().get(index);
      var shardBlocks = new ArrayList<byte[]>();
      for (int stripe = firstStripe; stripe < header.blocks(); stripe++) {
        int from = (int) striping.blockOffset(stripe);
        shardBlocks.add(Arrays.copyOfRange(file, from, from + striping.blockBytes(stripe)));
      }
      blocks.put(index, shardBlocks);
    }
    return blocks;
  }

  public static Map<Integer, ShardDigest> digests(ShardHeader header, int... indexes) {
    var digests = new HashMap<Integer, ShardDigest>();
    for (int index : indexes) {
      digests.put(index, new ShardDigest(header.withIndex(index)));
    }
    return digests;
  }

  /// Returns how the fake origins log a full verification of the shard's current location.
  static String readBack(Segment segment, int index) {
    return "DEEP " + StoredSegment.name(segment, segment.locations().get(index));
  }
}
