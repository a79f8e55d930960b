package io.kintsugi.node;

import io.kintsugi.common.config.NodeConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// Notices changes to the files that only a start reads. All methods block.
public final class StartupFiles {
  private final Map<Path, String> atStart = new LinkedHashMap<>();

  /// Must be created before the node reads the files.
  ///
  /// @param translated the files that the launcher has read, or has looked for
  public StartupFiles(NodeConfig config, List<Path> translated) {
    var files = new ArrayList<>(translated);
    files.add(config.verticlesFile());
    var cluster = config.cluster();
    if (cluster != null) {
      Stream.of("ca.pem", "node.pem").map(cluster.certificatesDir()::resolve).forEach(files::add);
    }
    files.forEach(file -> atStart.put(file, readState(file)));
  }

  List<Path> findChanged() {
    return atStart.keySet().stream()
        .filter(file -> !readState(file).equals(atStart.get(file)))
        .toList();
  }

  /// A launcher that runs as root can read files of which the node sees only the attributes.
  private static String readState(Path file) {
    try {
      return Files.isRegularFile(file)
          ? Files.readString(file, StandardCharsets.ISO_8859_1)
          : "no file";
    } catch (IOException _) {
      return ConfigReloader.readVersion(file);
    }
  }
}
