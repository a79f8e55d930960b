package io.kintsugi.monitoring.metrics.collector;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;

/// Reads sysfs, procfs and configuration files. Entries may vanish at any time, so a missing file
/// is empty. Any other error is thrown, because it must not look like absent hardware.
final class HostFiles {
  private static final int MAX_FILE_BYTES = 4 << 20;

  private HostFiles() {}

  /// Returns the subdirectories, including symbolic links to directories.
  static List<Path> directories(Path directory) throws IOException {
    return entries(directory).stream().filter(Files::isDirectory).toList();
  }

  static List<Path> entries(Path directory) throws IOException {
    try (var entries = Files.list(directory)) {
      return entries.sorted().toList();
    } catch (NoSuchFileException _) {
      return List.of();
    } catch (UncheckedIOException e) {
      throw new IOException("Cannot list " + directory, e);
    }
  }

  static String read(Path file) throws IOException {
    try (var input = Files.newInputStream(file)) {
      return new String(input.readNBytes(MAX_FILE_BYTES), ISO_8859_1);
    } catch (NoSuchFileException _) {
      return "";
    }
  }

  /// Returns the first line, since SCST appends a `[key]` line to values that were changed.
  static String attribute(Path file) throws IOException {
    return read(file).lines().findFirst().orElse("").strip();
  }

  static String name(Path path) {
    return String.valueOf(path.getFileName());
  }
}
