package io.kintsugi.core.format;

import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Pattern;

/// The name of a pack file: the write session that created it and a number unique within that
/// session.
public record PackName(long session, long number) {
  public static final String DIRECTORY = "packs";

  private static final Pattern FILE = Pattern.compile("([0-9a-f]{16})-(0|[1-9][0-9]{0,17})");

  public PackName {
    FormatStrings.require(number >= 0, "Pack number must not be negative");
  }

  /// Parses a path relative to the origin root; empty if it is not a pack path.
  public static Optional<PackName> parse(String path) {
    return path.startsWith(DIRECTORY + "/")
        ? parseFileName(path.substring(DIRECTORY.length() + 1))
        : Optional.empty();
  }

  /// Parses a name without its directory; empty if it is not a pack name.
  public static Optional<PackName> parseFileName(String name) {
    var match = FILE.matcher(name);
    return match.matches()
        ? Optional.of(
            new PackName(
                HexFormat.fromHexDigitsToLong(match.group(1)), Long.parseLong(match.group(2))))
        : Optional.empty();
  }

  public String path() {
    return DIRECTORY + "/" + HexFormat.of().toHexDigits(session) + "-" + number;
  }

  @Override
  public String toString() {
    return path();
  }
}
