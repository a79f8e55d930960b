package io.kintsugi.bench;

import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/// The options of [HddBenchmark] that apply to both sides.
final class HddOptions {
  enum DataLocation {
    FAST,
    OWN,
    SHARED
  }

  @Option(names = "--disks", description = "4, 5, 6 (default) or 8.")
  int disks = 6;

  @Option(names = "--fs", description = "xfs (default) or ext4.")
  EmulatedDisk.FileSystem fileSystem = EmulatedDisk.FileSystem.XFS;

  @Option(names = "--mkfs", description = "More options for mkfs.")
  String mkfsOptions = "";

  @Option(names = "--read-ahead", paramLabel = "KIB", description = "Default 128.")
  int readAheadKib = 128;

  @Option(
      names = "--full-directories",
      description = "Fill Kintsugi's partition directories as on a full disk.")
  boolean fullDirectories;

  @Option(
      names = "--data",
      description =
          "The data directory is in memory (fast, the default), on a hard disk of its own (own)"
              + " or on a data disk (shared).")
  DataLocation data = DataLocation.FAST;

  @Option(
      names = "--slow",
      description =
          "Slow the disks by this factor and scale the results back, which hides a weak CPU but"
              + " distorts timers and rate limits.")
  double delayFactor = 1;

  @Option(names = "--seconds", description = "Length of a cell, default 8.")
  double seconds = 8;

  @Option(names = "--writers", description = "Streams that store objects for cells, default 4.")
  int writers = 4;

  @Option(names = "--policy", description = "Such as scan.concurrent_scanners=1.")
  Map<String, String> policies = new LinkedHashMap<>();

  @Option(names = "--idle-minutes", description = "Length of idle-1m-idle, default 30.")
  int idleMinutes = 30;

  @Option(names = "--logs", description = "A directory for the servers' logs.")
  @Nullable Path logs;

  Duration cellDuration(double multiple) {
    return Duration.ofMillis((long) (multiple * seconds * 1000));
  }
}
