package io.kintsugi.metadata.journal;

import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.JournalRecord;
import java.util.List;

/// The final record of a snapshot, which marks it as complete. Its size is constant within a
/// cluster, so it can be read without scanning the file.
@Pure
public final class SnapshotTrailer {
  private SnapshotTrailer() {}

  /// Creates the record that ends a snapshot.
  ///
  /// @param recordCount the number of preceding records
  public static JournalRecord of(String clusterId, long instanceId, long seq, long recordCount) {
    return new JournalRecord(
        JournalRecord.Kind.SNAPSHOT_END,
        instanceId,
        seq,
        recordCount,
        0,
        JournalBodyCodec.encodeRows(clusterId, List.of()));
  }

  public static int sizeBytes(String clusterId, ClusterKey key) {
    return of(clusterId, 0, 0, 0).encode(key).length;
  }
}
