package io.kintsugi.common.sql.embedded;

import java.nio.file.Path;

/// Configuration of the embedded PostgreSQL server.
///
/// @param dataDir the node's data directory
/// @param useNamespaces whether root may run the server in a user namespace, if available
public record EmbeddedPgConfig(Path dataDir, PgBinaries binaries, boolean useNamespaces) {
  public static EmbeddedPgConfig of(Path dataDir) {
    return new EmbeddedPgConfig(dataDir, PgBinaries.locate(), true);
  }
}
