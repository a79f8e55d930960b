package io.kintsugi.driver.local;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Whose a file is, and who may do what with it.
final class LocalFilePermissions {
  private static final int ALL = 0777;
  private static final int GROUP = 0070;

  private LocalFilePermissions() {}

  /// Has a new file belong to those to whom another belongs, as far as this process may say so: it
  /// is to take that one's place, where people and their programs expect to go on, or holds what
  /// only some may read.
  ///
  /// @return false if there is no other one
  static boolean take(Path from, Path made) {
    Map<String, Object> told;
    try {
      told = Files.readAttributes(from, "unix:mode,uid,gid", NOFOLLOW_LINKS);
    } catch (IOException e) {
      return false;
    }
    set(made, "unix:gid", told.get("gid"));
    boolean theirs = set(made, "unix:uid", told.get("uid"));
    // Where it stays ours, what only its owner may do would keep him out.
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
