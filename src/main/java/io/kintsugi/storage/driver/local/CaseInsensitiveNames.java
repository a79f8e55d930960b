package io.kintsugi.storage.driver.local;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.support.PathValidator;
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
  static void requireExactCase(PathHandle root, String name) throws IOException {
    if (findConflict(root, name) != null) {
      throw new NoSuchFileException(name);
    }
  }

  /// Fails with [DriverError.CaseConflict] if the name or an ancestor collides with an existing
  /// entry.
  static void requireNoConflict(PathHandle root, String name) throws IOException, DriverException {
    var existing = name;
    while (!existing.isEmpty() && !root.exists(existing)) {
      existing = PathValidator.parent(existing);
    }
    var conflict = findConflict(root, existing);
    if (conflict != null) {
      throw new DriverException(new DriverError.CaseConflict(name, conflict));
    }
  }

  /// Returns the stored spelling of the path if it differs from `name`, otherwise null.
  private static @Nullable String findConflict(PathHandle root, String name) throws IOException {
    if (!existsWithSwappedCase(root, name)) {
      return null;
    }
    var segments = new ArrayList<String>();
    boolean same = true;
    for (var part : name.split("/", -1)) {
      try (var directory = root.openDirectory(String.join("/", segments))) {
        var storedName = findStoredName(directory.path(), part);
        same &= storedName.equals(part);
        segments.add(storedName);
      }
    }
    return same ? null : String.join("/", segments);
  }

  /// A cheap pre-check that is almost always false on case-sensitive file systems.
  private static boolean existsWithSwappedCase(PathHandle root, String name) {
    var swapped = swapCase(name);
    return !swapped.equals(name) && root.exists(swapped);
  }

  private static String swapCase(String name) {
    var swapped = new StringBuilder();
    name.codePoints()
        .map(codePoint ->
            Character.isLowerCase(codePoint)
                ? Character.toUpperCase(codePoint)
                : Character.toLowerCase(codePoint))
        .forEach(swapped::appendCodePoint);
    return swapped.toString();
  }

  /// Returns the spelling in the directory listing, preferring an exact match; `name` if none
  /// matches.
  private static String findStoredName(Path directory, String name) throws IOException {
    var found = name;
    try (var entries = Files.newDirectoryStream(directory)) {
      for (var entry : entries) {
        var storedName = LocalFileNameCodec.fileName(entry);
        if (storedName.equals(name)) {
          return name;
        }
        if (storedName.equalsIgnoreCase(name)) {
          found = storedName;
        }
      }
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
    return found;
  }
}
