package io.kintsugi.storage.driver.smb;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.support.PathValidator;

/// Validates driver names and converts them to SMB paths.
final class SmbPaths {
  private static final String FORBIDDEN = "\\:*?\"<>|";

  private SmbPaths() {}

  /// Rejects names that the server would reinterpret: wildcards, alternate data streams and
  /// trailing dots or spaces.
  static String toSharePath(String root, String name) throws DriverException {
    PathValidator.validate(name);
    for (var segment : name.split("/", -1)) {
      if (!isValidSegment(segment)) {
        throw new DriverException(new DriverError.InvalidName(name, "not allowed by SMB"));
      }
    }
    var path = root.isEmpty() || name.isEmpty() ? root + name : root + "/" + name;
    return path.replace('/', '\\');
  }

  static boolean isValidSegment(String segment) {
    return !segment.endsWith(".")
        && !segment.endsWith(" ")
        && segment.chars().noneMatch(c -> c < ' ' || FORBIDDEN.indexOf(c) >= 0);
  }
}
