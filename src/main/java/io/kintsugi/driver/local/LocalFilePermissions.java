package io.kintsugi.driver.local;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Copies ownership and mode to a replacement file, so that existing users keep access and private
/// content stays private.
final class LocalFilePermissions {
  private static final int ALL = 0777;
  private static final int GROUP = 0070;

  private LocalFilePermissions() {}

  /// Copies owner, group and mode as far as this process is permitted to.
  ///
  /// @return false if the source's attributes cannot be read
  static boolean take(Path from, Path made) {
    Map<String, Object> told;
    try {
      told = Files.readAttributes(from, "unix:mode,uid,gid", NOFOLLOW_LINKS);
    } catch (IOException e) {
      return false;
    }
    set(made, "unix:gid", told.get("gid"));
    boolean theirs = set(made, "unix:uid", told.get("uid"));
    // If chown failed, an owner-only mode would lock out the original owner.
    if (told.get("mode") instanceof Integer mode && (theirs || (mode & GROUP) != 0)) {
      set(made, "unix:mode", mode & ALL);
    }
    return true;
  }

  private static boolean set(Path file, String what, @Nullable Object value) {
    try {
      if (value != null && !value.equals(Files.getAttribute(file, what, NOFOLLOW_LINKS))) {
        Files.setAttribute(file, what, value, NOFOLLOW_LINKS);
      }
      return true;
    } catch (IOException e) {
      return false;
    }
  }
}
