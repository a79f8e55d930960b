package io.kintsugi.tool.cli.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.CommandContext;
import io.kintsugi.tool.cli.command.status.DurabilityCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.CliS3Client;
import io.kintsugi.tool.cli.output.ProgressBar;
import io.kintsugi.tool.cli.output.TaskPoller;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.support.CliException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/// The steps of the demo: upload a directory, damage shards on disk, scan, heal, scan again and
/// read everything back. Throws [CliException] if any step has an unexpected result.
final class DemoScenario {

  private static final Duration TIMEOUT = Duration.ofMinutes(15);
  private static final int MAX_NAMES_SHOWN = 20;

  private final PrintStream out;
  private final DemoNode node;
  private final AdminApiClient api;
  private final CliS3Client s3;
  private final DamageInjector injector;
  private final DemoPacer pacer;
  private final List<DemoSourceFile> files;
  private final long bytes;
  private final DemoReport report = new DemoReport();
  private final Map<String, String> sha256ByName = new HashMap<>();

  DemoScenario(
      PrintStream out, DemoNode node, Path data, List<DemoSourceFile> files, Duration pause) {
    this.out = out;
    pacer = new DemoPacer(out, pause);
    this.node = node;
    this.files = files;
    api = new AdminApiClient(node.httpUrl());
    s3 = node.connectS3();
    injector = new DamageInjector(data);
    bytes = files.stream().mapToLong(DemoSourceFile::bytes).sum();
  }

  /// Returns the process exit code.
  int run(Path sourceDirectory, long seed, int unrecoverableCount) {
    out.printf("node    %s  S3 %s  (process %d)%n", node.httpUrl(), node.s3(), node.pid());
    out.printf(
        "source  %s: %d files, %s%n", sourceDirectory, files.size(), UnitFormat.bytes(bytes));
    out.printf("seed    %d%n", seed);
    report.addResult("objects", files.size() + ", " + UnitFormat.bytes(bytes));
    pacer.throttle(api, bytes);
    pacer.watch("Open the dashboard at " + node.httpUrl(), 2);
    store();
    var stored = awaitAllShards();
    pacer.watch("Under Buckets, open an object to see its shard map", 1);
    setAutoHeal(false);
    var damage = injectDamage(stored, seed, unrecoverableCount);
    var lost = new TreeSet<>(damage.lost());
    scanAndCheckFindings(damage.damagedObjects(stored), DamagePlan.ambiguousObjects(stored), lost);
    pacer.watch("The overview shows how much redundancy is left", 1);
    heal(lost);
    pacer.watch("The overview shows the result of the heals", 1);
    verifyHealed(lost);
    readBack(lost);
    report.print(out);
    return printOutcome(lost);
  }

  private int printOutcome(SortedSet<String> lost) {
    out.println();
    if (lost.isEmpty()) {
      out.println("All objects were restored byte for byte.");
      return CommandContext.EXIT_OK;
    }
    out.printf(
        "Only the %d objects damaged beyond parity are lost; all others were restored byte for"
            + " byte:%n",
        lost.size());
    lost.forEach(name -> out.println("  " + name));
    return CommandContext.EXIT_DATA_LOSS;
  }

  private void store() {
    printHeading("Store over S3");
    s3.createBucket(DemoSourceFile.LARGE_BUCKET);
    s3.createBucket(DemoSourceFile.SMALL_BUCKET);
    var digests = ParallelRunner.map(files, DemoSourceFile::sha256);
    for (int i = 0; i < files.size(); i++) {
      sha256ByName.put(files.get(i).name(), digests.get(i));
    }
    // Upload the largest files first to avoid a long tail.
    var ordered = new ArrayList<>(files);
    ordered.sort((a, b) -> Long.compare(b.bytes(), a.bytes()));
    transfer("store over S3", "store", ordered, this::put);
    DurabilityCommand.print(out, api.get("/api/v1/durability"), "  ");
  }

  private DemoSourceFile put(DemoSourceFile file) {
    s3.put(file.bucket(), file.key(), file.path(), expectedSha256(file));
    return file;
  }

  /// Works on the files in parallel, with a progress bar, and records the time as a phase.
  private <T> List<T> transfer(
      String phase, String label, List<DemoSourceFile> ordered, Function<DemoSourceFile, T> work) {
    var bar = new ProgressBar(out, label);
    var done = new AtomicLong();
    Function<DemoSourceFile, T> step =
        file -> {
          var result = work.apply(file);
          long doneBytes = done.addAndGet(file.bytes());
          bar.show((double) doneBytes / Math.max(bytes, 1), UnitFormat.bytes(doneBytes));
          return result;
        };
    long startNanos = System.nanoTime();
    var results = ParallelRunner.map(ordered, step);
    report.addPhase(phase, bytes, startNanos);
    bar.end();
    return results;
  }

