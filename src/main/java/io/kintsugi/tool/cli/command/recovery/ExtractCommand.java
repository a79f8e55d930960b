package io.kintsugi.tool.cli.command.recovery;

import io.kintsugi.common.config.RootPasswords;
import io.kintsugi.common.units.TimeFormat;
import io.kintsugi.contract.model.object.CustomerKey;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.tool.cli.command.CommandContext;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.ProgressBar;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.support.CliException;
import io.kintsugi.tool.cli.support.InputFiles;
import io.kintsugi.tool.extract.ExtractException;
import io.kintsugi.tool.extract.ExtractListener;
import io.kintsugi.tool.extract.ExtractSelection;
import io.kintsugi.tool.extract.ExtractSummary;
import io.kintsugi.tool.extract.Extractor;
import io.kintsugi.tool.extract.ManifestEntry;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi extract`: lists and copies objects directly from the disks.
@Command(
    name = "extract",
    sortOptions = false,
    description = {
      "Copies objects from the disks, without a node or a database.",
      "It only reads the disks. Run it again to resume. Without the cluster key, it skips SSE-S3 objects and cannot authenticate the others."
    })
public final class ExtractCommand extends Subcommand implements Callable<Integer> {
  /// Keeps a badly damaged disk from flooding the terminal.
  private static final int MAX_PRINTED_FINDINGS = 50;

  private static final int MAX_KEY_FILE_BYTES = 1024 * 1024;
  private static final int CUSTOMER_KEY_BYTES = 32;
  private static final long REDRAW_NANOS = 100_000_000;

  /// Includes what the output stream lets through: line breaks, tabs and direction overrides.
  private static final Pattern UNPRINTABLE = Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}]");

  @Parameters(paramLabel = "DISK", arity = "1..*", description = "The directory of a local origin.")
  private List<Path> disks = List.of();

  @Option(names = "--to", paramLabel = "DIR", description = "Copies the objects to DIR/BUCKET/KEY.")
  private @Nullable Path target;

  @Option(names = "--list", description = "Lists the objects instead of copying them.")
  private boolean list;

  @Option(names = "--bucket", paramLabel = "NAME", description = "Selects one bucket.")
  private @Nullable String bucket;

  @Option(
      names = "--prefix",
      paramLabel = "PREFIX",
      description = "Selects the keys that start with PREFIX.")
  private String prefix = "";

  @Option(
      names = "--versions",
      description = "Includes noncurrent and retained versions, and delete markers.")
  private boolean versions;

  @Option(
      names = "--at",
      paramLabel = "TIME",
      description =
          "Selects the state at a time such as 2026-03-01T09:59:00Z, even if deleted since.")
  private @Nullable String at;

  @Option(
      names = "--key-file",
      paramLabel = "FILE",
      description = "The store's cluster.key (KINTSUGI_CLUSTER_KEY_FILE, KINTSUGI_CLUSTER_KEY).")
  private @Nullable Path clusterKeyFile;

  @Option(
      names = "--customer-key-file",
      paramLabel = "FILE",
      description = "SSE-C keys to try: 32 bytes, or one key per line in Base64 or hexadecimal.")
  private List<Path> customerKeyFiles = new ArrayList<>();

  private long listed;

  @Override
  public Integer call() {
    if (list == (target != null)) {
      throw new CliException("USAGE", "specify either --to DIR or --list");
    }
    var key = readClusterKey();
    var customerKeys =
        customerKeyFiles.stream().flatMap(file -> readCustomerKeys(file).stream()).toList();
    var console = new ConsoleListener();
    ExtractSummary summary;
    try {
      summary = extract(key, customerKeys, console);
    } catch (ExtractException e) {
      throw new CliException(e.code().name(), printable(String.valueOf(e.getMessage())), e);
    } catch (OutOfMemoryError e) {
      throw new CliException("OUT_OF_MEMORY", "the heap is too small; set KINTSUGI_HEAP=256m", e);
    } finally {
      console.endProgress();
    }
    printSummary(summary, key != null);
    if (summary.dataMissing() > 0) {
      return CommandContext.EXIT_DATA_LOSS;
    }
    return exitCodeFor(summary.notRestored() == 0 && summary.journalProblems().isEmpty());
  }

  private ExtractSummary extract(
      @Nullable ClusterKey key, List<CustomerKey> customerKeys, ConsoleListener console) {
    var selection = new ExtractSelection(bucket, prefix, versions, parseTime());
    try (var extractor = new Extractor(disks, key, customerKeys, selection, scratch(), console)) {
      if (target != null) {
        return extractor.copyTo(target);
      }
      return extractor.list(entry -> {
        console.endProgress();
        printEntry(entry);
      });
    }
  }

  private @Nullable Instant parseTime() {
    if (at == null) {
      return null;
    }
    var time =
        CliException.parseOption("--at", at, text -> TimeFormat.parsePast(text, Instant.now()));
    if (time.zoneAssumed()) {
      err().println("kintsugi: " + time.describeAssumption("--at"));
    }
    return time.instant();
  }

  /// Avoids `/tmp`, which is often in memory.
  private Path scratch() {
    var chosen = root().environment().getOrDefault("TMPDIR", "");
    var fallback = Path.of(Files.isWritable(Path.of("/var/tmp")) ? "/var/tmp" : "/tmp");
    return chosen.isEmpty() ? Objects.requireNonNullElse(target, fallback) : Path.of(chosen);
  }

  /// Streams the JSON document, which can have millions of entries.
  private void printEntry(ManifestEntry entry) {
    if (root().json()) {
      out().print((listed++ == 0 ? "{\"entries\": [\n" : ",\n") + printable(entry.toJson()));
      return;
    }
    var state = entry.deleted() == null ? "  (noncurrent)" : "  (deleted " + entry.deleted() + ")";
    var notes = (entry.current() ? "" : state) + (entry.uncertain() ? "  (uncertain)" : "");
    println(
        "%s  %13s  %s%s%s"
            .formatted(
                entry.modified().truncatedTo(ChronoUnit.SECONDS),
                entry.deleteMarker() ? "delete marker" : Long.toString(entry.size()),
                versions ? "%-32s  ".formatted(entry.version()) : "",
                printable(entry.bucket() + "/" + entry.key()),
                notes));
  }

  private void printSummary(ExtractSummary summary, boolean hasKey) {
    for (var problem : summary.journalProblems()) {
      err().println("The journal is incomplete: " + printable(problem) + ".");
    }
    if (!summary.journalProblems().isEmpty()) {
      err()
          .println(
              "The result is uncertain: it may include deleted or outdated objects and unfinished uploads, and lack objects of which no shard was found. Add the missing disks if you have them; --versions includes every version that was found.");
    }
    if (summary.uncertain() > 0) {
      err()
          .println(
              "Uncertain: "
                  + UnitFormat.count(summary.uncertain(), "object")
                  + " known only from shard footers, not from the journal.");
    }
    if (!hasKey) {
      err()
          .println(
              "The objects are not authenticated: without the cluster key, only checksums are verified. Use --key-file to detect forgeries.");
    }
    var data =
        AdminApiClient.object()
            .put("objects", summary.objects())
            .put("bytes", summary.bytes())
            .put("already_present", summary.alreadyPresent())
            .put("uncertain", summary.uncertain())
            .put("authenticated", hasKey)
            .put("not_restored", summary.notRestored());
    summary.journalProblems().forEach(data.putArray("journal_problems")::add);
    var amount =
        UnitFormat.count(summary.objects(), "object")
            + " ("
            + UnitFormat.bytes(summary.bytes())
            + ")";
    var directory = target;
    if (directory == null) {
      if (root().json()) {
        println((listed == 0 ? "{\"entries\": [" : "\n") + "], " + data.toString().substring(1));
      } else {
        err().println(amount);
      }
      return;
    }
    data.put("manifest", Extractor.manifestPath(directory).toString())
        .put("report", Extractor.reportPath(directory).toString());
    printResult(
        data,
        () -> {
          println(
              "Extracted "
                  + amount
                  + " to "
                  + directory
                  + (summary.alreadyPresent() == 0
                      ? ""
                      : "; " + summary.alreadyPresent() + " already present")
                  + ".");
          println("Manifest: " + Extractor.manifestPath(directory));
          if (summary.notRestored() > 0) {
            println(
                "NOT RESTORED: "
                    + UnitFormat.count(summary.notRestored(), "object")
                    + "; see "
                    + Extractor.reportPath(directory));
          }
        });
  }

  private @Nullable ClusterKey readClusterKey() {
    var variable = root().environment().getOrDefault("KINTSUGI_CLUSTER_KEY_FILE", "");
    var file = clusterKeyFile != null || variable.isEmpty() ? clusterKeyFile : Path.of(variable);
    var hex =
        file == null
            ? root().environment().getOrDefault("KINTSUGI_CLUSTER_KEY", "")
            : InputFiles.readText(file, MAX_KEY_FILE_BYTES);
    try {
      return file == null && hex.isBlank()
          ? null
          : RootPasswords.parseKey(hex.strip(), root().environment());
    } catch (IllegalArgumentException e) {
      throw new CliException(
          "USAGE", (file == null ? "KINTSUGI_CLUSTER_KEY" : file) + " " + e.getMessage(), e);
    }
  }

  private static List<CustomerKey> readCustomerKeys(Path file) {
    var bytes = InputFiles.readBytes(file, MAX_KEY_FILE_BYTES);
    if (bytes.length == CUSTOMER_KEY_BYTES) {
      return List.of(new CustomerKey(Base64.getEncoder().encodeToString(bytes)));
    }
    return InputFiles.decode(file.toString(), bytes)
        .lines()
        .map(String::strip)
        .filter(line -> !line.isEmpty())
        .map(line -> {
          if (line.matches("\\p{XDigit}{64}")) {
            return new CustomerKey(
                Base64.getEncoder().encodeToString(HexFormat.of().parseHex(line)));
          }
          if (line.matches("[A-Za-z0-9+/]{43}=")) {
            return new CustomerKey(line);
          }
          throw new CliException(
              "USAGE",
              file + " must hold 32 bytes, or one 256-bit key per line in Base64 or hexadecimal");
        })
        .toList();
  }

  /// Uses JSON's escapes, so that it can also be applied to a line of JSON.
  private static String printable(String text) {
    return UNPRINTABLE
        .matcher(text)
        .replaceAll(found ->
            Matcher.quoteReplacement(
                found
                    .group()
                    .chars()
                    .mapToObj(c -> String.format(Locale.ROOT, "\\u%04X", c))
                    .collect(Collectors.joining())));
  }

  private final class ConsoleListener implements ExtractListener {
    private @Nullable ProgressBar bar;
    private String currentPhase = "";
    private long drawnNanos;
    private long warnings;
    private long failures;

    @Override
    public synchronized void onProgress(String phase, double fraction, String detail) {
      if (bar == null || !phase.equals(currentPhase)) {
        endProgress();
        currentPhase = phase;
        bar = new ProgressBar(err(), phase);
      } else if (fraction < 1 && System.nanoTime() - drawnNanos < REDRAW_NANOS) {
        return;
      }
      drawnNanos = System.nanoTime();
      bar.show(fraction, detail);
    }

    @Override
    public synchronized void onWarning(String message) {
      printFinding(++warnings, "Warning: " + message, "Further warnings are omitted.");
    }

    @Override
    public void onNotRestored(NotRestored object) {
      var version =
          versions && object.version() != null ? " (version " + object.version() + ")" : "";
      printFinding(
          ++failures,
          "Not restored: "
              + object.bucket()
              + "/"
              + object.key()
              + version
              + ": "
              + object.detail()
              + ".",
          "More objects are not restored; they are omitted here.");
    }

    private void printFinding(long number, String line, String omission) {
      if (number <= MAX_PRINTED_FINDINGS + 1) {
        if (bar != null) {
          bar.end();
        }
        err().println(number <= MAX_PRINTED_FINDINGS ? printable(line) : omission);
      }
    }

    void endProgress() {
      if (bar != null) {
        bar.end();
        bar = null;
      }
    }
  }
}
