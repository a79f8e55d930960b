package io.kintsugi.monitoring.analytics;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// A small file that is written once and durably. All methods block.
record MarkerFile(Path path) {
  boolean exists() {
    return Files.exists(path);
  }

  /// Writes `text` unless the file has content, and returns the file's content.
  String writeOnce(String text) throws IOException {
    if (!exists() || Files.size(path) == 0) {
      var directory = Files.createDirectories(requireNonNull(path.getParent()));
      var temporary = directory.resolve(path.getFileName() + ".tmp");
      Files.writeString(temporary, text + "\n");
      OwnerOnlyFiles.fsync(temporary);
      OwnerOnlyFiles.renameDurably(temporary, path);
    }
    return Files.readString(path).strip();
  }
}
