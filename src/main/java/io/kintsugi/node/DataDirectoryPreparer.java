package io.kintsugi.node;

import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.common.filesystem.RealPaths;
import io.kintsugi.common.host.HostEnvironment;
import io.kintsugi.common.sql.DataDirectoryLock;
import io.kintsugi.core.format.FormatMismatch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Prepares the data directory before Vert.x starts. All methods block.
final class DataDirectoryPreparer {
  private static final Logger LOG = LoggerFactory.getLogger(DataDirectoryPreparer.class);
  private static final String TEMPORARY_DIRECTORY = "node.tmp";
  private static final long MIN_TEMPORARY_BYTES = 16 << 20;
  private static final int OTHERS_WRITE = 0002;
  private static final int GROUP_AND_OTHERS_WRITE = 0022;
  private static final int STICKY = 01000;

  // The entries are named, because the directory may also hold origins and the operator's files.
  private static final List<String> SECRETS =
      List.of(
          "cluster.key",
          "cluster.key.new",
          "cluster.key.rotated",
          "key-ring",
          "alert-channels",
          "postgres.uri",
          "postgres/password",
          "tls/key.pem");
  private static final List<String> PRIVATE_ENTRIES =
      List.of(
          "analytics",
          "cache",
          "certs",
          "file-origins",
          "journal-witness",
          "node.lock",
          "origin-owner",
          "postgres.state",
          "raft",
          "recovered-disks",
          "refused-logins",
          "samples.duckdb",
          "spool",
          "store-id",
          "tls-store",
          "tls/retired");

  /// Clients that run as other users read the certificate.
  private static final List<String> PUBLIC_ENTRIES =
      List.of("tls", "tls/cert.pem", "format-" + FormatMismatch.CURRENT);

  private DataDirectoryPreparer() {}

  /// Refuses a new directory whose path DuckDB would misread. An existing store still starts,
  /// because it serves objects without analytics.
  static void requireSupportedPath(Path data) {
    var path = RealPaths.resolve(data).toString();
    if ((path.contains("?") || path.contains("\\")) && !DataDirectoryLock.hasBeenUsed(data)) {
      throw new StartupException(
          "Cannot use data directory " + path + ". Choose a path without '?' and backslashes.");
    }
  }

  static void prepare(Path data) {
    requireSupportedPath(data);
    try {
      if (!Files.isDirectory(data)) {
        Files.createDirectories(data);
        // Otherwise a power cut could lose the directory, and the cluster key with it.
        OwnerOnlyFiles.fsync(data.toAbsolutePath().getParent());
      }
    } catch (IOException e) {
      throw new StartupException("Cannot create data directory " + data + ": " + e.getMessage(), e);
    }
    try {
      restorePermissions(data.toRealPath());
      selectTemporaryDirectory(data.toRealPath());
    } catch (IOException e) {
      throw new StartupException("Cannot prepare data directory " + data + ": " + e, e);
    }
  }

  /// Takes back what Kubernetes' `fsGroup` or the tools of a NAS have granted. The embedded
  /// database does the same for its directories.
  private static void restorePermissions(Path data) throws IOException {
    if (((Integer) Files.getAttribute(data, "unix:mode") & STICKY) == 0) {
      revoke(data, OTHERS_WRITE);
    }
    PUBLIC_ENTRIES.forEach(name -> revoke(data.resolve(name), GROUP_AND_OTHERS_WRITE));
    PRIVATE_ENTRIES.forEach(name -> revoke(data.resolve(name), OwnerOnlyFiles.GROUP_AND_OTHERS));
    var exposed = new ArrayList<String>();
    for (var name : SECRETS) {
      if (revoke(data.resolve(name), OwnerOnlyFiles.GROUP_AND_OTHERS)) {
        exposed.add(name);
      }
    }
    if (!exposed.isEmpty()) {
      LOG.warn("Removed other users' access to secrets directory={} files={}", data, exposed);
    }
  }

  /// The target of a symbolic link is the operator's, and stays as it is.
  private static boolean revoke(Path path, int modeBits) {
    return Files.exists(path, LinkOption.NOFOLLOW_LINKS)
        && !Files.isSymbolicLink(path)
        && OwnerOnlyFiles.tryRevoke(path, modeBits);
  }

  /// Falls back to the data directory if the host's directory is missing, read-only or full.
  private static void selectTemporaryDirectory(Path data) throws IOException {
    var directory = HostEnvironment.temporaryDirectory();
    if (!Files.isWritable(directory) || directory.toFile().getUsableSpace() < MIN_TEMPORARY_BYTES) {
      directory = data.resolve(TEMPORARY_DIRECTORY);
      try (var _ = DataDirectoryLock.acquire(data)) {
        OwnerOnlyFiles.deleteRecursively(directory);
        OwnerOnlyFiles.createDirectory(directory);
      }
      System.setProperty("java.io.tmpdir", directory.toString());
      LOG.info("Keeping temporary files in the data directory directory={}", directory);
    }
    // JNA would create a directory in the user's home.
    System.getProperties().putIfAbsent("jna.tmpdir", directory.toString());
  }
}
