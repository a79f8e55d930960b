package io.kintsugi.bench;

import static io.kintsugi.bench.MinioBenchmark.print;
import static io.kintsugi.bench.RowInputs.MIB;

import io.kintsugi.bench.EverydayRow.Goal;
import io.kintsugi.bench.EverydayRow.Task;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// Times everyday tasks with real clients against MinIO, and each feature through each interface.
///
/// Both servers run at the same time and take turns. A row first runs at a quarter of its size for
/// the JIT compiler. [EverydayRow#all] lists the tables of rows.
@NullMarked
@Command(name = "bin/bench everyday", mixinStandardHelpOptions = true)
public final class EverydayBenchmark implements Callable<Integer> {
  private static final Duration WARM_UP_LIMIT = Duration.ofMillis(1500);

  @Parameters(paramLabel = "ROW", description = "Names or patterns, such as head or 'tls-*'.")
  private List<String> patterns = new ArrayList<>();

  @Option(names = "--list", description = "List the rows with their inputs.")
  private boolean list;

  @Option(names = "--turns", description = "Measured turns per side, default 3.")
  private int turns = 3;

  @Option(names = "--seed", description = "Chooses sizes, counts and keys; default 0, the usual.")
  private long seed;

  @Option(names = "--scale", description = "Multiplies counts and large sizes, default 1.")
  private double scale = 1;

  @Option(names = "--peer", description = "Instead of MinIO: the bin/kintsugi of another build.")
  private @Nullable String peerLauncher;

  @Option(names = "--dir", description = "Parent of the data directories; needs up to 50 GB.")
  private Path parent = Path.of(System.getProperty("java.io.tmpdir"));

  private volatile @Nullable EverydayServers running;

  /// What one side does in a row, and the costs of its turns.
  private record Contender(boolean isOurs, Task task, List<TurnCost> costs) {
    EverydaySide side(EverydayServers servers) {
      return isOurs ? servers.ours() : servers.peer();
    }
  }

  private EverydayBenchmark() {}

  public static void main(String[] arguments) {
    System.exit(new CommandLine(new EverydayBenchmark()).execute(arguments));
  }

  @Override
  public Integer call() throws Exception {
    var problem = findProblem();
    if (problem.isPresent()) {
      System.err.println(problem.get());
      return 2;
    }
    var rows =
        EverydayRow.all().stream()
            .filter(row -> patterns.isEmpty() || patterns.stream().anyMatch(p -> matches(row, p)))
            .toList();
    print("%s", DataSet.smallInputs(chooser()).describe("small objects: {count} of {size}"));
    print("%s", DataSet.largeInputs(chooser()).describe("large objects: {count} of {size}"));
    print(
        "%s", ListingRows.folderInputs(chooser()).describe("folders: {count} with ten keys each"));
    if (list) {
      rows.forEach(row -> print("%-20s %s", row.name(), inputsOf(row).describe(row.text())));
      return 0;
    }
    print("%s", HostCpu.describe());
    print(
        "against %s; seed %d, scale %s; medians of %d turns",
        Objects.requireNonNullElse(peerLauncher, "MinIO"), seed, scale, turns);
    Runtime.getRuntime().addShutdownHook(new Thread(this::stopServers));
    var report = new EverydayReport(peerLauncher == null);
    rows.stream().filter(EverydayRow::usesTls).forEach(row -> run(row, report));
    runCold(rows.stream().filter(row -> row.goal() == Goal.COLD).toList(), report);
    rows.stream()
        .filter(row -> !row.usesTls() && row.goal() != Goal.COLD)
        .forEach(row -> run(row, report));
    return report.finish();
  }

  private Optional<String> findProblem() {
    if (turns < 1 || !(scale > 0 && scale <= 10)) {
      return Optional.of("--turns must be at least 1, and --scale above 0 and at most 10.");
    }
    if (!list && peerLauncher == null && System.getenv("MINIO") == null) {
      return Optional.of(MinioStore.MISSING);
    }
    return patterns.stream()
        .filter(pattern -> EverydayRow.all().stream().noneMatch(row -> matches(row, pattern)))
        .map(pattern -> "No row matches " + pattern + ". See --list.")
        .findFirst();
  }

  private static boolean matches(EverydayRow row, String pattern) {
    return row.name().matches(Pattern.quote(pattern).replace("*", "\\E.*\\Q"));
  }

  private InputChooser chooser() {
    return new InputChooser(seed, scale);
  }

