package io.kintsugi.storage.driver.local;

import static java.nio.file.StandardOpenOption.WRITE;

import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.PathValidator;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Overwrites ranges of a file that has several hard links.
///
/// The other names may be outside the root. A user who could link someone else's file into the root
/// must not get it changed that way, so the link must be one that only a user with write access to
/// the file can have made.
final class LinkedFileWriter {
  private static final Logger LOG = LoggerFactory.getLogger(LinkedFileWriter.class);
  private static final Path PROTECTED_HARDLINKS = Path.of("/proc/sys/fs/protected_hardlinks");
  private static final int GROUP_OR_OTHERS_WRITE = 0022;

  private LinkedFileWriter() {}

  static boolean canOverwrite(PathHandle root, String name) throws IOException {
    try (var parent = root.openParent(name);
        var file = parent.open(PathValidator.fileName(name))) {
      if (!file.hasOtherNames()) {
        return false;
      }
      if (isTrustedLink(parent, file) && Files.isWritable(file.path()) && canSetTime(file)) {
        return true;
      }
      LOG.warn(
          "Cannot repair a hard-linked file in place; its other names keep the old content path={}",
          name);
      return false;
    } catch (NoSuchFileException _) {
      // A symbolic link.
      return false;
    }
  }

  private static boolean isTrustedLink(PathHandle parent, PathHandle file) throws IOException {
    if (Files.isReadable(PROTECTED_HARDLINKS)
        && Files.readAllLines(PROTECTED_HARDLINKS).contains("1")) {
      return true;
    }
    var owner = Files.getAttribute(parent.path(), "unix:uid");
    return ((Integer) Files.getAttribute(parent.path(), "unix:mode") & GROUP_OR_OTHERS_WRITE) == 0
        && (owner.equals(0) || owner.equals(Files.getAttribute(file.path(), "unix:uid")));
  }

  /// Only the owner or a privileged process may choose the time.
  private static boolean canSetTime(PathHandle file) throws IOException {
    try {
      Files.setLastModifiedTime(file.path(), Files.getLastModifiedTime(file.path()));
      return true;
    } catch (FileSystemException _) {
      return false;
    }
  }

  static void overwrite(
      PathHandle root, String name, StorageDriver.Entry expected, long position, ByteBuffer bytes)
      throws IOException {
    try (var parent = root.openParent(name);
        var file = parent.open(PathValidator.fileName(name))) {
      var before = file.attributes();
      if (!isTrustedLink(parent, file)
          || before.size() != expected.sizeBytes()
          || !before.lastModifiedTime().toInstant().equals(expected.modified())) {
        throw new NoSuchFileException(name, null, "replaced by another file");
      }
      var attributes = LocalFileAttributes.read(file);
      try (var channel = FileChannel.open(file.path(), WRITE)) {
        try {
          for (long offset = position; bytes.hasRemaining(); ) {
            offset += channel.write(bytes, offset);
          }
        } finally {
          Files.setLastModifiedTime(file.path(), before.lastModifiedTime());
        }
        // A write clears the setuid bit and capabilities.
        if (!attributes.equals(LocalFileAttributes.read(file))) {
          LocalFileAttributes.write(file, attributes, /* hiddenAcl= */ false);
        }
        channel.force(true);
      }
    }
  }
}
