package io.kintsugi.driver.support;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;

/// What may stand in a name.
public final class PathValidator {
  private PathValidator() {}

  /// Refuses what could lead out of the root, or mean the same as another name.
  public static void require(String name) throws DriverException {
    if (name.isEmpty()) {
      return;
    }
    for (var segment : name.split("/", -1)) {
      if (segment.isEmpty()
          || segment.equals(".")
          || segment.equals("..")
          || segment.indexOf('\0') >= 0) {
        throw new DriverException(new DriverError.Io(name, "not a name within the root"));
      }
    }
  }

  /// The folder of a name; `""` if it lies in the root.
  public static String directory(String name) {
    return name.substring(0, Math.max(0, name.lastIndexOf('/')));
  }

  public static String last(String name) {
    return name.substring(name.lastIndexOf('/') + 1);
  }
}