  private RowInputs inputsOf(EverydayRow row) {
    return chooser().choose(row.name(), row.usual());
  }

  /// Each turn starts both servers afresh, and runs all of these rows on them.
  private void runCold(List<EverydayRow> rows, EverydayReport report) {
    var contenders = rows.stream().map(this::contendersOf).toList();
    try {
      for (int turn = 0; turn < turns && !rows.isEmpty(); turn++) {
        stopServers();
        var servers = serversFor(rows.getFirst());
        for (int i = 0; i < rows.size(); i++) {
          runTurn(rows.get(i), contenders.get(i), servers);
        }
      }
      for (int i = 0; i < rows.size(); i++) {
        addToReport(rows.get(i), contenders.get(i), report);
      }
    } catch (Exception e) {
      rows.forEach(row -> report.addFailure(row, e));
    }
  }

  private void run(EverydayRow row, EverydayReport report) {
    var contenders = contendersOf(row);
    try {
      var servers = serversFor(row);
      try {
        for (var contender : row.warmsUp() ? contenders : List.<Contender>of()) {
          BenchTasks.runWithTimeout(() -> warmUp(row, contender.task, contender.side(servers)));
        }
        for (int turn = 0; turn < turns; turn++) {
          runTurn(row, contenders, servers);
        }
        addToReport(row, contenders, report);
      } finally {
        endRow(row, servers);
      }
    } catch (Exception e) {
      report.addFailure(row, e);
    }
  }

  private static void endRow(EverydayRow row, EverydayServers servers) {
    boolean emptiesBuckets = row.usual().sizeBytes() >= MIB;
    for (var side : List.of(servers.ours(), servers.peer())) {
      try {
        if (!row.equals(TransferRows.DEGRADED)) {
          side.endRow(emptiesBuckets);
        }
      } catch (Exception e) {
        print("%-20s could not free its space: %.300s", row.name(), e);
      }
    }
  }

  private List<Contender> contendersOf(EverydayRow row) {
    var ours = new Contender(true, row.work(), new ArrayList<>());
    if (peerLauncher != null || row.goal().runsOnMinio) {
      return List.of(ours, new Contender(false, row.work(), new ArrayList<>()));
    }
    var baseline = row.baseline();
    return baseline == null
        ? List.of(ours)
        : List.of(ours, new Contender(true, baseline, new ArrayList<>()));
  }

  private void warmUp(EverydayRow row, Task task, EverydaySide side) throws Exception {
    // Rows that do not count in the means get less, which keeps the run short.
    long limitNanos = WARM_UP_LIMIT.toNanos() / (row.goal() == Goal.NONE ? 3 : 1);
    var inputs = inputsOf(row).quarter();
    var first = task.prepare(side, inputs);
    long deadlineNanos = System.nanoTime() + limitNanos;
    first.run();
    for (int i = 1; i < side.store().warmUpTurns() && System.nanoTime() < deadlineNanos; i++) {
      task.prepare(side, inputs).run();
    }
  }

  private void runTurn(EverydayRow row, List<Contender> contenders, EverydayServers servers)
      throws Exception {
    for (var contender : contenders) {
      var side = contender.side(servers);
      if (row.equals(RequestRows.START)) {
        contender.costs.add(servers.startCost(side));
        continue;
      }
      BenchTasks.runWithTimeout(() -> {
        var work = contender.task.prepare(side, inputsOf(row));
        contender.costs.add(TurnCost.measure(side.store(), work, !row.goal().runsOnMinio));
      });
    }
  }

  private void addToReport(EverydayRow row, List<Contender> contenders, EverydayReport report) {
    var other = contenders.size() == 1 ? List.<TurnCost>of() : contenders.getLast().costs;
    report.add(row, inputsOf(row), contenders.getFirst().costs, other);
  }

  /// Starts new servers if those that run do not suit the row, or if one of them has died.
  private EverydayServers serversFor(EverydayRow row) throws Exception {
    var servers = running;
    if (servers == null
        || !servers.areRunning()
        || servers.ours().s3().signer().base().getScheme().equals("https") != row.usesTls()) {
      stopServers();
      servers = new EverydayServers(parent, chooser());
      running = servers;
      servers.start(row.usesTls(), peerLauncher);
    }
    return servers;
  }

  private void stopServers() {
    var servers = running;
    if (servers != null) {
      servers.close();
    }
  }
}
