package io.kintsugi.storage.driver.support;

import io.kintsugi.storage.driver.DriverException;

/// Validates and splits the relative paths that drivers accept.
public final class PathValidator {
  private PathValidator() {}

  /// Rejects paths that could escape the root or alias another path.
  public static void validate(String name) throws DriverException {
    if (name.isEmpty()) {
      return;
    }
    for (var segment : name.split("/", -1)) {
      if (!isSegment(segment)) {
        throw DriverException.io(name, "not a valid path within the root");
      }
    }
  }

  /// Returns whether a name denotes a direct child of its directory.
  public static boolean isSegment(String name) {
    return !name.isEmpty()
        && !name.equals(".")
        && !name.equals("..")
        && name.indexOf('/') < 0
        && name.indexOf('\0') < 0;
  }

  /// Returns the parent directory; `""` for a top-level name.
  public static String parent(String name) {
    return name.substring(0, Math.max(0, name.lastIndexOf('/')));
  }

  public static String fileName(String name) {
    return name.substring(name.lastIndexOf('/') + 1);
  }
}
