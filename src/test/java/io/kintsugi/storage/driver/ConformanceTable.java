package io.kintsugi.storage.driver;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.TestWatcher;

/// Writes the conformance results to `target/conformance.md`, with a row per shared test and a
/// column per driver. Results accumulate across runs.
final class ConformanceTable implements TestWatcher, AfterAllCallback {
  private static final Path DIRECTORY = Path.of("target", "conformance");
  private static final Path TABLE = Path.of("target", "conformance.md");

  private final Map<String, String> results = new ConcurrentHashMap<>();

  private void recordResult(ExtensionContext context, String outcome) {
    var name = context.getRequiredTestMethod().getName();
    boolean shared =
        Stream.of(DriverConformance.class, ListingConformance.class)
            .flatMap(suite -> Arrays.stream(suite.getDeclaredMethods()))
            .anyMatch(method -> method.getName().equals(name));
    if (shared) {
      results.put(splitCamelCase(name), outcome);
    }
  }

  private static String splitCamelCase(String name) {
    return name.replaceAll("(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z])", " ").toLowerCase(Locale.ROOT);
  }

  @Override
  public void testSuccessful(ExtensionContext context) {
    recordResult(context, "yes");
  }

  @Override
  public void testFailed(ExtensionContext context, @Nullable Throwable cause) {
    recordResult(context, "**no**");
  }

  @Override
  public void testAborted(ExtensionContext context, @Nullable Throwable cause) {
    recordResult(context, "**no**");
  }

  @Override
  public void afterAll(ExtensionContext context) throws IOException {
    var driver = context.getRequiredTestClass().getSimpleName().replaceAll("(IT|Test)$", "");
    Files.createDirectories(DIRECTORY);
    var lines = new ArrayList<String>();
    new TreeMap<>(results).forEach((test, outcome) -> lines.add(test + "\t" + outcome));
    // Another test JVM may be writing the table concurrently.
    try (var lock = FileChannel.open(DIRECTORY.resolve("lock"), CREATE, WRITE)) {
      lock.lock();
      Files.write(DIRECTORY.resolve(driver + ".tsv"), lines);
      Files.write(TABLE, table());
    }
  }

  private static List<String> table() throws IOException {
    var drivers = new TreeMap<String, Map<String, String>>();
    try (var files = Files.newDirectoryStream(DIRECTORY, "*.tsv")) {
      for (var file : files) {
        var outcomes = new TreeMap<String, String>();
        for (var line : Files.readAllLines(file)) {
          var parts = line.split("\t", -1);
          outcomes.put(parts[0], parts[1]);
        }
        drivers.put(file.getFileName().toString().replace(".tsv", ""), outcomes);
      }
    }
    var tests = new TreeSet<String>();
    drivers.values().forEach(outcomes -> tests.addAll(outcomes.keySet()));
    var lines = new ArrayList<String>();
    lines.add(row("test", drivers.keySet()));
    lines.add("|---".repeat(drivers.size() + 1) + "|");
    for (var test : tests) {
      lines.add(
          row(
              test,
              drivers.values().stream()
                  .map(outcomes -> outcomes.getOrDefault(test, "not run"))
                  .toList()));
    }
    return lines;
  }

  private static String row(String first, Collection<String> rest) {
    return "| " + first + " | " + String.join(" | ", rest) + " |";
  }
}
