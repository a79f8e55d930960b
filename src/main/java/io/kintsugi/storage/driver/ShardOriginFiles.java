package io.kintsugi.storage.driver;

import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.StoragePaths;
import java.util.List;
import java.util.Set;

/// Recognizes the files that Kintsugi writes to a shard origin. Its root may look empty and still
/// have old versions or uploads of someone else's files.
public final class ShardOriginFiles {
  public static final String QUARANTINE = "quarantine";

  /// Written and removed before an origin is added. A crash can leave it behind.
  public static final String WRITE_TEST = "kintsugi-write-test";

  /// The directories and files at the root.
  public static final List<String> TOP_LEVEL =
      List.of(
          StoragePaths.OBJECTS + "/",
          PackName.DIRECTORY + "/",
          JournalFileName.DIRECTORY + "/",
          QUARANTINE + "/",
          OriginMarker.FILE_NAME,
          WRITE_TEST);

  private static final Set<String> FIXED_PATHS =
      Set.of(
          OriginMarker.FILE_NAME,
          WRITE_TEST,
          JournalFileName.MEMBERSHIP_PATH,
          JournalFileName.SPARE_MEMBERSHIP_PATH,
          JournalFileName.SPARE_MARKER_PATH,
          JournalFileName.BALLAST_PATH);

  private ShardOriginFiles() {}

  public static boolean matches(String path) {
    var name = path.substring(path.lastIndexOf('/') + 1);
    boolean namedByUs =
        StoragePaths.parseFileName(name).isPresent()
            || PackName.parseFileName(name).isPresent()
            || JournalFileName.parse(name).isPresent();
    return FIXED_PATHS.contains(path)
        || TempFileNames.isTemporary(path)
        || (namedByUs && TOP_LEVEL.stream().anyMatch(path::startsWith));
  }
}
