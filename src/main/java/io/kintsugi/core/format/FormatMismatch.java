package io.kintsugi.core.format;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;

/// Explains why stored data in another format than [#CURRENT] is refused.
///
/// One number describes a store as a whole. It is in the marker and the journal of each origin, in
/// the data directory and in backups, and can be read without the cluster key.
///
/// @param found the format of the refused data
public record FormatMismatch(int found) {
  public static final int CURRENT = 2;

  /// The format of the development builds.
  public static final FormatMismatch OLDER = new FormatMismatch(1);

  public FormatMismatch {
    FormatStrings.require(found != CURRENT, "The current format is not a mismatch");
  }

  /// Recognizes a local origin of a development build even if it has lost its marker. Blocks.
  public static boolean hasOlderJournal(Path root) {
    var file = root.resolve(JournalFileName.MEMBERSHIP_PATH);
    // Opening a named pipe would block for good.
    if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
      return false;
    }
    try (var in = Files.newInputStream(file)) {
      return JournalRecord.hasOlderFormat(in.readNBytes(JournalRecord.HEADER_BYTES));
    } catch (IOException _) {
      return false;
    }
  }

  public boolean isOlder() {
    return found < CURRENT;
  }

  /// Completes a sentence that begins with the refused data.
  public String problem() {
    return "has the %s store format %d, and this build reads only format %d"
        .formatted(isOlder() ? "older" : "newer", found, CURRENT);
  }

  public String remedy() {
    return isOlder()
        ? "It was left unchanged. Run the build that wrote it beside a new, empty store, and copy the objects with 'kintsugi import'"
        : "It was left unchanged. Use the release that wrote it, or a later one";
  }

  /// Returns the problem and the remedy, without a final period.
  public String describe(String subject) {
    return subject + " " + problem() + ". " + remedy();
  }
}
