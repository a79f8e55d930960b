package io.kintsugi.cli.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.cli.AdminApiClient;
import io.kintsugi.cli.CliException;
import io.kintsugi.cli.CliS3Client;
import io.kintsugi.cli.KintsugiCli;
import io.kintsugi.cli.command.DurabilityCommand;
import io.kintsugi.cli.output.ProgressBar;
import io.kintsugi.cli.output.TaskPoller;
import io.kintsugi.cli.output.TextTable;
import io.kintsugi.cli.output.UnitFormat;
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

/// The steps of the demo: upload a directory, damage shards on disk, scan, heal, scan again and
/// read everything back. Throws [CliException] if any step has an unexpected result.
final class DemoScenario {
  private static final String ACCESS_KEY = "kintsugi";
  private static final String SECRET_KEY = "kintsugi-secret";
  private static final Duration TIMEOUT = Duration.ofMinutes(15);
  private static final int NAMES_SHOWN = 20;

  private final PrintStream out;
  private final DemoNode node;
  private final AdminApiClient api;
  private final CliS3Client s3;
  private final DamageInjector hammer;
  private final List<DemoSourceFile> files;
  private final long bytes;
  private final DemoReport report = new DemoReport();
  private final Map<String, String> sums = new HashMap<>();

  DemoScenario(PrintStream out, DemoNode node, Path data, List<DemoSourceFile> files) {
    this.out = out;
    this.node = node;
    this.files = files;
    api = new AdminApiClient(node.httpUrl());
    s3 = new CliS3Client(node.s3(), ACCESS_KEY, SECRET_KEY);
    hammer = new DamageInjector(data);
    bytes = files.stream().mapToLong(DemoSourceFile::bytes).sum();
  }

  /// Returns the process exit code.
  int run(Path tree, long seed, int beyond) {
    out.printf("node    %s  S3 %s  (process %d)%n", node.httpUrl(), node.s3(), node.pid());
    out.printf("source  %s: %d files, %s%n", tree, files.size(), UnitFormat.bytes(bytes));
    out.printf("seed    %d%n", seed);
    report.fact("objects", files.size() + ", " + UnitFormat.bytes(bytes));
    store();
    var stored = settled();
    automaticHeals(false);
    var damage = breakThings(stored, seed, beyond);
    var lost = new TreeSet<>(damage.lost());
    find(damage.hit(stored), DamagePlan.doubtful(stored), lost);
    heal(lost);
    proveClean(lost);
    readBack(lost);
    report.print(out);
    return verdict(lost);
  }

  private int verdict(SortedSet<String> lost) {
    out.println();
    if (lost.isEmpty()) {
      out.println("All objects were restored byte for byte.");
      return KintsugiCli.DONE;
    }
    out.printf(
        "Only the %d objects damaged beyond parity are lost; all others were restored byte for byte:%n",
        lost.size());
    lost.forEach(name -> out.println("  " + name));
    return KintsugiCli.LOST;
  }

  private void store() {
    title("Store over S3");
    s3.createBucket(DemoSourceFile.LARGE_BUCKET);
    s3.createBucket(DemoSourceFile.SMALL_BUCKET);
    var digests = ParallelRunner.map(files, DemoSourceFile::sha256);
    for (int i = 0; i < files.size(); i++) {
      sums.put(files.get(i).name(), digests.get(i));
    }
    var bar = new ProgressBar(out, "store");
    var done = new AtomicLong();
    // Upload the largest files first to avoid a long tail.
    var ordered = new ArrayList<>(files);
    ordered.sort((a, b) -> Long.compare(b.bytes(), a.bytes()));
    timed(
        "store over S3",
        bytes,
        () ->
            ParallelRunner.map(
                ordered,
                file -> {
                  s3.put(file.bucket(), file.key(), file.path(), sum(file));
                  long now = done.addAndGet(file.bytes());
                  bar.show((double) now / Math.max(bytes, 1), UnitFormat.bytes(now));
                  return file;
                }));
    bar.end();
    DurabilityCommand.print(out, api.get("/api/v1/standing"), "  ");
  }

  private String sum(DemoSourceFile file) {
    var sum = sums.get(file.name());
    if (sum == null) {
      throw amiss("no digest of " + file.name());
    }
    return sum;
  }

