package io.kintsugi.common.sql.embedded;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/// Records at a clean shutdown what PostgreSQL does not protect: the content of the transaction
/// status files, which have no checksums, and the sizes of the relation files.
///
/// The first line identifies `pg_control`, which every start changes. A seal therefore applies only
/// to the state in which it was written, and not to an older copy or a later run.
record PgShutdownSeal(PgHome home) {
  private static final String END = "end";

  void write() throws IOException {
    OwnerOnlyFiles.write(file(), String.join("\n", describeFiles()) + "\n" + END + "\n");
  }

  /// Returns which file has changed since the shutdown, or null.
  @Nullable String findDamage() throws IOException {
    if (Files.notExists(file())
        || Files.notExists(home.databaseDir().resolve("global/pg_control"))) {
      return null;
    }
    var sealed = Files.readAllLines(file(), ISO_8859_1);
    var current = describeFiles();
    if (sealed.isEmpty()
        || !sealed.getFirst().equals(current.getFirst())
        || !sealed.getLast().equals(END)) {
      return null;
    }
    var unchanged = new HashSet<>(current);
    return sealed.subList(0, sealed.size() - 1).stream()
        .filter(line -> !unchanged.contains(line))
        .map(
            line -> "file " + line.split(" ", 2)[0] + " has changed or vanished since the shutdown")
        .findFirst()
        .orElse(null);
  }

  private Path file() {
    return home.root().resolve("shutdown-seal");
  }

  private List<String> describeFiles() throws IOException {
    var lines = new ArrayList<String>();
    lines.add("global/pg_control " + checksum(home.databaseDir().resolve("global/pg_control")));
    for (var file : list("pg_xact", "pg_multixact")) {
      lines.add(home.databaseDir().relativize(file) + " " + checksum(file));
    }
    for (var file : list("base", "global")) {
      // Only the main forks: the server recreates the maps and caches.
      if (file.getFileName().toString().matches("[0-9.]+")) {
        lines.add(home.databaseDir().relativize(file) + " " + Files.size(file));
      }
    }
    return lines;
  }

  private List<Path> list(String... directories) throws IOException {
    var files = new ArrayList<Path>();
    for (var name : directories) {
      var directory = home.databaseDir().resolve(name);
      if (!Files.notExists(directory)) {
        try (var paths = Files.walk(directory.toRealPath())) {
          var real = directory.toRealPath();
          paths
              .filter(Files::isRegularFile)
              .map(path -> directory.resolve(real.relativize(path)))
              .forEach(files::add);
        }
      }
    }
    return files;
  }

  /// Not CRC-32C, which has the same value for every `pg_control`, because that file contains its
  /// own.
  private static long checksum(Path file) throws IOException {
    var crc = new CRC32();
    crc.update(Files.readAllBytes(file));
    return crc.getValue();
  }
}
