package io.kintsugi.driver.local;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.support.PathValidator;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import org.jspecify.annotations.Nullable;

/// Detects name collisions on case-insensitive file systems (FAT, exFAT, casefolded ext4, some
/// shares), where writing or deleting `a.txt` would affect an existing `A.txt`.
final class CaseInsensitiveNames {
  private CaseInsensitiveNames() {}

  /// Throws [NoSuchFileException] if the name resolves only to a file with different case.
  static void requireListed(Path root, String name) throws IOException {
    if (other(root, name) != null) {
      throw new NoSuchFileException(name);
    }
  }

  /// Fails with [DriverError.CaseConflict] if the name or an ancestor collides with an existing
  /// entry.
  static void requireDistinct(Path root, String name) throws IOException, DriverException {
    var there = name;
    while (!there.isEmpty()
        && !Files.exists(LocalFileNameCodec.find(root, there), NOFOLLOW_LINKS)) {
      there = PathValidator.directory(there);
    }
    var other = other(root, there);
    if (other != null) {
      throw new DriverException(new DriverError.Alike(name, other));
    }
  }

  /// Returns the stored spelling of the path if it differs from `name`, otherwise null.
  private static @Nullable String other(Path root, String name) throws IOException {
    if (!answersToAny(root, name)) {
      return null;
    }
    var at = root;
    var way = new ArrayList<String>();
    boolean same = true;
    for (var part : name.split("/", -1)) {
      var listed = listed(at, part);
      same &= listed.equals(part);
      way.add(listed);
      at = LocalFileNameCodec.find(at, part);
    }
    return same ? null : String.join("/", way);
  }

  /// A cheap pre-check that is almost always false on case-sensitive file systems.
  private static boolean answersToAny(Path root, String name) {
    var swapped = swapped(name);
    return !swapped.equals(name)
        && Files.exists(LocalFileNameCodec.find(root, swapped), NOFOLLOW_LINKS);
  }

  private static String swapped(String name) {
    var swapped = new StringBuilder();
    name.codePoints()
        .map(point ->
            Character.isLowerCase(point)
                ? Character.toUpperCase(point)
                : Character.toLowerCase(point))
        .forEach(swapped::appendCodePoint);
    return swapped.toString();
  }

  /// Returns the spelling in the directory listing, preferring an exact match; `name` if none
  /// matches.
  private static String listed(Path directory, String name) throws IOException {
    var found = name;
    try (var entries = Files.newDirectoryStream(directory)) {
      for (var entry : entries) {
        var listed = LocalFileNameCodec.of(entry);
        if (listed.equals(name)) {
          return name;
        }
        if (listed.equalsIgnoreCase(name)) {
          found = listed;
        }
      }
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
    return found;
  }
}
