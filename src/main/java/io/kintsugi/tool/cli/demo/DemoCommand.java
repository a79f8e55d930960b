package io.kintsugi.tool.cli.demo;

import io.kintsugi.common.sql.DatabaseSetupException;
import io.kintsugi.common.sql.FormatStamp;
import io.kintsugi.tool.cli.command.CommandContext;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi demo`: starts a temporary node, runs the [DemoScenario] and cleans up.
@Command(
    name = "demo",
    description = "Stores a directory, damages the storage and shows it healing.")
public final class DemoCommand extends Subcommand implements Callable<Integer> {
  /// Erasure coding uses 8/6 of an object's size, replication 3 times, and heals rewrite some data.
  private static final double SPACE_FACTOR = 3;

  private static final long SPACE_BYTES = 500_000_000;
  private static final int UNRECOVERABLE_OBJECTS = 10;

  private static final int MIN_NODES = 3;
  private static final int MAX_NODES = 5;

  /// Keeps a chosen seed short enough to type.
  private static final long SEED_MASK = 0xFFFF_FFFFL;

  @Parameters(
      arity = "0..1",
      paramLabel = "DIR",
      description = "Directory to store; default: the lib directory of this JDK.")
  private @Nullable Path source;

  @Option(names = "--beyond", description = "Damages ten objects beyond repair; exits with 3.")
  private boolean beyondParity;

  @Option(
      names = "--data",
      paramLabel = "DIR",
      description = "Data directory, which must be new or empty; default: a temporary one.")
  private @Nullable Path data;

  @Option(
      names = "--nodes",
      paramLabel = "N",
      description = "Runs a cluster of 3 to 5 nodes and kills one, instead of damaging disks.")
  private @Nullable Integer nodes;

  @Option(names = "--keep", description = "Keeps the data directory afterwards.")
  private boolean keep;

  @Option(names = "--seed", description = "Random seed for the damage.")
  private @Nullable Long seed;

  @Option(
      names = "--ui",
      description = "Runs slowly enough to watch in the dashboard, and keeps the node running.")
  private boolean ui;

  @Option(
      names = "--pause",
      paramLabel = "SECONDS",
      description = "With --ui, the time to look at each step; default: 12.")
  private int pauseSeconds = 12;

  /// The node's log is kept after a failure.
  private boolean failed;

  @Override
  public Integer call() {
    if (pauseSeconds < 0) {
      throw new CliException("USAGE", "--pause must not be negative");
    }
    var sourceDirectory =
        source == null ? Path.of(System.getProperty("java.home"), "lib") : source.toAbsolutePath();
    var files = DemoSourceFile.listAll(sourceDirectory);
    if (nodes != null) {
      return runCluster(nodes, files);
    }
    var directory = createDataDirectory();
    requireSpace(directory, files.stream().mapToLong(DemoSourceFile::bytes).sum());
    var log = directory.resolveSibling(directory.getFileName() + ".log");
    try (var node = DemoNode.start(directory, log, () -> cleanUp(directory, log))) {
      return run(node, directory, sourceDirectory, files);
    }
  }

  private int run(DemoNode node, Path directory, Path sourceDirectory, List<DemoSourceFile> files) {
    long effectiveSeed = seed == null ? System.nanoTime() & SEED_MASK : seed;
    try {
      int code =
          new DemoScenario(
                  progressOut(), node, directory, files, Duration.ofSeconds(ui ? pauseSeconds : 0))
              .run(sourceDirectory, effectiveSeed, beyondParity ? UNRECOVERABLE_OBJECTS : 0);
      var result = AdminApiClient.object().put("seed", effectiveSeed).put("objects", files.size());
      printResult(result.put("data_lost", code == CommandContext.EXIT_DATA_LOSS), () -> {});
      if (ui) {
        keepRunning(node);
      }
      return code;
    } catch (CliException e) {
      failed = true;
      err().println("kintsugi: " + e.getMessage());
      err().println("kintsugi: the seed was " + effectiveSeed + ", the log is " + node.log());
      return CommandContext.EXIT_FAILED;
    }
  }

  /// Returns only if the node exits. Ctrl-C stops it through a shutdown hook.
  private void keepRunning(DemoNode node) {
    progressOut()
        .printf("%nThe dashboard stays available at %s. Press Ctrl-C to stop.%n", node.httpUrl());
    node.awaitExit();
  }

  private int runCluster(int count, List<DemoSourceFile> files) {
    if (count < MIN_NODES || count > MAX_NODES || beyondParity || ui) {
      throw new CliException(
          "USAGE",
          "--nodes must be %d to %d and excludes --beyond and --ui"
              .formatted(MIN_NODES, MAX_NODES));
    }
    var directory = createDataDirectory();
    requireSpace(directory, files.stream().mapToLong(DemoSourceFile::bytes).sum());
    var progress = progressOut();
    int victim = Math.floorMod(seed == null ? System.nanoTime() : seed, count);
    // The logs are in the data directory, so all of it is kept after a failure.
    try (var cluster =
        new DemoCluster(
            directory,
            () -> {
              if (!failed) {
                cleanUp(directory, null);
              }
            })) {
      try {
        progress.printf(
            "Start PostgreSQL and %d nodes with %d disks each%n",
            count, DemoCluster.DISKS_PER_NODE);
        cluster.start(count);
        new ClusterDemoScenario(progress, cluster).run(files, victim);
      } catch (CliException e) {
        failed = true;
        err().println("kintsugi: " + e.getMessage());
        err().println("kintsugi: the logs and data are in " + directory);
        return CommandContext.EXIT_FAILED;
      }
    }
    var result = AdminApiClient.object().put("nodes", count).put("objects", files.size());
    return printResult(result.put("killed", DemoCluster.nameOf(victim)), () -> {});
  }

  private Path createDataDirectory() {
    try {
      if (data == null) {
        return Files.createTempDirectory("kintsugi-demo-");
      }
      var absolute = data.toAbsolutePath().normalize();
      FormatStamp.requireCurrent(absolute);
      Files.createDirectories(absolute);
      try (var content = Files.list(absolute)) {
        if (content.findAny().isPresent()) {
          throw new CliException(
              "USAGE",
              absolute + " is not empty; the demo damages its data directory, so choose a new one");
        }
      }
      return absolute;
    } catch (DatabaseSetupException e) {
      throw new CliException(e.code().name(), e.problem() + " " + e.hint(), e);
    } catch (IOException e) {
      throw new CliException("FAILED", "cannot create the data directory: " + e.getMessage(), e);
    }
  }

  private static void requireSpace(Path directory, long bytes) {
    long requiredBytes = (long) (bytes * SPACE_FACTOR) + SPACE_BYTES;
    long free = directory.toFile().getUsableSpace();
    if (free < requiredBytes) {
      throw new CliException(
          "FAILED",
          "%s has %s free, but the demo needs about %s; choose another directory with --data"
              .formatted(directory, UnitFormat.bytes(free), UnitFormat.bytes(requiredBytes)));
    }
  }

  private void cleanUp(Path directory, @Nullable Path log) {
    if (keep || data != null) {
      return;
    }
    try (var paths = Files.walk(directory)) {
      if (!failed && log != null) {
        Files.deleteIfExists(log);
      }
      for (var path : paths.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(path);
      }
    } catch (IOException | java.io.UncheckedIOException e) {
      err().println("kintsugi: cannot remove " + directory + ": " + e.getMessage());
    }
  }
}
