package io.kintsugi.tool.cli.support;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// Reads the files that arguments name. A file that cannot be read is a usage error.
public final class InputFiles {
  private InputFiles() {}

  public static String readText(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      throw CliException.fileError("USAGE", "read", file, e);
    }
  }

  /// Omits the line break that editors append.
  public static String readSecret(Path file) {
    return readText(file).strip();
  }

  public static byte[] readBytes(Path file, int maxBytes) {
    try (var input = Files.newInputStream(file)) {
      return input.readNBytes(maxBytes);
    } catch (IOException e) {
      throw CliException.fileError("USAGE", "read", file, e);
    }
  }
}
