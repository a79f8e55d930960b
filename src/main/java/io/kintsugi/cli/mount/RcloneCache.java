package io.kintsugi.cli.mount;

import io.kintsugi.cli.AdminApiClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/// Inspects and deletes an rclone VFS cache directory.
record RcloneCache(Path directory) {
  private static final String NOTES = "vfsMeta";
  private static final String DIRTY = "Dirty";

  /// Cache paths start with the remote name and the bucket.
  private static final int BEFORE_PATH = 2;

  /// Returns the paths of files that were written but not uploaded.
  List<String> unstored() throws IOException {
    var notes = directory.resolve(NOTES);
    var found = new ArrayList<String>();
    if (Files.notExists(notes)) {
      return found;
    }
    try (var files = Files.walk(notes)) {
      for (var file : files.filter(Files::isRegularFile).sorted().toList()) {
        if (AdminApiClient.readTree(Files.readString(file)).path(DIRTY).asBoolean()) {
          var path = notes.relativize(file);
          found.add(path.subpath(BEFORE_PATH, path.getNameCount()).toString());
        }
      }
    }
    return found;
  }

  void remove() throws IOException {
    try (var files = Files.walk(directory)) {
      for (var file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(file);
      }
    }
  }
}
