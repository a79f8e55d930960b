package io.kintsugi.tool.extract;

import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.BiConsumer;

/// Finds the shards of an origin from file names and pack headers. The locations in the journal are
/// not used, because moves and compactions reach it late.
final class ShardScanner {
  /// Twice the size of the largest pack.
  private static final int MAX_PACK_BYTES = 128 * 1024 * 1024;

  private static final int WINDOW_BYTES = 64 * 1024;
  private static final int PROBE_BYTES = ShardHeader.BYTES + StripeLayout.BLOCK_HEADER_BYTES;

  private final OriginSet origins;
  private final SourceDisk origin;
  private final int number;
  private final ExtractListener listener;
  private final BiConsumer<WriteId, ShardCopy> action;

  ShardScanner(
      OriginSet origins,
      int number,
      ExtractListener listener,
      BiConsumer<WriteId, ShardCopy> action) {
    this.origins = origins;
    this.number = number;
    origin = origins.origins().get(number);
    this.listener = listener;
    this.action = action;
  }

  void scan() {
    origin.forEachEntry(
        origin.root().resolve(StoragePaths.OBJECTS),
        listener,
        partition -> {
          if (StoragePaths.isPartition(partition.getFileName().toString())) {
            scanDirectory(partition);
          }
        });
    scanDirectory(origin.root().resolve(PackName.DIRECTORY));
  }

  private void scanDirectory(Path directory) {
    origin.forEachEntry(
        directory,
        listener,
        file -> {
          var name = file.getFileName().toString();
          var path = origin.root().relativize(file).toString();
          var shard = StoragePaths.parseFileName(name).orElse(null);
          if (shard != null) {
            var copy = new ShardCopy(number, path, shard.index(), ShardCopy.WHOLE_FILE, 0);
            action.accept(shard.writeId(), copy);
          } else if (PackName.parseFileName(name).isPresent()) {
            try (var source = origins.openFile(file)) {
              scanPack(path, source);
            } catch (IOException e) {
              listener.onWarning("Cannot read " + file + ": " + ExtractException.describe(e) + ".");
            }
          }
        });
  }

  /// Follows the record headers. After a damaged one, tries every aligned position.
  private void scanPack(String pack, SourceFile source) throws IOException {
    int end = (int) Math.min(source.size(), MAX_PACK_BYTES);
    var window = new byte[0];
    int windowOffset = 0;
    int offset = 0;
    while (offset + ShardHeader.BYTES <= end) {
      if (offset + PROBE_BYTES > windowOffset + window.length) {
        window = source.read(offset, WINDOW_BYTES);
        windowOffset = offset;
      }
      int position = offset - windowOffset;
      long recordBytes = 0;
      if (ShardHeader.decode(window, position) instanceof ShardHeader.Decoded.Ok(var header)) {
        // The blocks of a truncated record may be intact.
        recordBytes =
            PackRecord.recordBytes(header) <= end - offset ? PackRecord.recordBytes(header) : 0;
        action.accept(
            header.writeId(),
            new ShardCopy(number, pack, header.index(), offset, (int) recordBytes));
      } else {
        var owner = ShardBlock.ownerOfFirstBlock(window, position + ShardHeader.BYTES);
        if (owner != null) {
          action.accept(owner.writeId(), new ShardCopy(number, pack, owner.index(), offset, 0));
        }
      }
      offset += (int) PackRecord.alignUp(Math.max(1, recordBytes));
    }
  }
}
