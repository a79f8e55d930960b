package io.kintsugi.common.sql.embedded;

import io.kintsugi.common.sql.DatabaseSetupException;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;

/// The programs of the embedded PostgreSQL. `bin/fetch-postgresql` puts them into `lib/postgresql`,
/// beside the node's jar, and they run from there.
///
/// @param version for example `15.20`
public record PgBinaries(Path directory, String version) {
  /// Throws [DatabaseSetupException] if this installation has no programs.
  public static PgBinaries locate() {
    var classes = PgBinaries.class.getProtectionDomain().getCodeSource().getLocation();
    return read(Path.of(URI.create(classes.toString())).resolveSibling("lib/postgresql"));
  }

  static PgBinaries read(Path directory) {
    // The path passes through a shell, in double quotes, and is part of LD_LIBRARY_PATH.
    if (directory.toString().matches("(?s).*[\"$`\\\\:;\\n\\r].*")) {
      throw new DatabaseSetupException(
          DatabaseSetupException.Code.UNSUPPORTED_PLATFORM,
          "The embedded PostgreSQL cannot run from " + directory,
          "Move Kintsugi to a path without double quotes, '$', '`', ':', ';' and backslashes.");
    }
    try {
      return new PgBinaries(directory, Files.readString(directory.resolve("VERSION")).strip());
    } catch (IOException failure) {
      throw new DatabaseSetupException(
          DatabaseSetupException.Code.UNSUPPORTED_PLATFORM,
          "Cannot find the embedded PostgreSQL in " + directory,
          "Install Kintsugi again, or set --postgres to the URI of an external server.",
          failure);
    }
  }

  String majorVersion() {
    return version.split("\\.", 2)[0];
  }

  Path program(String name) {
    return libraries().resolve("postgresql", majorVersion(), "bin", name);
  }

  /// Returns the directory of the shared libraries that the programs need.
  Path libraries() {
    return directory.resolve("lib");
  }
}
