package io.kintsugi.tool.cli.support;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;

/// Writes files that contain secrets.
public final class PrivateFiles {
  /// Produces the text of a file.
  public interface Content {
    void writeTo(Writer writer) throws IOException;
  }

  private PrivateFiles() {}

  /// Atomically and durably replaces `file` with one that only its owner can read.
  public static void write(Path file, String text) throws IOException {
    write(file, writer -> writer.write(text));
  }

  /// Like [#write(Path, String)], for content that does not fit in memory.
  public static void write(Path file, Content content) throws IOException {
    var directory = file.toAbsolutePath().resolveSibling(".");
    var ownerOnly =
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));
    var temporary = Files.createTempFile(directory, ".kintsugi-", ".tmp", ownerOnly);
    try {
      try (var writer = Files.newBufferedWriter(temporary)) {
        content.writeTo(writer);
      }
      OwnerOnlyFiles.fsync(temporary);
      Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
      OwnerOnlyFiles.fsync(directory);
    } finally {
      Files.deleteIfExists(temporary);
    }
  }
}
