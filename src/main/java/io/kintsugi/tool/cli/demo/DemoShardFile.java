package io.kintsugi.tool.cli.demo;

import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The location and identity of a shard on disk, parsed from its header and footer so that the demo
/// can damage specific parts of it.
///
/// @param offset the shard's position in its file
/// @param bytes the shard's length
/// @param packed whether the file is a pack
/// @param object the owning object as `bucket/key`
record DemoShardFile(
    Path path,
    String origin,
    String writeId,
    int index,
    int k,
    int m,
    long offset,
    long bytes,
    int footerBytes,
    boolean packed,
    String object) {
  static final int HEADER_BYTES = ShardHeader.BYTES;
  static final int BLOCKS_OFFSET = StripeLayout.FILE_HEADER_BYTES;

  private static final Pattern NAME = Pattern.compile("([0-9a-f]{32})\\.([0-9]{2})\\.[0-9a-f]{32}");
  private static final Pattern PACK = Pattern.compile("packs/[0-9a-f]{16}-[0-9]+");
  private static final int PACK_ALIGN_BYTES = 64;

  /// The fixed-size end of the footer, which starts with the length of the preceding JSON.
  private static final int FOOTER_TAIL_BYTES = ShardFooter.TRAILER_BYTES;

  /// Returns the complete shards in a shard file or pack, or an empty list for other files.
  static List<DemoShardFile> read(Path root, Path path, String origin) throws IOException {
    if (PACK.matcher(root.relativize(path).toString()).matches()) {
      return readPack(path, origin);
    }
    var name = NAME.matcher(path.getFileName().toString());
    if (!name.matches()) {
      return List.of();
    }
    try (var file = FileChannel.open(path, StandardOpenOption.READ)) {
      long bytes = file.size();
      if (bytes < BLOCKS_OFFSET) {
        return List.of();
      }
      var shard = read(path, origin, file, 0, bytes, false);
      return shard == null ? List.of() : List.of(shard);
    }
  }

  private static List<DemoShardFile> readPack(Path path, String origin) throws IOException {
    var shards = new ArrayList<DemoShardFile>();
    try (var file = FileChannel.open(path, StandardOpenOption.READ)) {
      long offset = 0;
      while (offset + HEADER_BYTES <= file.size()) {
        var header = readHeader(file, offset);
        if (header == null) {
          break;
        }
        long bytes = HEADER_BYTES + header.layout().shardBlocksBytes() + header.footerBytes();
        if (offset + bytes > file.size()) {
          break;
        }
        var shard = read(path, origin, file, offset, bytes, true);
        if (shard != null) {
          shards.add(shard);
        }
        offset += Math.ceilDiv(bytes, PACK_ALIGN_BYTES) * PACK_ALIGN_BYTES;
      }
    }
    return shards;
  }

  private static @Nullable ShardHeader readHeader(FileChannel file, long offset)
      throws IOException {
    var decoded = ShardHeader.decode(readFully(file, offset, HEADER_BYTES), 0);
    return decoded instanceof ShardHeader.Decoded.Ok ok ? ok.header() : null;
  }

  /// Returns null if the shard is incomplete.
  private static @Nullable DemoShardFile read(
      Path path, String origin, FileChannel file, long offset, long bytes, boolean packed)
      throws IOException {
    var header = readHeader(file, offset);
    if (header == null || header.footerBytes() > bytes - HEADER_BYTES) {
      return null;
    }
    int footerBytes = header.footerBytes();
    var footer = readFully(file, offset + bytes - footerBytes, footerBytes);
    int jsonBytes = ByteBuffer.wrap(footer).getInt(footerBytes - FOOTER_TAIL_BYTES);
    if (jsonBytes <= 0 || jsonBytes > footerBytes - FOOTER_TAIL_BYTES) {
      return null;
    }
    var json = new String(footer, 0, jsonBytes, StandardCharsets.UTF_8);
    var manifest = AdminApiClient.readTree(json);
    return new DemoShardFile(
        path,
        origin,
        header.writeId().toString(),
        header.index(),
        header.k(),
        header.m(),
        offset,
        bytes,
        footerBytes,
        packed,
        manifest.path("bucket").asText() + "/" + manifest.path("key").asText());
  }

  private static byte[] readFully(FileChannel file, long offset, int count) throws IOException {
    var content = new byte[count];
    var buffer = ByteBuffer.wrap(content);
    while (buffer.hasRemaining()) {
      if (file.read(buffer, offset + buffer.position()) < 0) {
        throw new IOException("unexpected end of file");
      }
    }
    return content;
  }

  boolean isData() {
    return index < k;
  }

  boolean hasBlocks() {
    return blocksEnd() > blocksStart();
  }

  long blocksStart() {
    return offset + (packed ? HEADER_BYTES : BLOCKS_OFFSET);
  }

  long blocksEnd() {
    return end() - footerBytes;
  }

  long end() {
    return offset + bytes;
  }
}
