package io.kintsugi.testing;

import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.erasure.ReedSolomonCodec;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.PartialManifest.Attributes;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;
import java.io.ByteArrayOutputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/// A segment as a PUT would write it: its catalog row and the bytes of each shard.
public record StoredSegment(SegmentRow row, List<byte[]> files) {
  /// The cluster key that seals all test manifests.
  public static final String KEY_HEX = "5a".repeat(32);

  public static final ClusterKey KEY = ClusterKey.parse(KEY_HEX);
  private static final Instant CREATED = Instant.parse("2026-01-02T03:04:05Z");

  /// Creates a segment with deterministic random content.
  ///
  /// @param origins origin ids by shard index
  public static StoredSegment create(
      WriteId writeId,
      String bucket,
      String key,
      ErasureLayout layout,
      int sizeBytes,
      List<String> origins,
      String incarnation) {
    var geometry = new ErasureGeometry(layout.k(), layout.m());
    var draft =
        new PartialManifest(
            writeId,
            bucket,
            key,
            writeId.toString(),
            null,
            PartialManifest.Segment.single(sizeBytes),
            CREATED,
            Attributes.NONE,
            geometry);
    var data = new byte[sizeBytes];
    new Random(writeId.counter()).nextBytes(data);
    var bodies = encodeBodies(draft, data);
    var checksums = new ArrayList<String>();
    for (int i = 0; i < geometry.n(); i++) {
      var digest = new ShardDigest(draft.header(i));
      digest.update(bodies.get(i), 0, bodies.get(i).length);
      checksums.add(digest.finish());
    }
    var footer = ShardFooter.encode(draft.seal("0".repeat(32), null, checksums), KEY);
    var files = new ArrayList<byte[]>();
    var locations = new ArrayList<ShardLocation>();
    for (int i = 0; i < geometry.n(); i++) {
      var file = new ByteArrayOutputStream();
      file.writeBytes(draft.header(i).encodePadded());
      file.writeBytes(bodies.get(i));
      file.writeBytes(footer);
      files.add(file.toByteArray());
      locations.add(new ShardLocation(i, writeId.toString(), origins.get(i), incarnation, true));
    }
    var segment =
        new Segment(
            0,
            writeId.toString(),
            0,
            sizeBytes,
            layout,
            footer.length,
            ShardDigest.ofFooter(footer),
            checksums,
            files.getFirst().length,
            locations);
    var row =
        new SegmentRow(bucket, "standard", key, writeId.toString(), 1, segment, CREATED, null);
    return new StoredSegment(row, files);
  }

  public StoredSegment packed() {
    return packed("packs/" + "a".repeat(16) + "-1", 0);
  }

  /// Returns a copy whose shards are at the given pack and offset on each origin.
  public StoredSegment packed(String pack, long offset) {
    var old = segment();
    var locations = new ArrayList<ShardLocation>();
    for (var location : old.locations()) {
      locations.add(
          new ShardLocation(
              location.index(),
              location.attemptId(),
              location.originId(),
              location.incarnation(),
              location.durable(),
              new PackLocation(pack, offset, recordBytes())));
    }
    return withLocations(locations);
  }

  /// Returns the size of one shard as a pack record.
  public long recordBytes() {
    return segment().shardBytes() - StripeLayout.FILE_HEADER_BYTES + ShardHeader.BYTES;
  }

  public StoredSegment withLocations(List<ShardLocation> locations) {
    var old = segment();
    var segment = old.withLocations(locations);
    var updated =
        new SegmentRow(
            row.bucket(),
            row.bucketClass(),
            row.key(),
            row.versionId(),
            row.segmentsInVersion(),
            segment,
            row.created(),
            row.names());
    return new StoredSegment(updated, files);
  }

  private static List<byte[]> encodeBodies(PartialManifest draft, byte[] data) {
    var striping = draft.layout();
    var geometry = draft.geometry();
    var bodies = new ArrayList<ByteArrayOutputStream>();
    for (int i = 0; i < geometry.n(); i++) {
      bodies.add(new ByteArrayOutputStream());
    }
    for (int s = 0; s < striping.stripes(); s++) {
      int cell = striping.cellBytes(s);
      var blocks = new byte[geometry.n()][striping.blockBytes(s)];
      for (int i = 0; i < geometry.k(); i++) {
        long from = striping.stripeOffset(s) + (long) i * cell;
        int bytes = striping.dataBytes(s, i);
        if (bytes > 0) {
          System.arraycopy(data, (int) from, blocks[i], StripeLayout.BLOCK_HEADER_BYTES, bytes);
        }
      }
      ReedSolomonCodec.of(geometry.k(), geometry.m())
          .encode(blocks, StripeLayout.BLOCK_HEADER_BYTES, cell);
      for (int i = 0; i < geometry.n(); i++) {
        ShardBlock.encodeHeader(blocks[i], 0, draft.header(i), s, KEY);
        bodies.get(i).writeBytes(blocks[i]);
      }
    }
    return bodies.stream().map(ByteArrayOutputStream::toByteArray).toList();
  }

  public Segment segment() {
    return row.segment();
  }

  public String writeId() {
    return segment().writeId();
  }

  public String name(int index) {
    return name(segment(), segment().locations().get(index));
  }

  public static String name(Segment segment, ShardLocation location) {
    return StoragePaths.shardPath(
        WriteId.parse(segment.writeId()), location.index(), WriteId.parse(location.attemptId()));
  }

  public String partition() {
    return StoragePaths.partition(WriteId.parse(writeId()));
  }
}
