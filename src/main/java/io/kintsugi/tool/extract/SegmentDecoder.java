package io.kintsugi.tool.extract;

import io.kintsugi.core.erasure.ReedSolomonCodec;
import io.kintsugi.core.format.SegmentManifest;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Decodes one write of a segment, a stripe at a time, from any k intact blocks of each stripe.
///
/// Blocks are verified by their tags. Without the key, they are verified by their checksums, and
/// those by the digests in the manifest. That detects a changed checksum only at the end, so the
/// caller must discard the output after a failure.
final class SegmentDecoder implements AutoCloseable {
  private final OriginSet origins;
  private final SegmentWrite write;
  private final ShardHeader header;
  private final StripeLayout layout;
  private final List<ShardCopy> copies;
  private final Map<ShardCopy, SourceFile> channels = new HashMap<>();
  private final byte[][] blocks;

  /// Receives decoded bytes.
  interface Sink {
    void write(byte[] bytes, int offset, int length) throws NotRestoredException;
  }

  SegmentDecoder(OriginSet origins, SegmentWrite write) {
    this.origins = origins;
    this.write = write;
    header = write.header();
    layout = header.layout();
    copies = new ArrayList<>(write.copies());
    blocks = new byte[header.geometry().n()][layout.stripes() == 0 ? 0 : layout.blockBytes(0)];
  }

  /// @param hashFirst reads all shards beforehand, to prefer those that match the manifest
  void decode(Sink sink, boolean hashFirst) throws NotRestoredException {
    if (layout.stripes() == 0) {
      return;
    }
    var manifest = origins.keys() == null ? findManifest() : null;
    var digests = new HashMap<Integer, ShardDigest>();
    if (manifest != null) {
      if (hashFirst) {
        var suspects = copies.stream().filter(copy -> !matches(copy, manifest)).toList();
        suspects.forEach(this::demote);
      }
      for (int index = 0; index < blocks.length; index++) {
        digests.put(index, new ShardDigest(header.withIndex(index)));
      }
    }
    for (int stripe = 0; stripe < layout.stripes(); stripe++) {
      var complete = loadStripe(stripe);
      digests.keySet().removeIf(index -> !complete.get(index));
      for (var digest : digests.entrySet()) {
        digest.getValue().update(blocks[digest.getKey()], 0, layout.blockBytes(stripe));
      }
      for (int index = 0; index < header.k(); index++) {
        sink.write(blocks[index], StripeLayout.BLOCK_HEADER_BYTES, layout.dataBytes(stripe, index));
      }
    }
    for (var digest : digests.entrySet()) {
      if (!digest
          .getValue()
          .finish()
          .equals(Objects.requireNonNull(manifest).shardSha256().get(digest.getKey()))) {
        throw new NotRestoredException(
            ExtractListener.Reason.DATA_MISSING,
            "too few shards of write " + write.writeId() + " match their hashes");
      }
    }
  }

  private @Nullable SegmentManifest findManifest() {
    return copies.stream()
        .map(copy -> origins.readFooter(write.writeId(), copy))
        .filter(Objects::nonNull)
        .map(OriginSet.Footer::manifest)
        .filter(manifest -> manifest.matches(header))
        .findFirst()
        .orElse(null);
  }

  private boolean matches(ShardCopy copy, SegmentManifest manifest) {
    var digest = new ShardDigest(header.withIndex(copy.index()));
    for (int stripe = 0; stripe < layout.stripes(); stripe++) {
      if (!readBlock(copy, stripe)) {
        return false;
      }
      digest.update(blocks[copy.index()], 0, layout.blockBytes(stripe));
    }
    return digest.finish().equals(manifest.shardSha256().get(copy.index()));
  }

  /// Fills in the payloads of the data blocks. Returns the blocks that also have their header.
  private BitSet loadStripe(int stripe) throws NotRestoredException {
    var loaded = new BitSet();
    for (var copy : List.copyOf(copies)) {
      if (loaded.cardinality() < header.k() && !loaded.get(copy.index())) {
        if (readBlock(copy, stripe)) {
          loaded.set(copy.index());
        } else {
          demote(copy);
        }
      }
    }
    if (loaded.cardinality() < header.k()) {
      throw new NotRestoredException(
          ExtractListener.Reason.DATA_MISSING,
          "%d of the %d shards that are needed are intact (write %s, stripe %d)"
              .formatted(loaded.cardinality(), header.k(), write.writeId(), stripe));
    }
    int[] missing = IntStream.range(0, header.k()).filter(index -> !loaded.get(index)).toArray();
    if (missing.length > 0) {
      ReedSolomonCodec.of(header.k(), header.m())
          .rebuild(
              blocks,
              loaded.stream().toArray(),
              missing,
              StripeLayout.BLOCK_HEADER_BYTES,
              layout.cellBytes(stripe));
    }
    return loaded;
  }

  /// A damaged copy is still tried last, because its other blocks may be intact.
  private void demote(ShardCopy copy) {
    copies.remove(copy);
    copies.add(copy);
  }

  private boolean readBlock(ShardCopy copy, int stripe) {
    var block = ByteBuffer.wrap(blocks[copy.index()], 0, layout.blockBytes(stripe));
    try {
      var channel = channels.get(copy);
      if (channel == null) {
        channel = origins.openShard(copy);
        channels.put(copy, channel);
      }
      if (!channel.fill(copy.toFileOffset(layout.blockOffset(stripe)), block)) {
        return false;
      }
    } catch (IOException _) {
      return false;
    }
    var keys = origins.keys();
    var key = keys == null ? null : keys.findGeneration(write.writeId().generation());
    if (keys != null && key == null) {
      return false;
    }
    var expected = header.withIndex(copy.index());
    var status =
        key == null
            ? ShardBlock.verifyChecksum(block.flip(), expected, stripe)
            : ShardBlock.verify(block.flip(), expected, stripe, key);
    return status == ShardBlock.BlockStatus.GOOD;
  }

  @Override
  public void close() {
    for (var channel : channels.values()) {
      try {
        channel.close();
      } catch (IOException _) {
        // Nothing was written to it.
      }
    }
  }
}
