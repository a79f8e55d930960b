package io.kintsugi.storage.origin.marker;

import io.kintsugi.core.changelog.JournalBodyFormat;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.io.IoTask;
import java.util.List;

/// Tells another store's origin that has lost its marker from one of this store. Only the latter
/// may be replaced, because garbage collection then deletes the files on it.
///
/// It samples the start of a few files. Journal records name their store, and a shard shows whether
/// this build could have written it. Nothing is authenticated, because the key may differ.
final class OtherStoreDetector {
  private static final int SAMPLE_BYTES = 256 * 1024;
  private static final int SAMPLED_ENTRIES = 4;

  private OtherStoreDetector() {}

  /// Blocks, and never writes.
  static boolean holdsOtherStore(StorageDriver driver, String clusterId) throws DriverException {
    return isFromOtherStore(driver, JournalFileName.MEMBERSHIP_PATH, clusterId)
        || sample(driver, JournalFileName.DIRECTORY, clusterId)
        || sample(driver, PackName.DIRECTORY, clusterId)
        || sample(driver, StoragePaths.OBJECTS, clusterId);
  }

  private static boolean sample(StorageDriver driver, String directory, String clusterId)
      throws DriverException {
    List<StorageDriver.Entry> entries =
        IoTask.unlessMissing(
            () -> driver.list(directory, "", SAMPLED_ENTRIES).entries(), List.of());
    for (var entry : entries) {
      var path = directory + "/" + entry.name();
      if (entry.kind() == StorageDriver.Kind.FILE
          ? isFromOtherStore(driver, path, clusterId)
          : entry.kind() == StorageDriver.Kind.DIRECTORY
              && directory.equals(StoragePaths.OBJECTS)
              && sample(driver, path, clusterId)) {
        return true;
      }
    }
    return false;
  }

  private static boolean isFromOtherStore(StorageDriver driver, String path, String clusterId)
      throws DriverException {
    boolean isJournal = path.startsWith(JournalFileName.DIRECTORY);
    var bytes =
        IoTask.unlessMissing(
            () -> driver.readSmall(path, isJournal ? SAMPLE_BYTES : ShardHeader.BYTES),
            new byte[0]);
    if (!isJournal) {
      return ShardHeader.decode(bytes, 0) instanceof ShardHeader.Decoded.Invalid(var problem)
          && problem == ShardHeader.Problem.UNKNOWN_FORMAT;
    }
    var decoded = JournalRecord.decodeUnauthenticated(bytes, 0, bytes.length);
    return decoded instanceof JournalRecord.Decoded.Ok(var record, _)
        ? !record.body().startsWith(JournalBodyFormat.encode(clusterId, List.of()))
        : decoded instanceof JournalRecord.Decoded.Unknown;
  }
}