  /// Waits until all shards are on disk and the node reports full redundancy. Both are needed,
  /// because a timed-out shard may exist on disk while the node is still replacing it.
  private List<DamagePlan.Stored> settled() {
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    while (true) {
      var stored = hammer.look();
      boolean landed =
          stored.size() >= files.size() && stored.stream().allMatch(DamagePlan.Stored::isWhole);
      if (landed && countsAllWhole()) {
        // List again to include the duplicates that heals created in the meantime.
        return hammer.look();
      }
      if (System.nanoTime() > deadline) {
        throw amiss("timed out waiting for all shards to be written");
      }
      alive();
      TaskPoller.pause();
    }
  }

  private boolean countsAllWhole() {
    for (var bucket : api.get("/api/v1/standing").path("buckets")) {
      int parity = bucket.at("/layout/m").asInt();
      for (var spare : bucket.path("objects_by_spare").properties()) {
        if (Integer.parseInt(spare.getKey()) < parity) {
          return false;
        }
      }
    }
    return true;
  }

  private void automaticHeals(boolean on) {
    api.put("/admin/policy/heal", AdminApiClient.object().put("auto_heal_enabled", on), null);
  }

  private DamagePlan breakThings(List<DamagePlan.Stored> stored, long seed, int beyond) {
    title("Damage the storage on disk");
    var origins = hammer.originIds();
    var emptied = origins.get(new Random(seed).nextInt(origins.size()));
    var damage = DamagePlan.plan(stored, emptied, beyond, seed);
    if (damage.lost().size() < beyond) {
      throw amiss(
          "--beyond needs at least %d non-empty files"
              .formatted(beyond));
    }
    hammer.strike(damage, seed);
    int files = hammer.empty(emptied);
    var table = new TextTable("DAMAGE", "COUNT");
    damage.counts().forEach((kind, count) -> table.row(kind.label, count.toString()));
    table.row("files deleted from origin " + emptied + ", including its marker", Integer.toString(files));
    table.print(out, "  ");
    damage
        .counts()
        .forEach((kind, count) -> report.fact("damage: " + kind.label, count.toString()));
    report.fact("damage: origin " + emptied + " emptied", files + " files");
    replace(emptied);
    return damage;
  }

  /// Checks that the node detects the wiped origin as blank, then reinitializes it.
  private void replace(String origin) {
    var path = "/api/v1/origins/" + AdminApiClient.escape(origin);
    var blank = api.post(path + "/check", null);
    show(blank);
    if (!blank.path("marker").asText().equals("blank") || blank.path("writable").asBoolean()) {
      throw amiss("the wiped origin " + origin + " was not detected as blank");
    }
    var replaced = api.post(path + "/replace", null);
    show(replaced);
    if (!replaced.path("marker").asText().equals("ours")) {
      throw amiss("the origin " + origin + " is not usable after replace");
    }
  }

  private void show(JsonNode origin) {
    out.printf(
        "  origin %s: marker %s, %s, %s%n",
        origin.path("id").asText(),
        origin.path("marker").asText(),
        origin.path("health").asText(),
        origin.path("writable").asBoolean() ? "writable" : "not writable");
  }

  private void find(List<String> hit, Set<String> doubtful, SortedSet<String> lost) {
    title("Deep scan");
    var found = deepScan("scan", "deep scan");
    var table = new TextTable("FOUND", "COUNT");
    found.counts().forEach((what, count) -> table.row(what, count.toString()));
    table.print(out, "  ");
    found.counts().forEach((what, count) -> report.fact("found: " + what, count.toString()));
    var missed = new TreeSet<>(hit);
    missed.removeAll(found.objects());
    if (!missed.isEmpty()) {
      throw amiss("the scan missed damage in " + some(missed));
    }
    var wronged = new TreeSet<>(found.objects());
    hit.forEach(wronged::remove);
    wronged.removeAll(doubtful);
    if (!wronged.isEmpty()) {
      throw amiss("the scan reported intact objects as damaged: " + some(wronged));
    }
    requireLost(found, lost);
  }

  private static void requireLost(DemoScanResult found, SortedSet<String> lost) {
    if (!found.unrecoverable().equals(lost)) {
      throw amiss(
          "expected lost objects [%s], but the scan reported [%s]"
              .formatted(some(lost), some(found.unrecoverable())));
    }
  }

  private DemoScanResult deepScan(String label, String phase) {
    var body = AdminApiClient.object();
    body.putObject("strategy").put("type", "Full").put("mode", "Deep");
    long begin = System.nanoTime();
    var id = api.post("/admin/scan/start", body).path("scan_id").asText();
    var end = TaskPoller.task(api, out, "scan", id, label);
    if (!end.path("status").asText().equals("Completed")) {
      throw amiss(id + " ended as " + end.path("status").asText());
    }
    if (!end.path("complete").asBoolean()) {
      throw amiss(id + " is incomplete: " + end.path("warning").asText());
    }
    report.phase(phase, bytes, Duration.ofNanos(System.nanoTime() - begin));
    return DemoScanResult.of(api, id);
  }

