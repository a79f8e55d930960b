package io.kintsugi.bench;

import static io.kintsugi.bench.MinioBenchmark.print;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// Compares Kintsugi with MinIO or another build on emulated hard disks. The sides run one after
/// the other, because the disks are kept in memory.
@Command(
    name = "bin/bench hdd",
    mixinStandardHelpOptions = true,
    description =
        "A cell is named OPERATION-SIZE-STREAMS, or OPERATION-SIZE-CLIENTS for background work:"
            + " load is 5 GETs and 2 PUTs of 1 MiB per second, and polled is 30 GETs per second of"
            + " one cached object. Ratios of the sides above 1 favor Kintsugi.")
public final class HddBenchmark implements Callable<Integer> {
  private enum Selection {
    KINTSUGI,
    PEER,
    MINIO
  }

  @Parameters(
      paramLabel = "CELL",
      description =
          "Names or glob patterns, such as 'get-64m-*'. Default: all but idle-1m-idle and those of storage classes.")
  private List<String> patterns = new ArrayList<>();

  @Option(names = "--only", description = "Run one side: kintsugi, or peer (also called minio).")
  private @Nullable Selection only;

  @Option(names = "--kintsugi", description = "The bin/kintsugi to measure. Default: this build.")
  private String launcher = "bin/kintsugi";

  @Option(names = "--peer", description = "Instead of MinIO: the bin/kintsugi of another build.")
  private @Nullable String peerLauncher;

  @Option(names = "--runs", description = "Runs per cell and side, each on new disks, default 1.")
  private int runs = 1;

  @Mixin private HddOptions options = new HddOptions();

  private HddBenchmark() {}

  public static void main(String[] arguments) {
    var command =
        new CommandLine(new HddBenchmark())
            .setCaseInsensitiveEnumValuesAllowed(true)
            .setOverwrittenOptionsAllowed(true);
    command.getCommandSpec().usageMessage().footer("%nCells, by shared set-up: " + HddCell.GROUPS);
    // A signal makes the main thread unwind, so that no clean-up races with a set-up.
    var main = Thread.currentThread();
    var finished = new CompletableFuture<Void>();
    Runnable abort =
        () -> {
          main.interrupt();
          finished.join();
        };
    Runtime.getRuntime().addShutdownHook(new Thread(abort));
    int status;
    try {
      status = command.execute(arguments);
    } finally {
      finished.complete(null);
    }
    System.exit(status);
  }

  @Override
  public Integer call() throws Exception {
    var sides = selectSides();
    var groups =
        HddCell.GROUPS.stream()
            .map(group -> group.stream().filter(this::isSelected).toList())
            .filter(group -> !group.isEmpty())
            .toList();
    var cells = groups.stream().flatMap(List::stream).toList();
    var problems = findProblems(sides, cells);
    if (!problems.isEmpty()) {
      problems.forEach(problem -> System.err.println("bench: " + problem));
      return 2;
    }
    print("%s, %d processors", HostCpu.describe(), Runtime.getRuntime().availableProcessors());
    print(
        "%d disks, %s, read-ahead %d KiB, %s directories; runs: %d",
        options.disks,
        options.fileSystem,
        options.readAheadKib,
        options.fullDirectories ? "full partition" : "new",
        runs);
    var report = new HddReport(cells, sides.stream().map(HddRig.Side::name).toList());
    try (var cleanup = new CleanupStack()) {
      var directory = Files.createTempDirectory("kintsugi-hdd");
      cleanup.push(() -> BenchNode.remove(directory));
      // Under root, PostgreSQL runs as another user.
      Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
      var model = directory.resolve("hdd");
      EmulatedDisk.compileModel(model);
      for (int run = 0; run < runs; run++) {
        for (var group : groups) {
          for (var side : sides) {
            measure(group, side, model, report);
          }
        }
      }
    }
    report.printMedians();
    return 0;
  }

  private void measure(List<HddCell> group, HddRig.Side side, Path model, HddReport report)
      throws Exception {
    try (var cleanup = new CleanupStack()) {
      var workloads =
          new HddWorkloads(
              new HddRig(side, model, options, group.getFirst().isAllFast(), cleanup), options);
      for (var cell : group) {
        report.add(cell, side.name(), workloads.measure(cell));
      }
    }
  }

  private boolean isSelected(HddCell cell) {
    return patterns.isEmpty()
        ? cell.operation() != HddCell.Operation.IDLE && !cell.usesFastDisks()
        : patterns.stream().anyMatch(cell::matches);
  }

  private List<HddRig.Side> selectSides() {
    var subject = new HddRig.Side("kintsugi", launcher, true);
    var peer =
        peerLauncher == null
            ? new HddRig.Side("minio", System.getenv().getOrDefault("MINIO", "minio"), false)
            : new HddRig.Side("peer", peerLauncher, true);
    return switch (only) {
      case null -> List.of(subject, peer);
      case KINTSUGI -> List.of(subject);
      case PEER, MINIO -> List.of(peer);
    };
  }

  private List<String> findProblems(List<HddRig.Side> sides, List<HddCell> cells) throws Exception {
    var problems = new ArrayList<>(EmulatedDisk.findMissingRequirements(options.fileSystem));
    for (var side : sides) {
      if (!BenchCommands.succeeds("/bin/sh", "-c", "command -v \"$0\"", side.program())) {
        problems.add(side.isKintsugi() ? "Cannot find " + side.program() : MinioStore.MISSING);
      }
    }
    if (cells.stream().anyMatch(HddCell::usesFastDisks)
        && !sides.stream().allMatch(HddRig.Side::isKintsugi)) {
      problems.add("MinIO has no storage classes; add --only kintsugi.");
    }
    for (var pattern : patterns) {
      if (cells.stream().noneMatch(cell -> cell.matches(pattern))) {
        problems.add("No cell matches " + pattern + "; --help lists them.");
      }
    }
    if (!Set.of(4, 5, 6, 8).contains(options.disks)) {
      problems.add("--disks must be 4, 5, 6 or 8, which give both servers the same layout.");
    }
    return problems;
  }
}
