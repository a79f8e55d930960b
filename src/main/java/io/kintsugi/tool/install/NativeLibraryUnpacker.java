package io.kintsugi.tool.install;

import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/// Puts the native libraries of Netty, JNA and DuckDB beside their jars. Otherwise each start would
/// extract them, and need a directory that allows both writing and execution.
public final class NativeLibraryUnpacker {
  private NativeLibraryUnpacker() {}

  /// The arguments are the `lib` directory and, optionally, the architecture `amd64` or `arm64`.
  public static void main(String[] args) throws IOException {
    var lib = Path.of(args[0]);
    switch (args.length > 1 ? args[1] : System.getProperty("os.arch")) {
      case "amd64" -> unpackAll(lib, "x86_64", "x86-64", "amd64");
      case "arm64", "aarch64" -> unpackAll(lib, "aarch_64", "aarch64", "arm64");
      default -> {}
    }
  }

  /// Each library has its own name for the architecture.
  private static void unpackAll(Path lib, String netty, String jna, String duckdb)
      throws IOException {
    var tcnative = "META-INF/native/libnetty_tcnative_linux_" + netty + ".so";
    unpack(lib, "netty-tcnative-*.jar", tcnative, /* remove= */ false);
    unpack(
        lib, "jna-*.jar", "com/sun/jna/linux-" + jna + "/libjnidispatch.so", /* remove= */ false);
    // DuckDB looks beside its jar only if the jar lacks the library.
    unpack(lib, "duckdb_jdbc-*.jar", "libduckdb_java.so_linux_" + duckdb, /* remove= */ true);
  }

  /// Replaces files instead of overwriting them, so a running node is not affected.
  private static void unpack(Path lib, String jarGlob, String entryName, boolean remove)
      throws IOException {
    var target = lib.resolve(entryName.substring(entryName.lastIndexOf('/') + 1));
    try (var jars = Files.newDirectoryStream(lib, jarGlob)) {
      for (var jar : jars) {
        try (var content = FileSystems.newFileSystem(jar)) {
          var entry = content.getPath(entryName);
          if (Files.exists(entry)) {
            Files.copy(entry, target, StandardCopyOption.REPLACE_EXISTING);
            if (remove) {
              Files.delete(entry);
            }
          }
        }
      }
    }
    if (!Files.exists(target)) {
      throw new IOException("No " + jarGlob + " in " + lib + " contains " + entryName);
    }
  }
}
