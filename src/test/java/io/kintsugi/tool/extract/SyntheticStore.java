package io.kintsugi.tool.extract;

import io.kintsugi.core.changelog.BucketChanges;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.JournalBodyFormat;
import io.kintsugi.core.changelog.ObjectChanges;
import io.kintsugi.core.changelog.StoredLayout;
import io.kintsugi.core.changelog.StoredSnapshotRow;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.journal.SnapshotTrailer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/// Brings a [SampleStore] into states that a node reaches only by accident.
final class SyntheticStore extends SampleStore {
  SyntheticStore(Path directory, String clusterId) throws IOException {
    super(directory, clusterId);
  }

  void createBucketWithSoftDelete(String name) throws IOException {
    var created = tick();
    journal(
        ChangeKind.BUCKET_CREATED,
        new BucketChanges.BucketSaved(
            name,
            new StoredLayout(2, 1),
            "standard",
            "RoundRobin",
            created,
            1,
            null,
            null,
            Map.of(),
            Map.of(),
            null,
            3600L,
            created));
  }

  /// Commits a version that shares the data of another.
  void share(String bucket, ObjectChanges.ObjectCommitted source) throws IOException {
    var id = new WriteId(SESSION, ++counter).toString();
    journal(
        ChangeKind.VERSION_SHARED,
        new ObjectChanges.VersionShared(
            bucket, source.key(), id, source.versionId(), source.info(), true, List.of(), null));
  }

  /// Writes a snapshot of the current sequence number.
  void snapshot(List<StoredSnapshotRow> rows) throws IOException {
    var body = JournalBodyFormat.encode(clusterId, rows);
    var part =
        new JournalRecord(JournalRecord.Kind.SNAPSHOT_PIECE, instance, seq, 0, rows.size(), body);
    var file = disks.getFirst().resolve(new JournalFileName(instance, 2, true).path());
    append(file, part.encode(KEY));
    append(file, SnapshotTrailer.of(clusterId, instance, seq, 1).encode(KEY));
  }

  void delete(ObjectChanges.ObjectCommitted commit) throws IOException {
    journal(
        ChangeKind.OBJECT_DELETED,
        new ObjectChanges.VersionDeleted(
            commit.bucket(), commit.key(), commit.versionId(), true, null, null));
  }
}
