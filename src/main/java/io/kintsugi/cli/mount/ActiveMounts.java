package io.kintsugi.cli.mount;

import io.kintsugi.cli.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Looks up mounts in `/proc/self/mountinfo` without accessing the mounted file systems.
final class ActiveMounts {
  private static final Path MOUNTINFO = Path.of("/proc/self/mountinfo");
  private static final Pattern OCTAL = Pattern.compile("\\\\([0-7]{3})");
  private static final int MOUNT_POINT_FIELD = 4;

  /// @param source for example `kintsugi:photos`
  record Mount(String type, String source) {
    boolean isKintsugi() {
      return type.equals("fuse.rclone") && source.startsWith(RcloneOptions.REMOTE + ":");
    }
  }

  private ActiveMounts() {}

  /// Returns the topmost mount at a directory.
  static Optional<Mount> find(Path directory) {
    try {
      return find(Files.readString(MOUNTINFO), directory.toString());
    } catch (IOException e) {
      throw new CliException("FAILED", "cannot read the mount table: " + e.getMessage(), e);
    }
  }

  static Optional<Mount> find(String mountInfo, String directory) {
    return mountInfo
        .lines()
        .map(line -> line.split(" ", -1))
        .filter(fields -> fields.length > MOUNT_POINT_FIELD)
        .filter(fields -> unescape(fields[MOUNT_POINT_FIELD]).equals(directory))
        .reduce((_, upper) -> upper)
        .map(ActiveMounts::parse);
  }

  /// Type and source follow a dash that ends a variable number of optional fields.
  private static Mount parse(String[] fields) {
    int dash = MOUNT_POINT_FIELD + 1;
    while (dash < fields.length && !fields[dash].equals("-")) {
      dash++;
    }
    return dash + 2 < fields.length
        ? new Mount(unescape(fields[dash + 1]), unescape(fields[dash + 2]))
        : new Mount("unknown", "unknown");
  }

  private static String unescape(String field) {
    return OCTAL
        .matcher(field)
        .replaceAll(match ->
            Matcher.quoteReplacement(String.valueOf((char) Integer.parseInt(match.group(1), 8))));
  }
}
