package io.kintsugi.node;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/// The files that `kintsugi server` has in addition to those of `serve`.
///
/// @param keyCopies where the node keeps copies of the cluster key, since any volume may be lost
/// @param translated the files that only the launcher reads, so that a reload cannot apply them
/// @param protectKeys puts the keys of the data directory under the present root password. It
///   blocks, and runs once the node holds that directory and has verified its key
public record ServerFiles(
    List<ClusterKeyCopy> keyCopies, List<Path> translated, Runnable protectKeys) {
  public static final ServerFiles NONE = new ServerFiles(List.of(), List.of(), () -> {});

  /// Returns those that no origin may contain. Blocks.
  List<Path> findSecrets() {
    return Stream.concat(
            keyCopies.stream().map(ClusterKeyCopy::file), translated.stream().filter(Files::exists))
        .toList();
  }
}
