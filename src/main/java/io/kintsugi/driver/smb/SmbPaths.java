package io.kintsugi.driver.smb;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.support.PathValidator;

/// Validates driver names and converts them to SMB paths.
final class SmbPaths {
  private static final String FORBIDDEN = "\\:*?\"<>|";

  private SmbPaths() {}

  /// Rejects names that the server would reinterpret: wildcards, alternate data streams and
  /// trailing dots or spaces.
  static String path(String root, String name) throws DriverException {
    PathValidator.require(name);
    for (var segment : name.split("/", -1)) {
      if (!isSayable(segment)) {
        throw new DriverException(new DriverError.Unsayable(name, "not allowed by SMB"));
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
