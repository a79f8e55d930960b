package io.kintsugi.tool.extract;

import com.fasterxml.jackson.annotation.JsonFormat;
import io.kintsugi.core.format.PackRecord;

/// The place of one copy of a shard.
///
/// @param origin its position in the [OriginSet]
/// @param path relative to the origin
/// @param offset of the record in a pack, or [#WHOLE_FILE]
/// @param recordBytes 0 if the record's header is damaged
@JsonFormat(shape = JsonFormat.Shape.ARRAY)
record ShardCopy(int origin, String path, int index, int offset, int recordBytes) {
  static final int WHOLE_FILE = -1;

  /// Converts the offset of a block in a shard file to its offset in this copy's file.
  long toFileOffset(long blockOffset) {
    return offset == WHOLE_FILE ? blockOffset : offset + PackRecord.toRecordOffset(blockOffset);
  }

  /// Returns where the footer ends.
  long endOffset(long fileBytes) {
    return offset == WHOLE_FILE ? fileBytes : (long) offset + recordBytes;
  }
}
