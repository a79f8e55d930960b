package io.kintsugi.object.write;

import io.kintsugi.core.Pure;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.PartialManifest;
import io.kintsugi.format.ShardBlock;
import io.kintsugi.format.ShardDigest;
import io.kintsugi.format.ShardFooter;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.format.StripeLayout;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Encodes the replicas of a small segment as pack records of header, block and footer. The
/// replicas differ only in their shard and block headers.
@Pure
final class SmallSegmentEncoder {
  private final List<byte[]> pieces;
  private final String footerSha256;
  private final List<String> shardSha256;

  private SmallSegmentEncoder(List<byte[]> pieces, String footerSha256, List<String> shardSha256) {
    this.pieces = pieces;
    this.footerSha256 = footerSha256;
    this.shardSha256 = shardSha256;
  }

  /// Encodes all replicas.
  ///
  /// @param firstHeader the header of shard 0
  /// @param body the entire segment, at most one block
  static SmallSegmentEncoder encode(
      PartialManifest draft,
      ShardHeader first,
      byte[] body,
      @Nullable String etag,
      @Nullable String partMd5,
      ClusterKey key) {
    var geometry = draft.geometry();
    if (geometry.k() != 1 || first.blocks() > 1) {
      throw new IllegalArgumentException("not a small segment: " + geometry);
    }
    int blockBytes = first.blocks() == 0 ? 0 : StripeLayout.HEAD_BYTES + body.length;
    int footerOffset = ShardHeader.BYTES + blockBytes;
    var pieces = new ArrayList<byte[]>();
    var sums = new ArrayList<String>();
    for (int index = 0; index < geometry.n(); index++) {
      var header = first.withIndex(index);
      var piece = new byte[footerOffset + first.footerBytes()];
      System.arraycopy(header.encode(), 0, piece, 0, ShardHeader.BYTES);
      if (blockBytes > 0) {
        System.arraycopy(body, 0, piece, ShardHeader.BYTES + StripeLayout.HEAD_BYTES, body.length);
        ShardBlock.encodeHead(
            piece, ShardHeader.BYTES, draft.writeId(), index, 1, geometry.m(), 0, body.length);
      }
      var digest = new ShardDigest(header);
      digest.update(piece, ShardHeader.BYTES, blockBytes);
      sums.add(digest.finish());
      pieces.add(piece);
    }
    var footer = ShardFooter.encode(draft.seal(etag, partMd5, sums), key);
    for (var piece : pieces) {
      System.arraycopy(footer, 0, piece, footerOffset, footer.length);
    }
    return new SmallSegmentEncoder(pieces, ShardDigest.ofFooter(footer), sums);
  }

  byte[] piece(int index) {
    return pieces.get(index);
  }

  String footerSha256() {
    return footerSha256;
  }

  /// Returns the hex digest of each shard's header and block, by index.
  List<String> shardSha256() {
    return shardSha256;
  }
}
