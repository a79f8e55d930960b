package io.kintsugi.storage.origin.marker;

import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.io.IoTask;

/// Replaces a marker on a server that cannot rename one file over another. All methods block.
///
/// The new marker is first written to a spare file, and then over the old one. If a crash tears the
/// marker, the next probe completes the replacement from the spare.
final class SpareMarker {
  private SpareMarker() {}

  static void rewrite(StorageDriver backend, byte[] marker) throws DriverException {
    backend.remove(JournalFileName.SPARE_MARKER_PATH);
    backend.createSmall(JournalFileName.SPARE_MARKER_PATH, marker);
    complete(backend, marker);
  }

  /// Returns whether an authentic spare was found and has replaced the unreadable marker.
  static boolean restore(StorageDriver backend, KeyRing keys) throws DriverException {
    var spare =
        IoTask.unlessMissing(
            () -> backend.readSmall(JournalFileName.SPARE_MARKER_PATH, OriginMarker.MAX_BYTES + 1),
            new byte[0]);
    if (!(OriginMarker.decodeAnyCluster(spare, keys) instanceof OriginMarker.Decoded.Authentic)) {
      return false;
    }
    complete(backend, spare);
    return true;
  }

  private static void complete(StorageDriver backend, byte[] marker) throws DriverException {
    backend.rewriteSmall(OriginMarker.FILE_NAME, marker);
    backend.remove(JournalFileName.SPARE_MARKER_PATH);
  }
}
