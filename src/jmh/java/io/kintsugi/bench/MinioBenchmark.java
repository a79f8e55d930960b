package io.kintsugi.bench;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// Compares Kintsugi with MinIO, SeaweedFS or another build of Kintsugi. Both run at the same time
/// and take turns, so that changes in the machine's speed affect both. Reports the median turn.
@Command(name = "bin/bench minio", mixinStandardHelpOptions = true)
public final class MinioBenchmark implements Callable<Integer> {
  private static final String MEMORY_ROW = "memory";
  private static final String SPACE_ROW = "space";
  private static final int SPACE_OBJECTS = 67_000;
  private static final String SEAWEEDFS = "seaweedfs";
  private static final int SETTLE_SECONDS = 5;
  private static final int IDLE_MINUTES = 3;

  private enum Side {
    KINTSUGI,
    PEER
  }

  /// One turn. CPU times are per operation.
  ///
  /// @param busiestLoopMillis the CPU time of Kintsugi's busiest event loop
  private record Measurement(
      double perSecond,
      double p99Millis,
      double serverMillis,
      double databaseMillis,
      double clientMillis,
      double busiestLoopMillis) {
    double cpuMillis() {
      return serverMillis + databaseMillis;
    }
  }

  @Parameters(
      paramLabel = "ROW",
      description =
          "Names or glob patterns, such as get-4k, 'put-*' or memory. Default: all but space.")
  private List<String> patterns = new ArrayList<>();

  @Option(names = "--seconds", description = "Length of a turn, default 3.")
  private double seconds = 3;

  @Option(names = "--rounds", description = "Measured turns per side, default 3.")
  private int rounds = 3;

  @Option(names = "--warm-up", description = "Unmeasured turns, default 8 (MinIO: 1).")
  private @Nullable Integer warmUpTurns;

  @Option(names = "--only", description = "Run one side: kintsugi or peer.")
  private @Nullable Side only;

  @Option(
      names = "--peer",
      description = "Instead of MinIO: seaweedfs, or the bin/kintsugi of another build.")
  private @Nullable String peerLauncher;

  @Option(names = "--soft-delete", description = "Turn soft delete on, but not for the peer.")
  private boolean softDelete;

  /// Set by `bin/bench regress`.
  @Option(names = "--regress", hidden = true)
  private boolean regress;

  @Option(names = "--dir", description = "Parent of the data directories; needs up to 70 GB.")
  private Path parent = Path.of(System.getProperty("java.io.tmpdir"));

  private final List<ComparedStore> stores = new ArrayList<>();
  private final Map<String, Measurement> kintsugiResults = new HashMap<>();
  private @Nullable Path root;

  private MinioBenchmark() {}

  public static void main(String[] arguments) {
    var command = new CommandLine(new MinioBenchmark()).setCaseInsensitiveEnumValuesAllowed(true);
    System.exit(command.execute(arguments));
  }

  @Override
  public Integer call() throws Exception {
    var selected =
        Workload.ALL.stream().filter(row -> isSelected(row.name()) && appliesToPeer(row)).toList();
    if (!regress
        && selected.isEmpty()
        && !isSelected(MEMORY_ROW)
        && !patterns.contains(SPACE_ROW)) {
      var names = Workload.ALL.stream().map(Workload::name).toList();
      System.err.println(
          "No such row. Choose from " + MEMORY_ROW + ", " + SPACE_ROW + " and " + names);
      return 2;
    }
    if (only != Side.KINTSUGI && peerLauncher == null && System.getenv("MINIO") == null) {
      System.err.println(MinioStore.MISSING);
      return 1;
    }
    print("%s", HostCpu.describe());
    print(
        "java %s, %d processors, %s; median of %s of %.1f s",
        Runtime.version(),
        Runtime.getRuntime().availableProcessors(),
        Files.getFileStore(parent).type(),
        regress ? "paired turns" : rounds + " turns",
        seconds);
    Runtime.getRuntime().addShutdownHook(new Thread(this::stopStores));
    if (regress) {
      startStores(1);
      return new RegressionCheck(
              stores.get(0),
              stores.get(1),
              turnDuration(),
              (row, store, turns) -> measure(row, store, turns).perSecond(),
              Objects.requireNonNull(root))
          .run(this::isSelected);
    }
    if (patterns.contains(SPACE_ROW)) {
      startStores(1);
      for (var store : stores) {
        printSpace(store);
      }
      stopStores();
    }
    for (int nodes : new int[] {1, 3}) {
      var rows = selected.stream().filter(row -> row.nodes() == nodes).toList();
      if (!rows.isEmpty() || (nodes == 1 && isSelected(MEMORY_ROW))) {
        startStores(nodes);
        printMemory("after start");
        print(
            "%n%-16s %-9s %13s %9s %10s %10s %7s %13s",
            "row",
            "side",
            "throughput",
            "p99 ms",
            "CPU ms/op",
            "PostgreSQL",
            "client",
            "busiest loop");
        for (var row : rows) {
          if (isReachable(row)) {
            run(row);
          }
        }
        printMemory("after the last row");
        if (!rows.isEmpty() && isSelected(MEMORY_ROW)) {
          TimeUnit.MINUTES.sleep(IDLE_MINUTES);
          printMemory("after " + IDLE_MINUTES + " idle minutes");
        }
        stopStores();
      }
    }
    return 0;
  }

