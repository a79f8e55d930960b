package io.kintsugi.tool.extract;

import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import java.nio.file.Path;

/// The place of one copy of a shard. There are several per object, so it holds no path of its own.
sealed interface ShardCopy {
  int index();

  Path file(WriteId writeId);

  /// Converts the offset of a block in a shard file to its offset in [#file].
  long toFileOffset(long blockOffset);

  /// Returns where the footer ends.
  long endOffset(long fileBytes);

  /// A shard that is a file of its own.
  record InFile(Path directory, int index, long attemptSession, long attemptCounter)
      implements ShardCopy {
    @Override
    public Path file(WriteId writeId) {
      var attemptId = new WriteId(attemptSession, attemptCounter);
      return directory.resolve(new StoragePaths.ShardName(writeId, index, attemptId).fileName());
    }

    @Override
    public long toFileOffset(long blockOffset) {
      return blockOffset;
    }

    @Override
    public long endOffset(long fileBytes) {
      return fileBytes;
    }
  }

  /// A shard that is a record in a pack.
  ///
  /// @param recordBytes 0 if the record's header is damaged
  record InPack(Path pack, int index, int offset, int recordBytes) implements ShardCopy {
    @Override
    public Path file(WriteId writeId) {
      return pack;
    }

    @Override
    public long toFileOffset(long blockOffset) {
      return offset + PackRecord.toRecordOffset(blockOffset);
    }

    @Override
    public long endOffset(long fileBytes) {
      return (long) offset + recordBytes;
    }
  }
}
