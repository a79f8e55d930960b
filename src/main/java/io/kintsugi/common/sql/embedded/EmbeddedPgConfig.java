package io.kintsugi.common.sql.embedded;

import java.nio.file.Path;

/// Configuration of the embedded PostgreSQL server.
///
/// @param dataDir the node's data directory
/// @param binariesRoot where the binaries are unpacked, one subdirectory per version
/// @param useNamespaces whether root may run the server in a user namespace, if available
public record EmbeddedPgConfig(Path dataDir, Path binariesRoot, boolean useNamespaces) {
  public static EmbeddedPgConfig of(Path dataDir) {
    return new EmbeddedPgConfig(dataDir, dataDir.resolve("postgres"), true);
  }

  public EmbeddedPgConfig withBinaries(Path root) {
    return new EmbeddedPgConfig(dataDir, root, useNamespaces);
  }

  EmbeddedPgConfig withoutNamespaces() {
    return new EmbeddedPgConfig(dataDir, binariesRoot, false);
  }
}