  private boolean appliesToPeer(Workload row) {
    return !SEAWEEDFS.equals(peerLauncher)
        || (row.nodes() == 1 && row.kind() != Workload.Kind.HEAL);
  }

  /// Says why if a row needs the delayed link and it cannot be created.
  private static boolean isReachable(Workload row) {
    try {
      if (row.isDistant()) {
        DelayedLink.address();
      }
      return true;
    } catch (Exception e) {
      print(
          "%-16s SKIPPED: the delay needs root, /dev/net/tun and iproute2 (%s)",
          row.name(), e.getMessage());
      return false;
    }
  }

  private Duration turnDuration() {
    return Duration.ofMillis((long) (seconds * 1000));
  }

  private boolean isSelected(String name) {
    return patterns.isEmpty()
        || patterns.stream().anyMatch(pattern -> name.matches(pattern.replace("*", ".*")));
  }

  private void startStores(int nodes) throws Exception {
    var directory = Files.createTempDirectory(parent.toAbsolutePath(), "kintsugi-bench");
    root = directory;
    // Under root, PostgreSQL runs as another user.
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx--x--x"));
    if (only != Side.PEER) {
      stores.add(
          new KintsugiStore("kintsugi", "bin/kintsugi", directory.resolve("ours"), nodes)
              .withSoftDelete(softDelete));
    }
    if (only != Side.KINTSUGI) {
      var data = directory.resolve("peer");
      stores.add(
          switch (peerLauncher) {
            case null -> new MinioStore(System.getenv("MINIO"), data, nodes);
            case SEAWEEDFS -> new SeaweedStore(System.getenv().getOrDefault("WEED", "weed"), data);
            default -> new KintsugiStore("peer", peerLauncher, data, nodes);
          });
    }
    print("%nnodes: %d, disks per node: %d", nodes, ComparedStore.disksPerNode(nodes));
    for (var store : stores) {
      print("%s: %s", store.name(), store.describe());
    }
    // The nodes of a cluster also need this time to learn about each other's disks.
    TimeUnit.SECONDS.sleep(SETTLE_SECONDS);
  }

  private synchronized void stopStores() {
    try {
      while (!stores.isEmpty()) {
        stores.removeLast().close();
      }
      if (root != null) {
        BenchNode.remove(root);
        root = null;
      }
    } catch (Exception e) {
      throw new IllegalStateException("Cannot stop the servers and remove " + root, e);
    }
  }

  private void printMemory(String when) {
    for (var store : stores) {
      long databaseBytes = ProcessUsage.proportionalBytes(store.database());
      print(
          "memory %s: %s %.0f MB resident%s",
          when,
          store.name(),
          ProcessUsage.residentBytes(store.servers()) / 1e6,
          databaseBytes == 0 ? "" : ", and PostgreSQL " + databaseBytes / 1_000_000 + " MB");
    }
  }

  /// Reports the disk space that objects of 1 KiB add, without the database.
  private static void printSpace(ComparedStore store) throws Exception {
    long before = allocatedBytes(store.disks());
    new Workload(Workload.Kind.PUT, "1k", 1, 1024, 32, SPACE_OBJECTS, 0).setUp(store);
    // Long enough for a snapshot of the journal, if one is due.
    TimeUnit.MINUTES.sleep(1);
    long bytes = allocatedBytes(store.disks()) - before;
    print(
        "space: %s %.0f MB, %d bytes per object; empty %.0f MB",
        store.name(), bytes / 1e6, bytes / SPACE_OBJECTS, before / 1e6);
  }

  private static long allocatedBytes(Path directory) throws Exception {
    var output = BenchCommands.run("du", "-s", "--block-size=1", directory.toString());
    return Long.parseLong(output.split("\t", 2)[0]);
  }

