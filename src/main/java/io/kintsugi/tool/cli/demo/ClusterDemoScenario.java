package io.kintsugi.tool.cli.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.status.DurabilityCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.CliS3Client;
import io.kintsugi.tool.cli.output.TaskPoller;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.support.CliException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

/// The steps of the cluster demo: upload a directory, kill a node, read and write without it, and
/// restart it. Throws [CliException] if any step has an unexpected result.
final class ClusterDemoScenario {

  private static final Duration TIMEOUT = Duration.ofMinutes(10);
  private static final int MAX_ERRORS_SHOWN = 5;

  /// One in this many files is stored again while the node is dead.
  private static final int OUTAGE_WRITE_STRIDE = 4;

  private final PrintStream out;
  private final DemoCluster cluster;
  private final DemoReport report = new DemoReport();
  private final Map<DemoSourceFile, String> storedSha256 = new ConcurrentHashMap<>();

  /// The clients of the running nodes, by node index.
  private final Map<Integer, NodeClients> running = new TreeMap<>();

  private record NodeClients(AdminApiClient api, CliS3Client s3) {}

  ClusterDemoScenario(PrintStream out, DemoCluster cluster) {
    this.out = out;
    this.cluster = cluster;
  }

  /// @param victim the index of the node to kill
  void run(List<DemoSourceFile> files, int victim) {
    IntStream.range(0, cluster.size()).forEach(this::connect);
    awaitOnlineDisks();

    printHeading(
        "Store %d files, %s, through all nodes"
            .formatted(files.size(), UnitFormat.bytes(totalBytes(files))));
    var s3 = clients().getFirst().s3();
    files.stream().map(DemoSourceFile::bucket).distinct().forEach(s3::createBucket);
    store("store", files);
    awaitFullRedundancy();

    var name = DemoCluster.nameOf(victim);
    printHeading("Kill " + name + " with SIGKILL");
    running.remove(victim);
    cluster.node(victim).kill();
    readBack("read right after the kill");
    awaitOnlineDisks();
    printDurability();

    printHeading("Write and read while " + name + " is dead");
    store(
        "store without " + name,
        IntStream.range(0, files.size())
            .filter(i -> i % OUTAGE_WRITE_STRIDE == 0)
            .mapToObj(files::get)
            .map(file ->
                new DemoSourceFile(
                    file.path(), file.bucket(), "during-outage/" + file.key(), file.bytes()))
            .toList());
    readBack("read without " + name);

    printHeading("Restart " + name);
    long startNanos = System.nanoTime();
    cluster.startNode(victim);
    connect(victim);
    awaitOnlineDisks();
    awaitFullRedundancy();
    report.addPhase("restart until fully redundant", 0, startNanos);
    readBack("read after the restart");

    report.addResult("objects", Integer.toString(storedSha256.size()));
    report.addResult("killed", name);
    report.print(out);
    out.printf(
        "%nEvery object was readable while %s was dead, and is fully redundant again.%n", name);
  }

  private void connect(int index) {
    var node = cluster.node(index);
    running.put(index, new NodeClients(new AdminApiClient(node.httpUrl()), node.connectS3()));
    out.printf(
        "  %s  %s  S3 %s  (process %d)%n",
        DemoCluster.nameOf(index), node.httpUrl(), node.s3(), node.pid());
  }

  private List<NodeClients> clients() {
    return List.copyOf(running.values());
  }

  /// Spreads the work over the running nodes, and records the time as a phase.
  private <T> List<T> onAllNodes(
      String phase, List<DemoSourceFile> files, BiFunction<CliS3Client, DemoSourceFile, T> work) {
    var clients = clients();
    var next = new AtomicInteger();
    long startNanos = System.nanoTime();
    var results =
        ParallelRunner.map(
            files,
            file -> work.apply(clients.get(next.getAndIncrement() % clients.size()).s3(), file));
    report.addPhase(phase, totalBytes(files), startNanos);
    return results;
  }

  private void store(String phase, List<DemoSourceFile> files) {
    onAllNodes(phase, files, this::put);
    out.printf("  stored %d objects%n", files.size());
  }

  private DemoSourceFile put(CliS3Client s3, DemoSourceFile file) {
    var sha256 = file.sha256();
    s3.put(file.bucket(), file.key(), file.path(), sha256);
    storedSha256.put(file, sha256);
    return file;
  }

  private void readBack(String phase) {
    var files = List.copyOf(storedSha256.keySet());
    var errors =
        onAllNodes(phase, files, this::compare).stream().flatMap(Optional::stream).toList();
    if (!errors.isEmpty()) {
      throw new CliException(
          "FAILED",
          "%s: %d objects failed: %s"
              .formatted(
                  phase,
                  errors.size(),
                  String.join("; ", errors.subList(0, Math.min(MAX_ERRORS_SHOWN, errors.size())))));
    }
    out.printf("  read %d objects back; their SHA-256 matches the source%n", files.size());
  }

  private Optional<String> compare(CliS3Client s3, DemoSourceFile file) {
    return switch (s3.get(file.bucket(), file.key())) {
      case CliS3Client.ReadResult.Complete(var _, var sha256) ->
          sha256.equals(storedSha256.get(file))
              ? Optional.empty()
              : Optional.of(file.name() + " differs from its source");
      case CliS3Client.ReadResult.Failed(var reason) -> Optional.of(reason);
    };
  }

  /// Waits until each running node sees exactly the disks of the running nodes as writable.
  private void awaitOnlineDisks() {
    long expected = (long) running.size() * DemoCluster.DISKS_PER_NODE;
    await(
        "the nodes to agree on " + expected + " writable disks",
        () ->
            clients().stream()
                .allMatch(client ->
                    client
                            .api()
                            .get("/api/v1/origins")
                            .path("origins")
                            .valueStream()
                            .filter(origin -> origin.path("writable").asBoolean())
                            .count()
                        == expected));
    out.printf(
        "  %d of %d disks are online%n", expected, cluster.size() * DemoCluster.DISKS_PER_NODE);
  }

  private void awaitFullRedundancy() {
    await(
        "full redundancy",
        () ->
            durability()
                .path("buckets")
                .valueStream()
                .allMatch(bucket ->
                    bucket.path("spare_shards").asInt() >= bucket.at("/layout/m").asInt()
                        && bucket.path("survives_node_losses").asInt() >= 1));
    printDurability();
  }

  private JsonNode durability() {
    return clients().getFirst().api().get("/api/v1/durability");
  }

  private void printDurability() {
    DurabilityCommand.print(out, durability(), "  ");
  }

  private void await(String description, BooleanSupplier condition) {
    long startNanos = System.nanoTime();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - startNanos > TIMEOUT.toNanos()) {
        throw new CliException("FAILED", "timed out waiting for " + description);
      }
      TaskPoller.pause();
    }
  }

  private static long totalBytes(List<DemoSourceFile> files) {
    return files.stream().mapToLong(DemoSourceFile::bytes).sum();
  }

  private void printHeading(String text) {
    out.printf("%n%s%n", text);
  }
}