  private void heal(SortedSet<String> lost) {
    title("Heal");
    long storedBytes = hammer.storedBytes();
    long begin = System.nanoTime();
    automaticHeals(true);
    var drain = new HealProgressPoller(api, lost.size());
    var bar = new ProgressBar(out, "heal");
    while (!drain.look()) {
      bar.show(drain.fraction(), drain.detail());
      alive();
      if (System.nanoTime() - begin > TIMEOUT.toNanos()) {
        throw amiss("healing timed out: " + drain.detail());
      }
      TaskPoller.pause();
    }
    bar.show(1, drain.detail());
    bar.end();
    report.fact("healed", drain.detail());
    var time = Duration.ofNanos(System.nanoTime() - begin);
    report.phase("heal (bytes rebuilt)", hammer.storedBytes() - storedBytes, time);
    var standing = api.get("/api/v1/standing");
    DurabilityCommand.print(out, standing, "  ");
  }

  private void proveClean(SortedSet<String> lost) {
    title("Deep scan after healing");
    var found = deepScan("scan", "second deep scan");
    var left = new TreeSet<>(found.objects());
    left.removeAll(lost);
    if (!left.isEmpty()) {
      found.issues().stream()
          .filter(issue -> left.contains(issue.object()))
          .limit(NAMES_SHOWN)
          .forEach(issue -> out.printf("  %s %s%n", issue.object(), issue.description()));
      throw amiss("after the heals there is still damage in " + some(left));
    }
    requireLost(found, lost);
    out.println(
        lost.isEmpty() ? "  no issues" : "  no issues except the " + lost.size() + " lost objects");
  }

  private void readBack(SortedSet<String> lost) {
    title("Read everything back and compare SHA-256 with the source");
    var bar = new ProgressBar(out, "read ");
    var done = new AtomicLong();
    var wrong =
        timed(
            "read back and compare",
            bytes,
            () ->
                ParallelRunner.map(
                    files,
                    file -> {
                      var verdict = compare(file, lost.contains(file.name()));
                      long now = done.addAndGet(file.bytes());
                      bar.show((double) now / Math.max(bytes, 1), UnitFormat.bytes(now));
                      return verdict;
                    }));
    bar.end();
    var complaints = wrong.stream().filter(complaint -> !complaint.isEmpty()).toList();
    if (!complaints.isEmpty()) {
      throw amiss(
          complaints.size() + " objects failed the read-back check: " + String.join("; ", complaints.subList(0, Math.min(5, complaints.size()))));
    }
    report.fact("read back, byte for byte", Integer.toString(files.size() - lost.size()));
    if (!lost.isEmpty()) {
      report.fact("reported as lost", Integer.toString(lost.size()));
    }
  }

  /// Returns an error message, or an empty string if the result is as expected.
  private String compare(DemoSourceFile file, boolean lost) {
    return switch (s3.get(file.bucket(), file.key())) {
      case CliS3Client.Read.Whole _ when lost -> file.name() + " should be lost but was readable";
      case CliS3Client.Read.Whole(var _, var sha256) when sha256.equals(sum(file)) -> "";
      case CliS3Client.Read.Whole _ -> file.name() + " differs from its source";
      case CliS3Client.Read.Refused _ when lost -> "";
      case CliS3Client.Read.Refused(var reason) -> reason;
    };
  }

  private void title(String text) {
    out.println();
    out.println(text);
  }

  private <T> T timed(String phase, long bytes, java.util.function.Supplier<T> work) {
    long begin = System.nanoTime();
    var result = work.get();
    report.phase(phase, bytes, Duration.ofNanos(System.nanoTime() - begin));
    return result;
  }

  private void alive() {
    if (!node.isAlive()) {
      throw amiss("the node exited:" + node.lastLines());
    }
  }

  private static String some(SortedSet<String> names) {
    var shown = names.stream().limit(NAMES_SHOWN).toList();
    return String.join(", ", shown)
        + (names.size() > NAMES_SHOWN ? " and " + (names.size() - NAMES_SHOWN) + " more" : "");
  }

  private static CliException amiss(String what) {
    return new CliException("AMISS", what);
  }
}
