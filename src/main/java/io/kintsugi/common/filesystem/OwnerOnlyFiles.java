package io.kintsugi.common.filesystem;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Creates files and directories that only their owner can access. Writes are atomic: a crash
/// leaves either the old or the new content.
public final class OwnerOnlyFiles {
  public static final int GROUP_AND_OTHERS = 0077;

  private OwnerOnlyFiles() {}

  /// Clears bits of a file's mode. Returns false if none was set, or if the mode cannot be changed,
  /// as for a missing file or a mounted secret.
  public static boolean tryRevoke(Path path, int modeBits) {
    try {
      int mode = (Integer) Files.getAttribute(path, "unix:mode");
      if ((mode & modeBits) == 0) {
        return false;
      }
      Files.setAttribute(path, "unix:mode", mode & ~modeBits);
      // Some file systems ignore the change.
      return ((Integer) Files.getAttribute(path, "unix:mode") & modeBits) == 0;
    } catch (IOException _) {
      return false;
    }
  }

  public static void createDirectory(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      var permissions = PosixFilePermissions.fromString("rwx------");
      Files.createDirectories(directory, PosixFilePermissions.asFileAttribute(permissions));
    }
  }

  public static void write(Path file, String text) throws IOException {
    var temporary = file.resolveSibling(file.getFileName() + ".draft");
    Files.deleteIfExists(temporary);
    try (var channel = open(temporary, StandardOpenOption.CREATE_NEW)) {
      var bytes = ByteBuffer.wrap(text.getBytes(UTF_8));
      while (bytes.hasRemaining()) {
        channel.write(bytes);
      }
      channel.force(true);
    }
    renameDurably(temporary, file);
  }

  /// Opens a file for reading and writing. A new file has mode 0600 from the moment it is created.
  public static FileChannel openOrCreate(Path file) throws IOException {
    return open(file, StandardOpenOption.CREATE);
  }

  private static FileChannel open(Path file, StandardOpenOption creation) throws IOException {
    var permissions = PosixFilePermissions.fromString("rw-------");
    return FileChannel.open(
        file,
        Set.of(creation, StandardOpenOption.READ, StandardOpenOption.WRITE),
        PosixFilePermissions.asFileAttribute(permissions));
  }

  /// Renames a file or directory atomically and fsyncs the parent directory.
  public static void renameDurably(Path temporary, Path target) throws IOException {
    Files.move(temporary, target, StandardCopyOption.ATOMIC_MOVE);
    fsync(target.toAbsolutePath().getParent());
  }

  public static void fsync(@Nullable Path path) throws IOException {
    if (path != null) {
      try (var channel = FileChannel.open(path, StandardOpenOption.READ)) {
        channel.force(true);
      }
    }
  }

  /// Returns the owner's user id, or null if the path does not exist.
  public static @Nullable Integer ownerUid(Path path) throws IOException {
    return Files.exists(path) ? (Integer) Files.getAttribute(path, "unix:uid") : null;
  }

  public static void chown(int uid, Path path) throws IOException {
    Files.setAttribute(path, "unix:uid", uid, LinkOption.NOFOLLOW_LINKS);
    Files.setAttribute(path, "unix:gid", uid, LinkOption.NOFOLLOW_LINKS);
  }

  public static void deleteRecursively(Path root) throws IOException {
    if (!Files.exists(root, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    Files.walkFileTree(
        root,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            Files.delete(file);
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult postVisitDirectory(Path directory, @Nullable IOException failure)
              throws IOException {
            if (failure != null) {
              throw failure;
            }
            Files.delete(directory);
            return FileVisitResult.CONTINUE;
          }
        });
  }

  /// Recursively deletes the entries whose name starts with `prefix`.
  public static void deleteByPrefix(Path directory, String prefix) throws IOException {
    try (var entries = Files.newDirectoryStream(directory, prefix + "*")) {
      for (var entry : entries) {
        deleteRecursively(entry);
      }
    }
  }
}
