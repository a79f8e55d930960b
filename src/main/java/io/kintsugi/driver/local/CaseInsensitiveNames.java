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

/// File systems that take no notice of case (FAT, exFAT, some folders of ext4, shares mounted so):
/// there a file answers to names that it does not bear, and whoever writes to one of them, or
/// removes it, does so to that file.
final class CaseInsensitiveNames {
  private CaseInsensitiveNames() {}

  /// Fails like a name that is not there if what answers to this one bears another.
  static void requireListed(Path root, String name) throws IOException {
    if (other(root, name) != null) {
      throw new NoSuchFileException(name);
    }
  }

  /// Fails with [DriverError.Alike] if a name, or one of the folders on the way, would be taken for
  /// another that is there.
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

  /// The name that is borne by what answers to this one; null if it is this one.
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

  /// One question more, to which a file system that takes notice of case hardly ever has an answer.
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

  /// As the folder has it; the name itself where two differ in case alone, or none is found.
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
