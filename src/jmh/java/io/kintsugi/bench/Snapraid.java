package io.kintsugi.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// Runs SnapRAID with six data and two parity disks, simulated by directories on one disk.
final class Snapraid {
  private static final int DATA_DISKS = 6;
  private static final int PARITY_DISKS = 2;

  private final Path root;
  private final Path config;

  /// @param root an empty directory
  Snapraid(Path root) throws IOException {
    this.root = root;
    var lines = new ArrayList<String>();
    for (int parity = 0; parity < PARITY_DISKS; parity++) {
      var directory = Files.createDirectories(root.resolve("parity-" + parity));
      lines.add((parity == 0 ? "parity " : "2-parity ") + directory.resolve("parity"));
    }
    lines.add("content " + root.resolve("content"));
    lines.add("content " + root.resolve("content-2"));
    for (int disk = 0; disk < DATA_DISKS; disk++) {
      lines.add("data d" + disk + " " + Files.createDirectories(disk(disk)));
    }
    config = Files.write(root.resolve("snapraid.conf"), lines);
  }

  /// Files are assigned to disks round-robin.
  int diskOf(int number) {
    return number % DATA_DISKS;
  }

  Path disk(int number) {
    return root.resolve("disk-" + number);
  }

  Path file(int number) {
    return disk(diskOf(number)).resolve("file-" + number);
  }

  /// Runs a command and returns its duration in seconds.
  double runTimed(String... arguments) throws Exception {
    var command =
        new ArrayList<>(List.of("snapraid", "--test-skip-device", "-c", config.toString()));
    command.addAll(Arrays.asList(arguments));
    return BenchCommands.runTimed(command);
  }
}
