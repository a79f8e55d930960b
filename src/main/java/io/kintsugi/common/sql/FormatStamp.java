package io.kintsugi.common.sql;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.core.format.FormatMismatch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/// The empty file `format-N`, which states the store format of a directory. All methods block.
///
/// The number is in the name, so a crash cannot leave a partial stamp. The stamp is durable before
/// a node writes anything else, so a directory that has a node's files but no stamp is older.
public final class FormatStamp {
  private static final String PREFIX = "format-";

  private FormatStamp() {}

  /// Checks a data directory and the database directory in it, which need not exist. Only reads.
  ///
  /// @throws DatabaseSetupException with OLDER_FORMAT or NEWER_FORMAT
  public static void requireCurrent(Path dataDir) {
    check(dataDir, List.of("node.lock", "origin-owner", "store-id"));
    // It has a stamp of its own, because it may have been copied from another data directory.
    check(dataDir.resolve("postgres"), List.of("port"));
  }

  /// @param signsOfUse files that only a node creates, unlike a configuration file or a key
  private static void check(Path directory, List<String> signsOfUse) {
    // In this order, a node that is starting at the same time cannot make the directory look older.
    boolean used = signsOfUse.stream().anyMatch(name -> Files.exists(directory.resolve(name)));
    var stamps = directory.toFile().list((_, name) -> name.matches(PREFIX + "[0-9]{1,9}"));
    if (stamps == null) {
      return;
    }
    int format =
        Arrays.stream(stamps)
            .mapToInt(name -> Integer.parseInt(name.substring(PREFIX.length())))
            .max()
            .orElse(used ? FormatMismatch.OLDER.found() : FormatMismatch.CURRENT);
    if (format != FormatMismatch.CURRENT) {
      throw DatabaseSetupException.of("The directory " + directory, new FormatMismatch(format));
    }
  }

  /// Stamps a directory that has passed [#requireCurrent].
  public static void write(Path directory) throws IOException {
    var stamp = directory.resolve(PREFIX + FormatMismatch.CURRENT);
    if (Files.notExists(stamp)) {
      OwnerOnlyFiles.openOrCreate(stamp).close();
      OwnerOnlyFiles.fsync(stamp);
      OwnerOnlyFiles.fsync(directory);
    }
  }
}
