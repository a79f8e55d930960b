package io.kintsugi.driver.local;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/// Queries `/proc/self/mountinfo`, which does not touch the mounts and so cannot hang on them.
public final class MountTable {
  private static final Path TABLE = Path.of("/proc/self/mountinfo");
  private static final int MOUNT_POINT_FIELD = 4;

  private MountTable() {}

  /// Returns whether this exact path is a mount point. It must be absolute and free of symlinks.
  public static boolean isMounted(Path mountPoint) throws IOException {
    return Files.readAllLines(TABLE).stream()
        .anyMatch(line -> hasMountPoint(line, mountPoint.toString()));
  }

  static boolean hasMountPoint(String line, String mountPoint) {
    var fields = line.split(" ", MOUNT_POINT_FIELD + 2);
    return fields.length > MOUNT_POINT_FIELD
        && unescape(fields[MOUNT_POINT_FIELD]).equals(mountPoint);
  }

  /// Returns the file system type, source and root of the topmost mount at the path.
  static Optional<String> source(Path mountPoint) throws IOException {
    return Files.readAllLines(TABLE).stream()
        .filter(line -> hasMountPoint(line, mountPoint.toString()))
        .map(MountTable::source)
        .filter(source -> !source.startsWith("autofs "))
        .reduce((_, last) -> last);
  }

  static String source(String line) {
    int hyphen = line.indexOf(" - ");
    var fields = line.substring(hyphen + 3).split(" ", 3);
    return fields[0] + " " + unescape(fields[1]) + " " + unescape(line.split(" ", 5)[3]);
  }

  static boolean supportsServerSideCopy(Path mountPoint) throws IOException {
    return Files.readAllLines(TABLE).stream()
        .filter(line -> hasMountPoint(line, mountPoint.toString()))
        .anyMatch(MountTable::isNfs42);
  }

  /// The fields after the hyphen are type, source and options.
  static boolean isNfs42(String line) {
    int hyphen = line.indexOf(" - ");
    var details = hyphen < 0 ? "" : line.substring(hyphen + 3);
    return details.startsWith("nfs4 ") && details.matches(".*[ ,]vers=4\\.[2-9]([ ,].*)?");
  }

  /// The kernel escapes whitespace and backslashes as three octal digits.
  private static String unescape(String field) {
    return field
        .replace("\\040", " ")
        .replace("\\011", "\t")
        .replace("\\012", "\n")
        .replace("\\134", "\\");
  }
}
