package io.kintsugi.storage.driver.smb;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.support.PathValidator;
import java.util.regex.Pattern;

/// The rules for names in SMB paths.
final class SmbPaths {
  /// Servers and macOS use U+F001 to U+F029 in place of forbidden characters, and local disks use
  /// U+EF80 to U+EFFF for invalid bytes. Whether such a name stands for another one is unknown.
  private static final Pattern SUBSTITUTE = Pattern.compile("[\\uEF80-\\uEFFF\\uF001-\\uF029]");

  /// What a server would reinterpret: wildcards, separators, alternate data streams and a trailing
  /// dot or space.
  private static final Pattern INVALID =
      Pattern.compile("[\\x00-\\x1F\\\\:*?\"<>|]|[. ]\\z|" + SUBSTITUTE.pattern());

  private SmbPaths() {}

  static boolean isValidSegment(String segment) {
    return !INVALID.matcher(segment).find();
  }

  static boolean hasSubstitute(String segment) {
    return SUBSTITUTE.matcher(segment).find();
  }

  /// Returns a search pattern that matches the segment with any of its characters substituted.
  static String toSearchPattern(String segment) {
    return INVALID.matcher(segment).replaceAll("?");
  }

  /// Fails with [DriverError.InvalidName] if no entry can be created under the last segment.
  static void requireCreatable(String name) throws DriverException {
    if (!isValidSegment(PathValidator.fileName(name))) {
      throw invalidName(name);
    }
  }

  static DriverException invalidName(String name) {
    return new DriverException(new DriverError.InvalidName(name, "not allowed by SMB"));
  }

  static String join(String directory, String segment) {
    return directory.isEmpty() ? segment : directory + "\\" + segment;
  }
}
