package io.kintsugi.storage.driver.support;

import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.time.Instant;

/// A file that is open on an SFTP or SMB server.
///
/// Writes are pipelined, so a failed write may be reported by any later call, including `close`.
/// The file is bound to the connection that opened it and must be reopened if that fails.
public interface RemoteFile extends StorageDriver.AppendHandle {
  /// Waits for pending writes, then sets the modification time.
  void setModifiedTime(Instant modified) throws DriverException;
}
