package io.kintsugi.tool.cli.mount;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// Inspects and deletes an rclone VFS cache directory.
record RcloneCache(Path directory) {
  private static final String METADATA_DIRECTORY = "vfsMeta";
  private static final String DIRTY = "Dirty";

  /// Cache paths start with the remote name and the bucket.
  private static final int PREFIX_SEGMENTS = 2;

  /// Returns the paths of files that were written but not uploaded.
  List<String> dirtyFiles() throws IOException {
    var metadata = directory.resolve(METADATA_DIRECTORY);
    var found = new ArrayList<String>();
    if (Files.notExists(metadata)) {
      return found;
    }
    try (var files = Files.walk(metadata)) {
      for (var file : files.filter(Files::isRegularFile).sorted().toList()) {
        if (AdminApiClient.readTree(Files.readString(file)).path(DIRTY).asBoolean()) {
          var path = metadata.relativize(file);
          found.add(path.subpath(PREFIX_SEGMENTS, path.getNameCount()).toString());
        }
      }
    }
    return found;
  }

  void remove() throws IOException {
    OwnerOnlyFiles.deleteRecursively(directory);
  }
}
