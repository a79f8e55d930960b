package io.kintsugi.storage.object.write;

import io.kintsugi.core.erasure.ReedSolomonCodec;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Computes the parity, block headers and shard digests of one segment. It may run on any thread,
/// but stripes must be encoded one at a time and in order.
final class StripeEncoder {
  private final ClusterKey key;
  private final ReedSolomonCodec codec;
  private final List<ShardHeader> headers = new ArrayList<>();
  private final List<ShardDigest> digests = new ArrayList<>();

  /// The footer of all shards and the digests for the catalog.
  record SealedFooter(Buffer footer, String footerSha256, List<String> shardSha256) {}

  StripeEncoder(PartialManifest draft, ClusterKey key) {
    this.key = key;
    var geometry = draft.geometry();
    codec = ReedSolomonCodec.of(geometry.k(), geometry.m());
    var first = draft.header(0);
    for (int index = 0; index < geometry.n(); index++) {
      var header = first.withIndex(index);
      headers.add(header);
      digests.add(new ShardDigest(header));
    }
  }

  ShardHeader header(int index) {
    return headers.get(index);
  }

  /// Fills in the parity cells and block headers.
  StripeBuffer encode(StripeBuffer stripe) {
    var blocks = stripe.blocks();
    if (codec.m() > 0) {
      codec.encode(blocks, StripeLayout.BLOCK_HEADER_BYTES, stripe.cellBytes());
    }
    for (int index = 0; index < blocks.length; index++) {
      ShardBlock.encodeHeader(blocks[index], 0, header(index), stripe.number(), key);
      digests.get(index).update(blocks[index], 0, blocks[index].length);
    }
    return stripe;
  }

  /// Finishes the digests and encodes the footer. Call it once, after the last stripe.
  ///
  /// @param draft the constructor's, or one with other attributes of the same length
  SealedFooter seal(PartialManifest draft, @Nullable String etag, @Nullable String partMd5) {
    var shardDigests = digests.stream().map(ShardDigest::finish).toList();
    var footer = ShardFooter.encode(draft.seal(etag, partMd5, shardDigests), key);
    return new SealedFooter(
        ZeroCopyBuffers.wrap(footer), ShardDigest.ofFooter(footer), shardDigests);
  }
}
