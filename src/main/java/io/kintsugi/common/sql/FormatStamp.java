package io.kintsugi.common.sql;

import static io.kintsugi.core.format.FormatMismatch.CURRENT;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.FormatMismatch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalInt;

/// The empty file `format-N`, which states the store format of a directory. All methods block.
///
/// The number is in the name, so a crash cannot leave a partial stamp. The stamp is durable before
/// a node writes anything else, so a directory that has a node's files but no stamp is older. An
/// upgrade adds a stamp, and the highest one counts.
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
    int format = read(directory).orElse(used ? FormatMismatch.OLDER.found() : CURRENT);
    if (!FormatMismatch.isReadable(format)) {
      throw DatabaseSetupException.of("The directory " + directory, new FormatMismatch(format));
    }
  }

  private static OptionalInt read(Path directory) {
    var stamps = directory.toFile().list((_, name) -> name.matches(PREFIX + "[0-9]{1,9}"));
    return Arrays.stream(stamps == null ? new String[0] : stamps)
        .mapToInt(name -> Integer.parseInt(name.substring(PREFIX.length())))
        .max();
  }

  /// Returns whether an earlier release has stamped the directory, and this one has not.
  public static boolean isOutdated(Path directory) {
    return read(directory).orElse(CURRENT) < CURRENT;
  }

  /// Stamps a directory that has passed [#requireCurrent], unless it has a stamp.
  public static void write(Path directory) throws IOException {
    if (read(directory).isEmpty()) {
      create(directory);
    }
  }

  /// Makes earlier releases refuse a data directory. It follows the migration of the database, so
  /// that they can still be used after a start that was refused or could not migrate.
  ///
  /// @throws DatabaseSetupException with FILE_ERROR
  public static void upgrade(Path dataDir) {
    for (var directory : List.of(dataDir, dataDir.resolve("postgres"))) {
      if (isOutdated(directory)) {
        CrashPoint.UPGRADE_STAMPING.hit();
        try {
          create(directory);
        } catch (IOException e) {
          throw new DatabaseSetupException(
              DatabaseSetupException.Code.FILE_ERROR,
              "Cannot upgrade the directory " + directory + ": " + e,
              "Check that it is writable and has free space, and start again.",
              e);
        }
      }
    }
  }

  private static void create(Path directory) throws IOException {
    var stamp = directory.resolve(PREFIX + CURRENT);
    OwnerOnlyFiles.openOrCreate(stamp).close();
    OwnerOnlyFiles.fsync(stamp);
    OwnerOnlyFiles.fsync(directory);
  }
}
