package io.kintsugi.common.sql.embedded;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.common.sql.DatabaseSetupException;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.compressors.xz.XZCompressorInputStream;

/// Unpacks the PostgreSQL binaries from the class path, once per version. They are fsynced in a
/// temporary directory and then renamed, so a crash never leaves a partial installation.
public final class PgBinaries {
  public static final String VERSION = "17.11";

  /// Class path resources by `os.name` and `os.arch`.
  private static final Map<String, String> ARCHIVES =
      Map.of(
          "Linux-amd64", "/postgres-linux-x86_64.txz",
          "Linux-aarch64", "/postgres-linux-arm_64.txz");

  private static final String TEMP_PREFIX = "unpacking-";
  private static final String FINGERPRINT_FILE = ".unpacked";
  private static final int EXECUTABLE_BITS = 0111;

  private PgBinaries() {}

  /// Returns the directory containing `bin`, `lib` and `share`, unpacking it if missing or damaged.
  /// Several processes may share `root`.
  static synchronized Path ensureUnpacked(Path root) throws IOException {
    var archive = findArchive();
    var fingerprint =
        "postgresql " + VERSION + " from " + archive.openConnection().getContentLengthLong();
    var home = root.resolve(VERSION);
    if (isComplete(home, fingerprint)) {
      return home;
    }
    try (var channel = OwnerOnlyFiles.openOrCreate(root.resolve("unpack.lock"));
        var _ = channel.lock()) {
      if (!isComplete(home, fingerprint)) {
        OwnerOnlyFiles.deleteByPrefix(root, TEMP_PREFIX);
        var tempDir = Files.createTempDirectory(root, TEMP_PREFIX);
        unpack(archive, tempDir);
        fsyncRecursively(tempDir);
        OwnerOnlyFiles.write(tempDir.resolve(FINGERPRINT_FILE), fingerprint + checksum(tempDir));
        replace(tempDir, home, root);
      }
    }
    return home;
  }

  /// Throws [DatabaseSetupException] if there are no binaries for this machine.
  public static void requireSupportedPlatform() {
    findArchive();
  }

  private static URL findArchive() {
    return findArchive(System.getProperty("os.name") + "-" + System.getProperty("os.arch"));
  }

  static URL findArchive(String platform) {
    var name = ARCHIVES.get(platform);
    var archive = name == null ? null : PgBinaries.class.getResource(name);
    if (archive == null) {
      throw new DatabaseSetupException(
          DatabaseSetupException.Code.UNSUPPORTED_PLATFORM,
          "The embedded PostgreSQL is not available for "
              + platform
              + ", only for Linux on amd64 and arm64",
          "Set KINTSUGI_POSTGRES or --postgres to the URI of an external server.");
    }
    return archive;
  }

  private static boolean isComplete(Path home, String fingerprint) throws IOException {
    var file = home.resolve(FINGERPRINT_FILE);
    return Files.isRegularFile(file)
        && Files.readString(file, StandardCharsets.ISO_8859_1).equals(fingerprint + checksum(home))
        && Files.isExecutable(home.resolve("bin/postgres"))
        && Files.isExecutable(home.resolve("bin/initdb"))
        && Files.isExecutable(home.resolve("bin/pg_ctl"));
  }

  /// Covers the names and contents of all files, and the targets of links.
  private static String checksum(Path directory) throws IOException {
    var root = directory.toRealPath();
    var crc = new CRC32C();
    try (var paths = Files.walk(root).sorted();
        var sink = new CheckedOutputStream(OutputStream.nullOutputStream(), crc)) {
      for (var path : (Iterable<Path>) paths::iterator) {
        if (Files.isSymbolicLink(path)) {
          crc.update(Files.readSymbolicLink(path).toString().getBytes(StandardCharsets.UTF_8));
        } else if (Files.isRegularFile(path) && !path.endsWith(FINGERPRINT_FILE)) {
          crc.update(root.relativize(path).toString().getBytes(StandardCharsets.UTF_8));
          Files.copy(path, sink);
        }
      }
    } catch (IOException | UncheckedIOException failure) {
      return " unreadable: " + failure;
    }
    return " crc " + crc.getValue();
  }

  private static void replace(Path tempDir, Path home, Path root) throws IOException {
    Files.setPosixFilePermissions(tempDir, PosixFilePermissions.fromString("rwxr-xr-x"));
    if (Files.exists(home)) {
      Files.move(home, root.resolve(TEMP_PREFIX + "replaced-" + tempDir.getFileName()));
    }
    OwnerOnlyFiles.renameDurably(tempDir, home);
    OwnerOnlyFiles.deleteByPrefix(root, TEMP_PREFIX);
  }

  /// Runs after all files are written, so that the file system can batch the flushes.
  private static void fsyncRecursively(Path tempDir) throws IOException {
    try (var paths = Files.walk(tempDir)) {
      for (var path : (Iterable<Path>) paths::iterator) {
        if (!Files.isSymbolicLink(path)) {
          OwnerOnlyFiles.fsync(path);
        }
      }
    }
  }

  private static void unpack(URL archive, Path tempDir) throws IOException {
    try (InputStream compressed = new BufferedInputStream(archive.openStream());
        var tar = new TarArchiveInputStream(new XZCompressorInputStream(compressed))) {
      for (var entry = tar.getNextEntry(); entry != null; entry = tar.getNextEntry()) {
        unpack(tar, entry, tempDir);
      }
    }
  }

  private static void unpack(TarArchiveInputStream tar, TarArchiveEntry entry, Path tempDir)
      throws IOException {
    var target = tempDir.resolve(entry.getName()).normalize();
    if (!target.startsWith(tempDir)) {
      throw new IOException("Archive entry is outside the target directory: " + entry.getName());
    }
    if (entry.isDirectory()) {
      Files.createDirectories(target);
      return;
    }
    Files.createDirectories(target.getParent());
    if (entry.isSymbolicLink()) {
      Files.createSymbolicLink(target, Path.of(entry.getLinkName()));
      return;
    }
    Files.copy(tar, target);
    var executable = (entry.getMode() & EXECUTABLE_BITS) != 0;
    Files.setPosixFilePermissions(
        target, PosixFilePermissions.fromString(executable ? "rwxr-xr-x" : "rw-r--r--"));
  }
}
