package io.kintsugi.storage.object.write;

import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Encodes the replicas of a small segment as pack records of header, block and footer. The
/// replicas differ only in their shard and block headers.
@Pure
final class SmallSegmentEncoder {
  private final List<byte[]> records;
  private final String footerSha256;
  private final List<String> shardSha256;

  private SmallSegmentEncoder(List<byte[]> records, String footerSha256, List<String> shardSha256) {
    this.records = records;
    this.footerSha256 = footerSha256;
    this.shardSha256 = shardSha256;
  }

  /// Encodes all replicas.
  ///
  /// @param firstHeader the header of shard 0
  /// @param body the entire segment, at most one block
  static SmallSegmentEncoder encode(
      PartialManifest draft,
      ShardHeader firstHeader,
      byte[] body,
      @Nullable String etag,
      @Nullable String partMd5,
      ClusterKey key) {
    var geometry = draft.geometry();
    if (geometry.k() != 1 || firstHeader.blocks() > 1) {
      throw new IllegalArgumentException("not a small segment: " + geometry);
    }
    int blockBytes = firstHeader.blocks() == 0 ? 0 : StripeLayout.BLOCK_HEADER_BYTES + body.length;
    int footerOffset = ShardHeader.BYTES + blockBytes;
    var records = new ArrayList<byte[]>();
    var digests = new ArrayList<String>();
    for (int index = 0; index < geometry.n(); index++) {
      var header = firstHeader.withIndex(index);
      var record = new byte[footerOffset + firstHeader.footerBytes()];
      System.arraycopy(header.encode(), 0, record, 0, ShardHeader.BYTES);
      if (blockBytes > 0) {
        System.arraycopy(
            body, 0, record, ShardHeader.BYTES + StripeLayout.BLOCK_HEADER_BYTES, body.length);
        ShardBlock.encodeHeader(record, ShardHeader.BYTES, header, 0, key);
      }
      var digest = new ShardDigest(header);
      digest.update(record, ShardHeader.BYTES, blockBytes);
      digests.add(digest.finish());
      records.add(record);
    }
    var footer = ShardFooter.encode(draft.seal(etag, partMd5, digests), key);
    for (var record : records) {
      System.arraycopy(footer, 0, record, footerOffset, footer.length);
    }
    return new SmallSegmentEncoder(records, ShardDigest.ofFooter(footer), digests);
  }

  byte[] record(int index) {
    return records.get(index);
  }

  String footerSha256() {
    return footerSha256;
  }

  /// Returns the hex digest of each shard's header and block, by index.
  List<String> shardSha256() {
    return shardSha256;
  }
}
