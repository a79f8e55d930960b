package io.kintsugi.storage.driver.support;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.text.Normalizer;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/// Detects file systems that take one name for another, where writing or deleting `a.txt` would
/// affect an existing `A.txt`. FAT, NTFS, APFS and casefolded ext4 variously ignore case, Unicode
/// normalization and trailing dots, or accept 8.3 aliases.
///
/// The directory is scanned for the exact name only if another spelling of it exists too, which is
/// almost never so on other file systems.
///
/// @param checksParents whether the directories above a folded name are scanned too
public record FoldedNames(StorageDriver driver, Probe probe, boolean checksParents) {
  /// Tests whether the file system resolves a name, in any spelling.
  public interface Probe {
    boolean exists(String name) throws DriverException;
  }

  /// Returns a form that is equal for names which a file system may confuse.
  public static String fold(String name) {
    return Normalizer.normalize(name, Normalizer.Form.NFC)
        .toUpperCase(Locale.ROOT)
        .toLowerCase(Locale.ROOT);
  }

  /// Fails with [DriverError.NotFound] if an existing name is stored in another spelling.
  public void requireExact(String name) throws DriverException {
    if (!storedName(name).equals(name)) {
      throw new DriverException(new DriverError.NotFound(name));
    }
  }

  /// Fails with [DriverError.CaseConflict] if the name or its nearest existing ancestor is stored
  /// in another spelling.
  public void requireNoConflict(String name) throws DriverException {
    var existing = name;
    while (!existing.isEmpty() && !probe.exists(existing)) {
      existing = PathValidator.parent(existing);
    }
    var stored = storedName(existing);
    if (!stored.equals(existing)) {
      throw new DriverException(new DriverError.CaseConflict(name, stored));
    }
  }

  private String storedName(String name) throws DriverException {
    var segment = PathValidator.fileName(name);
    var parent = PathValidator.parent(name);
    var prefix = name.substring(0, name.length() - segment.length());
    var spellings = otherSpellings(segment);
    if (!spellings.isEmpty()) {
      if (!existsAny(prefix, spellings)) {
        return name;
      }
      var folded = fold(segment);
      var listed = driver.list(parent, other -> fold(other).equals(folded));
      if (!listed.contains(segment)) {
        segment = listed.isEmpty() ? segment + " (under another name)" : listed.getFirst();
      }
    }
    return (checksParents && !parent.isEmpty() ? storedName(parent) + "/" : prefix) + segment;
  }

  private boolean existsAny(String prefix, List<String> segments) throws DriverException {
    for (var segment : segments) {
      if (probe.exists(prefix + segment)) {
        return true;
      }
    }
    return false;
  }

  /// Returns the names that a file system may confuse with this one. Some fold only ASCII letters.
  public static List<String> otherSpellings(String segment) {
    if (isAscii(segment) && !segment.endsWith(".")) {
      var swapped = swapCase(segment, 0x7F);
      return swapped.equals(segment) ? List.of() : List.of(swapped);
    }
    return Stream.of(
            swapCase(segment, 0x7F),
            swapCase(segment, Character.MAX_CODE_POINT),
            Normalizer.normalize(segment, Normalizer.Form.NFC),
            Normalizer.normalize(segment, Normalizer.Form.NFD),
            segment.endsWith(".") ? segment + "." : segment)
        .filter(other -> !other.equals(segment))
        .distinct()
        .toList();
  }

  private static boolean isAscii(String name) {
    for (int i = 0; i < name.length(); i++) {
      if (name.charAt(i) > 0x7F) {
        return false;
      }
    }
    return true;
  }

  private static String swapCase(String name, int maxCodePoint) {
    var swapped = new StringBuilder();
    for (int i = 0; i < name.length(); i = name.offsetByCodePoints(i, 1)) {
      int codePoint = name.codePointAt(i);
      int upper = Character.toUpperCase(codePoint);
      int other = upper == codePoint ? Character.toLowerCase(codePoint) : upper;
      swapped.appendCodePoint(codePoint > maxCodePoint ? codePoint : other);
    }
    return swapped.toString();
  }
}