  private String expectedSha256(DemoSourceFile file) {
    var digest = sha256ByName.get(file.name());
    if (digest == null) {
      throw failure("no digest of " + file.name());
    }
    return digest;
  }

  /// Waits until all shards are on disk and the node reports full redundancy. Both are needed,
  /// because a timed-out shard may exist on disk while the node is still replacing it.
  private List<DamagePlan.ObjectShards> awaitAllShards() {
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    while (true) {
      var stored = injector.listStoredObjects();
      boolean allOnDisk =
          stored.size() >= files.size()
              && stored.stream().allMatch(DamagePlan.ObjectShards::hasAllShards);
      if (allOnDisk && isFullyRedundant()) {
        // List again to include the duplicates that heals created in the meantime.
        return injector.listStoredObjects();
      }
      if (System.nanoTime() > deadline) {
        throw failure("timed out waiting for all shards to be written");
      }
      requireNodeAlive();
      TaskPoller.pause();
    }
  }

  private boolean isFullyRedundant() {
    for (var bucket : api.get("/api/v1/durability").path("buckets")) {
      int parity = bucket.at("/layout/m").asInt();
      for (var spare : bucket.path("objects_by_spare").properties()) {
        if (Integer.parseInt(spare.getKey()) < parity) {
          return false;
        }
      }
    }
    return true;
  }

  private void setAutoHeal(boolean enabled) {
    api.put("/admin/policy/heal", AdminApiClient.object().put("auto_heal_enabled", enabled), null);
  }

  private DamagePlan injectDamage(
      List<DamagePlan.ObjectShards> stored, long seed, int unrecoverableCount) {
    printHeading("Damage the storage on disk");
    var origins = injector.originIds();
    var wipedOrigin = origins.get(new Random(seed).nextInt(origins.size()));
    var damage = DamagePlan.plan(stored, wipedOrigin, unrecoverableCount, seed);
    if (damage.lost().size() < unrecoverableCount) {
      throw failure("--beyond needs at least %d non-empty files".formatted(unrecoverableCount));
    }
    injector.inject(damage, seed);
    int files = injector.wipeOrigin(wipedOrigin);
    var table = new TextTable("DAMAGE", "COUNT");
    damage.counts().forEach((kind, count) -> table.row(kind.label, count.toString()));
    table.row(
        "files deleted from origin " + wipedOrigin + ", including its marker",
        Integer.toString(files));
    table.print(out, "  ");
    damage
        .counts()
        .forEach((kind, count) -> report.addResult("damage: " + kind.label, count.toString()));
    report.addResult("damage: origin " + wipedOrigin + " emptied", files + " files");
    replaceOrigin(wipedOrigin);
    return damage;
  }

  /// Checks that the node detects the wiped origin as blank, then reinitializes it.
  private void replaceOrigin(String origin) {
    var path = "/api/v1/origins/" + AdminApiClient.escape(origin);
    var blank = api.post(path + "/check", null);
    printOrigin(blank);
    if (!blank.path("marker").asText().equals("blank") || blank.path("writable").asBoolean()) {
      throw failure("the wiped origin " + origin + " was not detected as blank");
    }
    pacer.watch("The origin is down, and an alert will name it", DemoPacer.OUTAGE_PAUSES);
    var replaced = api.post(path + "/replace", null);
    printOrigin(replaced);
    if (!replaced.path("marker").asText().equals("ours")) {
      throw failure("the origin " + origin + " is not usable after replace");
    }
  }

  private void printOrigin(JsonNode origin) {
    out.printf(
        "  origin %s: marker %s, %s, %s%n",
        origin.path("id").asText(),
        origin.path("marker").asText(),
        origin.path("health").asText(),
        origin.path("writable").asBoolean() ? "writable" : "not writable");
  }

  private void scanAndCheckFindings(
      List<String> damaged, Set<String> ambiguous, SortedSet<String> lost) {
    printHeading("Deep scan");
    var found = deepScan("scan", "deep scan");
    var table = new TextTable("FOUND", "COUNT");
    found.counts().forEach((issueType, count) -> table.row(issueType, count.toString()));
    table.print(out, "  ");
    found
        .counts()
        .forEach((issueType, count) -> report.addResult("found: " + issueType, count.toString()));
    var missed = new TreeSet<>(damaged);
    missed.removeAll(found.objects());
    if (!missed.isEmpty()) {
      throw failure("the scan missed damage in " + abbreviate(missed));
    }
    var falsePositives = new TreeSet<>(found.objects());
    damaged.forEach(falsePositives::remove);
    falsePositives.removeAll(ambiguous);
    if (!falsePositives.isEmpty()) {
      throw failure("the scan reported intact objects as damaged: " + abbreviate(falsePositives));
    }
    requireLost(found, lost);
  }

