package io.kintsugi.tool.extract;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.function.Consumer;

/// Read-only access to the directory of a local origin. It opens only regular files and follows no
/// symbolic links, so a FIFO or device cannot block a read.
record SourceDisk(Path root) {
  /// Passes each entry of a directory to `action`. A missing directory is empty.
  void forEachEntry(Path directory, ExtractListener listener, Consumer<Path> action) {
    if (Files.notExists(directory, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    if (!Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
      listener.onWarning("Skipped " + directory + ": it is not a readable directory.");
      return;
    }
    try (var entries = Files.newDirectoryStream(directory)) {
      entries.forEach(action);
    } catch (IOException | DirectoryIteratorException e) {
      listener.onWarning("Cannot list " + directory + ": " + ExtractException.describe(e) + ".");
    }
  }

  static FileChannel open(Path file) throws IOException {
    if (!Files.readAttributes(file, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS)
        .isRegularFile()) {
      throw new IOException("it is not a regular file");
    }
    return FileChannel.open(file, StandardOpenOption.READ, LinkOption.NOFOLLOW_LINKS);
  }

  /// Returns the first stored bytes of a small file.
  static byte[] readSmall(Path file, int maxBytes) throws IOException {
    try (var source = new SourceFile(open(file), null)) {
      return source.read(0, maxBytes);
    }
  }
}
