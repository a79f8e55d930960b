package io.kintsugi.storage.origin;

import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;
import java.io.ByteArrayOutputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/// Generates well-formed shard files with random payloads, since origins never decode them.
public record ShardFiles(WriteId writeId, List<byte[]> files) {
  static final ClusterKey KEY = ClusterKey.parse("ab".repeat(32));
  static final ClusterKey OTHER_KEY = ClusterKey.parse("cd".repeat(32));
  static final ErasureGeometry GEOMETRY = new ErasureGeometry(2, 1);

  /// Two full stripes and a short one.
  static final long SEGMENT_BYTES = 2L * 2 * StripeLayout.PAYLOAD_BYTES + 1001;

  private static final WriteId ATTEMPT = new WriteId(0x77, 1);

  public static WriteId writeId(long counter) {
    return new WriteId(0x0123456789abcdefL, counter);
  }

  public static ShardFiles of(WriteId writeId) {
    return of(writeId, KEY);
  }

  static ShardFiles of(WriteId writeId, ClusterKey key) {
    return of(writeId, key, GEOMETRY, SEGMENT_BYTES);
  }

  public static ShardFiles of(WriteId writeId, ErasureGeometry geometry, long segmentBytes) {
    return of(writeId, KEY, geometry, segmentBytes);
  }

  static ShardFiles of(
      WriteId writeId, ClusterKey key, ErasureGeometry geometry, long segmentBytes) {
    var manifest =
        new PartialManifest(
            writeId,
            "photos",
            "a.jpg",
            "v1",
            null,
            PartialManifest.Segment.single(segmentBytes),
            Instant.parse("2026-03-01T12:34:56.789Z"),
            PartialManifest.Attributes.NONE,
            geometry);
    var bodies = new ArrayList<byte[]>();
    var checksums = new ArrayList<String>();
    for (int index = 0; index < geometry.n(); index++) {
      var body = blocks(manifest, index, key);
      var digest = new ShardDigest(manifest.header(index));
      digest.update(body, 0, body.length);
      bodies.add(body);
      checksums.add(digest.finish());
    }
    var footer =
        ShardFooter.encode(manifest.seal("d41d8cd98f00b204e9800998ecf8427e", null, checksums), key);
    var files = new ArrayList<byte[]>();
    for (int index = 0; index < geometry.n(); index++) {
      var file = new ByteArrayOutputStream();
      file.writeBytes(manifest.header(index).encodePadded());
      file.writeBytes(bodies.get(index));
      file.writeBytes(footer);
      files.add(file.toByteArray());
    }
    return new ShardFiles(writeId, List.copyOf(files));
  }

  private static byte[] blocks(PartialManifest manifest, int index, ClusterKey key) {
    var random = new Random(manifest.writeId().counter() * 31 + index);
    var out = new ByteArrayOutputStream();
    for (int block = 0; block < manifest.layout().stripes(); block++) {
      var bytes = new byte[manifest.layout().blockBytes(block)];
      random.nextBytes(bytes);
      ShardBlock.encodeHeader(bytes, 0, manifest.header(index), block, key);
      out.writeBytes(bytes);
    }
    return out.toByteArray();
  }

  static int blockOffset(int block) {
    return StripeLayout.FILE_HEADER_BYTES + block * StripeLayout.BLOCK_BYTES;
  }

  static long footerOffset() {
    return new StripeLayout(GEOMETRY, SEGMENT_BYTES).footerOffset();
  }

  public byte[] file(int index) {
    return files.get(index).clone();
  }

  /// Returns the shard as a pack record.
  public byte[] packed(int index) {
    var file = files.get(index);
    var record = new byte[file.length - PackRecord.GAP_BYTES];
    System.arraycopy(file, 0, record, 0, ShardHeader.BYTES);
    int rest = record.length - ShardHeader.BYTES;
    System.arraycopy(file, StripeLayout.FILE_HEADER_BYTES, record, ShardHeader.BYTES, rest);
    return record;
  }

  ShardRecord record(int index) {
    return new ShardRecord(name(index).path(), InlineBytes.of(packed(index)));
  }

  String footerSha256(int index) {
    var file = files.get(index);
    var header = ((ShardHeader.Decoded.Ok) ShardHeader.decode(file, 0)).header();
    return ShardDigest.ofFooter(
        Arrays.copyOfRange(file, file.length - header.footerBytes(), file.length));
  }

  ShardName name(int index) {
    return new ShardName(writeId, index, ATTEMPT);
  }
}
