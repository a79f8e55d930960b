package io.kintsugi.driver.smb;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.support.PathValidator;

/// What names look like to an SMB server.
final class SmbPaths {
  private static final String FORBIDDEN = "\\:*?\"<>|";

  private SmbPaths() {}

  /// A path within the share. Refuses what the server would take for something else: a pattern, a
  /// stream of a file, a name that it cuts the end off.
  static String path(String root, String name) throws DriverException {
    PathValidator.require(name);
    for (var segment : name.split("/", -1)) {
      if (!isSayable(segment)) {
        throw new DriverException(new DriverError.Unsayable(name, "SMB cannot say it"));
      }
    }
    var path = root.isEmpty() || name.isEmpty() ? root + name : root + "/" + name;
    return path.replace('/', '\\');
  }

  static boolean isSayable(String segment) {
    return !segment.endsWith(".")
        && !segment.endsWith(" ")
        && segment.chars().noneMatch(c -> c < ' ' || FORBIDDEN.indexOf(c) >= 0);
  }
}
