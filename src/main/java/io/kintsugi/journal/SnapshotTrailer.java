package io.kintsugi.journal;

import io.kintsugi.core.Pure;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.JournalRecord;
import java.util.List;

/// The last record of a snapshot, by which it is known to be whole. Within a cluster all are of one
/// length.
@Pure
public final class SnapshotTrailer {
  private SnapshotTrailer() {}

  /// @param pieces how many records are before it
  public static JournalRecord of(String clusterId, long life, long seq, long pieces) {
    return new JournalRecord(
        JournalRecord.Kind.SNAPSHOT_END,
        life,
        seq,
        pieces,
        0,
        JournalBodyCodec.rows(clusterId, List.of()));
  }

  public static int sizeBytes(String clusterId, ClusterKey key) {
    return of(clusterId, 0, 0, 0).encode(key).length;
  }
}
