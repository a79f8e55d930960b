package io.kintsugi.storage.origin.config;

import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The limits that the node's configuration puts on origins. The API cannot change them.
///
/// @param nodeFiles the node's keys, certificates, credentials and configuration
/// @param allowedRoots where origins may be added at run time; null for anywhere
/// @param credentialDirs where the credential files of origins added at run time may be
/// @param codePaths the launcher's directory, the class path and the JDK
public record OriginAccessConfig(
    @Nullable Path dataDir,
    List<Path> nodeFiles,
    @Nullable List<Path> allowedRoots,
    List<Path> credentialDirs,
    List<Path> codePaths) {
  /// What the node keeps in its data directory, apart from origins. Other entries are the
  /// operator's.
  private static final List<String> DATA_PARTS =
      List.of(
          "alert-channels",
          "analytics",
          "cache",
          "certs",
          "cluster.key",
          "founder",
          "journal-witness",
          "postgres",
          "postgres/data",
          "postgres/data/base",
          "postgres/data/pg_wal",
          "postgres/password",
          "postgres.state",
          "postgres.uri",
          "recovered-disks",
          "spool",
          "store-id",
          "tls",
          "tls-store");

  public OriginAccessConfig {
    nodeFiles = toAbsolute(nodeFiles);
    allowedRoots = allowedRoots == null ? null : toAbsolute(allowedRoots);
    credentialDirs = toAbsolute(credentialDirs);
    codePaths = toAbsolute(codePaths);
  }

  /// Returns the node's own parts of the data directory. Each may be a link to another disk.
  List<Path> dataParts() {
    return dataDir == null ? List.of() : DATA_PARTS.stream().map(dataDir::resolve).toList();
  }

  private static List<Path> toAbsolute(List<Path> paths) {
    return paths.stream().map(Path::toAbsolutePath).toList();
  }
}
