package io.kintsugi.core.format;

import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Pattern;

/// The name of a journal file. One process instance appends to the file, which is never reopened
/// for writing. Names are never reused, even if creating the file failed.
///
/// @param instanceId random id of the process instance that wrote the file
/// @param number sequence number among that instance's files
/// @param snapshot true if the file holds a full snapshot rather than changes
public record JournalFileName(long instanceId, long number, boolean snapshot) {
  public static final String DIRECTORY = "journal";

  /// Lists the origins of the pool. Unlike journal files, it is replaced when it changes.
  public static final String MEMBERSHIP_PATH = DIRECTORY + "/membership";

  /// Stands in for the membership file while that is being replaced.
  public static final String SPARE_MEMBERSHIP_PATH = MEMBERSHIP_PATH + ".spare";

  /// Holds the new marker while the old one is overwritten in place.
  public static final String SPARE_MARKER_PATH = DIRECTORY + "/marker.spare";

  /// Occupies space that the journal can use when a disk is full.
  public static final String BALLAST_PATH = DIRECTORY + "/ballast";

  private static final String SNAPSHOT_SUFFIX = ".snapshot";
  private static final int HEX_CHARS = 16;
  private static final Pattern NAME =
      Pattern.compile("([0-9a-f]{16})-([0-7][0-9a-f]{15})(\\.snapshot)?");

  /// Returns the key generation of the file. No record in it has an older one.
  public int generation() {
    return WriteId.generationOf(number);
  }

  /// Returns whether the file can show the digests of encrypted objects.
  public boolean isBeforeFormat5() {
    return (number & WriteId.FORMAT_5_BIT) == 0;
  }

  public String fileName() {
    var hex = HexFormat.of();
    return hex.toHexDigits(instanceId)
        + "-"
        + hex.toHexDigits(number)
        + (snapshot ? SNAPSHOT_SUFFIX : "");
  }

  public String path() {
    return DIRECTORY + "/" + fileName();
  }

  /// Parses a name without its directory; empty if it is not a journal file name.
  public static Optional<JournalFileName> parse(String fileName) {
    var match = NAME.matcher(fileName);
    if (!match.matches()) {
      return Optional.empty();
    }
    return Optional.of(
        new JournalFileName(
            HexFormat.fromHexDigitsToLong(fileName, 0, HEX_CHARS),
            HexFormat.fromHexDigitsToLong(fileName, HEX_CHARS + 1, 2 * HEX_CHARS + 1),
            match.group(3) != null));
  }
}
