package io.kintsugi.common.filesystem;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/// Recognizes the drives of MinIO, which takes every directory of a drive for a bucket.
public final class MinioDrives {
  private static final String METADATA_DIRECTORY = ".minio.sys";

  private MinioDrives() {}

  /// Returns the drive that holds a directory, which need not exist. Follows links, and blocks.
  public static Optional<Path> findEnclosing(Path directory) {
    for (var above = RealPaths.resolve(directory); above != null; above = above.getParent()) {
      if (Files.exists(above.resolve(METADATA_DIRECTORY))) {
        return Optional.of(above);
      }
    }
    return Optional.empty();
  }

  /// Returns the consequence of storing data in this directory of the drive.
  public static String describeRisk(Path directory, Path drive) {
    return ("%s is inside the MinIO drive %s, which has %s. MinIO takes every directory there for"
            + " one of its buckets, and removing that bucket deletes all that Kintsugi has stored in"
            + " it. Choose a directory outside the drive; see docs/how-to/move-on-one-machine.md.")
        .formatted(directory, drive, METADATA_DIRECTORY);
  }
}
