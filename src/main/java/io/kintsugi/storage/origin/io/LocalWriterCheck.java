package io.kintsugi.storage.origin.io;

import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.local.LocalDriver;
import java.nio.file.Path;

/// Tells whether a process has locked a file of a local disk that is not running as an origin here.
/// On a network mount, the processes of other machines count too.
public final class LocalWriterCheck {
  private LocalWriterCheck() {}

  /// Returns false if that cannot be determined. Blocks.
  public static boolean isLocked(Path root, String name) {
    try {
      return new LocalDriver(root).isLocked(name);
    } catch (DriverException _) {
      return false;
    }
  }
}