  private static void requireLost(DemoScanResult found, SortedSet<String> lost) {
    if (!found.unrecoverable().equals(lost)) {
      throw failure(
          "expected lost objects [%s], but the scan reported [%s]"
              .formatted(abbreviate(lost), abbreviate(found.unrecoverable())));
    }
  }

  private DemoScanResult deepScan(String label, String phase) {
    var body = AdminApiClient.object();
    body.putObject("strategy").put("type", "Full").put("mode", "Deep");
    long startNanos = System.nanoTime();
    var id = api.post("/admin/scan/start", body).path("scan_id").asText();
    var end = TaskPoller.await(api, out, "scan", id, label);
    if (!end.path("status").asText().equals("Completed")) {
      throw failure(id + " ended as " + end.path("status").asText());
    }
    if (!end.path("complete").asBoolean()) {
      throw failure(id + " is incomplete: " + end.path("warning").asText());
    }
    report.addPhase(phase, bytes, startNanos);
    return DemoScanResult.fetch(api, id);
  }

  private void heal(SortedSet<String> lost) {
    printHeading("Heal");
    long storedBytes = injector.storedBytes();
    long startNanos = System.nanoTime();
    setAutoHeal(true);
    var progress = new HealProgressPoller(api, lost.size());
    var bar = new ProgressBar(out, "heal");
    while (!progress.poll()) {
      bar.show(progress.fraction(), progress.detail());
      requireNodeAlive();
      if (System.nanoTime() - startNanos > TIMEOUT.toNanos()) {
        throw failure("healing timed out: " + progress.detail());
      }
      TaskPoller.pause();
    }
    bar.show(1, progress.detail());
    bar.end();
    report.addResult("healed", progress.detail());
    report.addPhase("heal (bytes rebuilt)", injector.storedBytes() - storedBytes, startNanos);
    var durability = api.get("/api/v1/durability");
    DurabilityCommand.print(out, durability, "  ");
  }

  private void verifyHealed(SortedSet<String> lost) {
    printHeading("Deep scan after healing");
    var found = deepScan("scan", "second deep scan");
    var stillDamaged = new TreeSet<>(found.objects());
    stillDamaged.removeAll(lost);
    if (!stillDamaged.isEmpty()) {
      found.issues().stream()
          .filter(issue -> stillDamaged.contains(issue.object()))
          .limit(MAX_NAMES_SHOWN)
          .forEach(issue -> out.printf("  %s %s%n", issue.object(), issue.description()));
      throw failure("after the heals there is still damage in " + abbreviate(stillDamaged));
    }
    requireLost(found, lost);
    out.println(
        lost.isEmpty() ? "  no issues" : "  no issues except the " + lost.size() + " lost objects");
  }

  private void readBack(SortedSet<String> lost) {
    printHeading("Read everything back and compare SHA-256 with the source");
    var results =
        transfer(
            "read back and compare",
            "read ",
            files,
            file -> compare(file, lost.contains(file.name())));
    var errors = results.stream().filter(error -> !error.isEmpty()).toList();
    if (!errors.isEmpty()) {
      throw failure(
          errors.size()
              + " objects failed the read-back check: "
              + String.join("; ", errors.subList(0, Math.min(5, errors.size()))));
    }
    report.addResult("read back, byte for byte", Integer.toString(files.size() - lost.size()));
    if (!lost.isEmpty()) {
      report.addResult("reported as lost", Integer.toString(lost.size()));
    }
  }

  /// Returns an error message, or an empty string if the result is as expected.
  private String compare(DemoSourceFile file, boolean lost) {
    return switch (s3.get(file.bucket(), file.key())) {
      case CliS3Client.ReadResult.Complete _ when lost ->
          file.name() + " should be lost but was readable";
      case CliS3Client.ReadResult.Complete(var _, var sha256)
          when sha256.equals(expectedSha256(file)) ->
          "";
      case CliS3Client.ReadResult.Complete _ -> file.name() + " differs from its source";
      case CliS3Client.ReadResult.Failed _ when lost -> "";
      case CliS3Client.ReadResult.Failed(var reason) -> reason;
    };
  }

  private void printHeading(String text) {
    out.println();
    out.println(text);
  }

  private void requireNodeAlive() {
    if (!node.isAlive()) {
      throw failure("the node exited:" + node.logTail());
    }
  }

  private static String abbreviate(SortedSet<String> names) {
    var shown = names.stream().limit(MAX_NAMES_SHOWN).toList();
    return String.join(", ", shown)
        + (names.size() > MAX_NAMES_SHOWN
            ? " and " + (names.size() - MAX_NAMES_SHOWN) + " more"
            : "");
  }

  private static CliException failure(String message) {
    return new CliException("FAILED", message);
  }
}
