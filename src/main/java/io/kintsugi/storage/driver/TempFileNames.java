package io.kintsugi.storage.driver;

import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.Locale;
import java.util.concurrent.ThreadLocalRandom;

/// Generates and recognizes the temporary names that files have until they are published.
public final class TempFileNames {
  private static final String PREFIX = ".kintsugi-";
  private static final String SUFFIX = ".part";

  /// How the names of this process start.
  private static final String OWN_PREFIX =
      PREFIX + HexFormat.of().toHexDigits(new SecureRandom().nextInt());

  private TempFileNames() {}

  /// Returns whether the last segment of a path is a temporary name of another process.
  public static boolean isForeign(String segment) {
    return isTemporary(segment) && !segment.startsWith(OWN_PREFIX);
  }

  /// Tests the last segment of a path. A matching file may be deleted once it is older than any
  /// write can last.
  public static boolean isTemporary(String segment) {
    var name = segment.toLowerCase(Locale.ROOT);
    return name.startsWith(PREFIX) && name.endsWith(SUFFIX);
  }

  /// Returns a random temporary path in the same directory as `name`.
  public static String newSibling(String name) {
    var directory = name.substring(0, name.lastIndexOf('/') + 1);
    return directory
        + OWN_PREFIX
        + HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong())
        + SUFFIX;
  }
}
