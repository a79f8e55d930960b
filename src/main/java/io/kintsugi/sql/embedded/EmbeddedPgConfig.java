package io.kintsugi.sql.embedded;

import java.nio.file.Path;

/// Where an embedded server keeps its things.
///
/// @param dataDir the node's data directory
/// @param binariesRoot where the programs are unpacked, by version
/// @param namespaces whether root may use a user namespace, if the machine offers one
public record EmbeddedPgConfig(Path dataDir, Path binariesRoot, boolean namespaces) {
  public static EmbeddedPgConfig of(Path dataDir) {
    return new EmbeddedPgConfig(dataDir, dataDir.resolve("postgres"), true);
  }

  public EmbeddedPgConfig withBinaries(Path root) {
    return new EmbeddedPgConfig(dataDir, root, namespaces);
  }

  EmbeddedPgConfig withoutNamespaces() {
    return new EmbeddedPgConfig(dataDir, binariesRoot, false);
  }
}
