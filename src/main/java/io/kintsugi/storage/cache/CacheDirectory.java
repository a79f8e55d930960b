package io.kintsugi.storage.cache;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;

/// Manages the cache files, stored as `<last two digits>/<version id>` with the suffix `.part`
/// while incomplete. The modification time records the last use, so the LRU order survives
/// restarts. All file operations block.
final class CacheDirectory {
  private static final Pattern VERSION_ID = Pattern.compile("[0-9a-f]{32}");
  private static final int DIRECTORY_DIGITS = 2;

  record ExistingFile(String versionId, long fileBytes, Instant lastUsed) {}

  private final Path directory;

  CacheDirectory(Path directory) {
    this.directory = directory;
  }

  /// Deletes incomplete files and returns the entries, least recently used first. Unrelated files
  /// are ignored.
  List<ExistingFile> recover() throws IOException {
    Files.createDirectories(directory);
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx------"));
    var files = new ArrayList<ExistingFile>();
    try (var paths = Files.walk(directory, 2)) {
      for (var path : (Iterable<Path>) paths::iterator) {
        var name = String.valueOf(path.getFileName());
        if (Files.isDirectory(path)) {
          continue;
        }
        if (name.endsWith(".part")) {
          Files.deleteIfExists(path);
        } else if (VERSION_ID.matcher(name).matches()) {
          files.add(
              new ExistingFile(
                  name, Files.size(path), Files.getLastModifiedTime(path).toInstant()));
        }
      }
    }
    files.sort(Comparator.comparing(ExistingFile::lastUsed));
    return files;
  }

  static boolean isVersionId(String text) {
    return VERSION_ID.matcher(text).matches();
  }

  private Path path(String versionId) {
    return directory
        .resolve(versionId.substring(versionId.length() - DIRECTORY_DIGITS))
        .resolve(versionId);
  }

  private Path tempPath(String versionId) {
    return path(versionId).resolveSibling(versionId + ".part");
  }

  CacheFile createTemp(String versionId, long sizeBytes) throws IOException {
    var tempPath = tempPath(versionId);
    Files.createDirectories(tempPath.getParent());
    Files.deleteIfExists(tempPath);
    return CacheFile.create(tempPath, versionId, sizeBytes);
  }

  /// Renames a completely written file to its final name.
  void commit(String versionId) throws IOException {
    Files.move(tempPath(versionId), path(versionId));
  }

  void deleteTemp(String versionId) throws IOException {
    Files.deleteIfExists(tempPath(versionId));
  }

  CacheFile open(String versionId) throws IOException {
    return CacheFile.open(path(versionId), versionId);
  }

  void touch(String versionId, Instant now) throws IOException {
    try {
      Files.setLastModifiedTime(path(versionId), FileTime.from(now));
    } catch (NoSuchFileException _) {
      // The entry was evicted concurrently.
    }
  }

  void remove(String versionId) throws IOException {
    Files.deleteIfExists(path(versionId));
  }

  long freeBytes() throws IOException {
    return directory.toRealPath().toFile().getUsableSpace();
  }
}
