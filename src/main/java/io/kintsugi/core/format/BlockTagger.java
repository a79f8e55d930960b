package io.kintsugi.core.format;

import java.nio.ByteBuffer;
import java.util.Arrays;
import javax.crypto.Mac;
import org.jspecify.annotations.Nullable;

/// Computes the tags of a block. ADR 17 explains why the construction is safe.
///
///     segment key = HMAC(block key, 0x01 || write id)
///     hash        = AES-GMAC(segment key, nonce = block number || index || piece || 0 0, piece)
///     tag         = first 16 bytes of HMAC(block key, 0x02 || header fields || piece || hash)
///
/// The hash must never be stored or logged: two for the same nonce would permit forgeries.
final class BlockTagger {
  static final int TAG_BYTES = 16;

  /// Creating the primitives costs more than tagging a small block.
  private static final ThreadLocal<BlockTagger> CURRENT = new ThreadLocal<>();

  private final ClusterKey key;
  private final Mac mac;
  private final Gmac gmac;
  private @Nullable WriteId keyedWrite;

  BlockTagger(ClusterKey key, Gmac gmac) {
    this.key = key;
    this.gmac = gmac;
    mac = key.newMac(ClusterKey.Purpose.BLOCK);
  }

  /// Returns the instance of the calling thread.
  static BlockTagger of(ClusterKey key) {
    var tagger = CURRENT.get();
    if (tagger == null || !tagger.key.equals(key)) {
      tagger = new BlockTagger(key, tagger == null ? Gmac.create() : tagger.gmac);
      CURRENT.set(tagger);
    }
    return tagger;
  }

  /// Returns the tag of the remaining bytes of `data`, which are one piece of a block.
  ///
  /// @param fields bytes 4 to 39 of the block's header
  byte[] tag(ShardHeader shard, int blockNumber, byte[] fields, int piece, ByteBuffer data) {
    var write = shard.writeId();
    if (!write.equals(keyedWrite)) {
      var input = ByteBuffer.allocate(1 + 2 * Long.BYTES).put((byte) 1);
      gmac.setKey(mac.doFinal(input.putLong(write.session()).putLong(write.counter()).array()));
      keyedWrite = write;
    }
    var nonce = ByteBuffer.allocate(Gmac.NONCE_BYTES).putLong(blockNumber);
    var hash = gmac.hash(nonce.put((byte) shard.index()).put((byte) piece).array(), data);
    mac.update((byte) 2);
    mac.update(fields);
    mac.update((byte) piece);
    return Arrays.copyOf(mac.doFinal(hash), TAG_BYTES);
  }
}