  private void run(Workload row) throws Exception {
    var turns = new ArrayList<Workload.Turns>();
    var measurements = new ArrayList<List<Measurement>>();
    for (var store : stores) {
      var prepared = row.setUp(store);
      for (int i = warmUpTurns == null ? store.warmUpTurns() : warmUpTurns; i > 0; i--) {
        measure(row, store, prepared);
      }
      turns.add(prepared);
      measurements.add(new ArrayList<>());
    }
    for (int round = 0; round < rounds; round++) {
      for (int side = 0; side < stores.size(); side++) {
        measurements.get(side).add(measure(row, stores.get(side), turns.get(side)));
      }
    }
    var medians = new ArrayList<Measurement>();
    for (int side = 0; side < stores.size(); side++) {
      measurements.get(side).sort(Comparator.comparingDouble(Measurement::perSecond));
      medians.add(measurements.get(side).get(rounds / 2));
      printSide(row, stores.get(side), medians.getLast());
    }
    printRatios(row, medians);
  }

  private Measurement measure(Workload row, ComparedStore store, Workload.Turns turns)
      throws Exception {
    var turn = turns.prepare(turnDuration());
    // Keeps the previous turn's dirty pages out of this one.
    BenchCommands.run("sync");
    long serverMicros = -ProcessUsage.cpuMicros(store.servers());
    long databaseMicros = -ProcessUsage.cpuMicros(store.database());
    var loopsBefore = ProcessUsage.eventLoopMicros(store.servers());
    long clientMicros = -ownCpuMicros();
    long startNanos = System.nanoTime();
    var latencies = turn.call();
    // A heal's duration excludes the check of its result.
    long nanos = row.kind() == Workload.Kind.HEAL ? latencies[0] : System.nanoTime() - startNanos;
    clientMicros += ownCpuMicros();
    serverMicros += ProcessUsage.cpuMicros(store.servers());
    databaseMicros += ProcessUsage.cpuMicros(store.database());
    long busiestLoopMicros =
        ProcessUsage.eventLoopMicros(store.servers()).entrySet().stream()
            .mapToLong(loop -> loop.getValue() - loopsBefore.getOrDefault(loop.getKey(), 0L))
            .max()
            .orElse(0);
    Arrays.sort(latencies);
    double count = latencies.length;
    return new Measurement(
        count * 1e9 / nanos,
        latencies[(int) (count * 0.99)] / 1e6,
        serverMicros / 1e3 / count,
        databaseMicros / 1e3 / count,
        clientMicros / 1e3 / count,
        busiestLoopMicros / 1e3 / count);
  }

  private static long ownCpuMicros() {
    return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos() / 1000;
  }

  /// The column `client` is the client's share of the CPU time that client and servers used.
  private static void printSide(Workload row, ComparedStore store, Measurement result) {
    boolean inBytes = row.reportedBytes() > 0;
    print(
        "%-16s %-9s %8.0f %-4s %9.1f %10.3f %10.3f %6.0f%% %13s",
        row.name(),
        store.name(),
        result.perSecond() * (inBytes ? row.reportedBytes() / 1e6 : 1),
        inBytes ? "MB/s" : "op/s",
        result.p99Millis(),
        result.cpuMillis(),
        result.databaseMillis(),
        100 * result.clientMillis() / (result.clientMillis() + result.cpuMillis()),
        result.busiestLoopMillis() == 0
            ? ""
            : String.format(Locale.ROOT, "%.3f", result.busiestLoopMillis()));
  }

  private void printRatios(Workload row, List<Measurement> medians) {
    var first = medians.getFirst();
    if (medians.size() == 2) {
      double ratio = first.perSecond() / medians.getLast().perSecond();
      print(
          "%-16s %-9s %8.2f %25.2f   %s",
          row.name(),
          "ratio",
          ratio,
          first.cpuMillis() / medians.getLast().cpuMillis(),
          peerLauncher != null ? "" : row.verdict(ratio));
    }
    if (only != Side.PEER) {
      kintsugiResults.put(row.name(), first);
      var singleNode = kintsugiResults.get(row.singleNodeName());
      if (row.nodes() > 1 && singleNode != null) {
        print(
            "%-16s kintsugi uses %.2f times the CPU of one node (target: at most 2)",
            row.name(), first.cpuMillis() / singleNode.cpuMillis());
      }
    }
  }

  @SuppressWarnings("AnnotateFormatMethod")
  static void print(String format, Object... arguments) {
    System.out.println(String.format(Locale.ROOT, format, arguments));
  }
}
