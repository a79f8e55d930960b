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
  private static final int PERMISSION_BITS = 0777;
  private static final int GROUP_BITS = 0070;

  private LocalFilePermissions() {}

  /// Copies owner, group and mode as far as this process is permitted to.
  ///
  /// @return false if the source's attributes cannot be read
  static boolean copy(Path source, Path target) {
    Map<String, Object> attributes;
    try {
      attributes = Files.readAttributes(source, "unix:mode,uid,gid", NOFOLLOW_LINKS);
    } catch (IOException e) {
      return false;
    }
    trySet(target, "unix:gid", attributes.get("gid"));
    boolean ownerCopied = trySet(target, "unix:uid", attributes.get("uid"));
    // If chown failed, an owner-only mode would lock out the original owner.
    if (attributes.get("mode") instanceof Integer mode
        && (ownerCopied || (mode & GROUP_BITS) != 0)) {
      trySet(target, "unix:mode", mode & PERMISSION_BITS);
    }
    return true;
  }

  private static boolean trySet(Path file, String attribute, @Nullable Object value) {
    try {
      if (value != null && !value.equals(Files.getAttribute(file, attribute, NOFOLLOW_LINKS))) {
        Files.setAttribute(file, attribute, value, NOFOLLOW_LINKS);
      }
      return true;
    } catch (IOException e) {
      return false;
    }
  }
}
