package io.kintsugi.upgrade;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.sql.CompatibilityLevel;
import io.kintsugi.core.BuildVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Compares a description of this build with the one that was recorded from the previous release. A
/// description is a file of `key = value` lines in `src/test/resources/upgrade`.
public final class PreviousRelease {
  /// Makes the tests overwrite their recordings. Only `bin/record-release` sets it.
  public static final String RECORD_PROPERTY = "kintsugi.recordRelease";

  private static final Path DIRECTORY = Path.of("src/test/resources/upgrade");
  private static final Path ACCEPTED = DIRECTORY.resolve("accepted-changes.txt");
  private static final String LEVEL = "level";

  /// A difference that may break the previous release.
  ///
  /// @param change identifies it in the file of accepted changes
  record Incompatibility(String change, String advice) {}

  private PreviousRelease() {}

  /// Finds the incompatibilities between a previous and a current description.
  interface Comparison {
    Collection<Incompatibility> compare(Map<String, String> previous, Map<String, String> current);
  }

  /// For what two releases that run side by side must agree on.
  static void assertCompatible(String name, Map<String, String> description, Comparison comparison)
      throws IOException {
    var current = new TreeMap<>(description);
    current.put(LEVEL, Integer.toString(CompatibilityLevel.CURRENT));
    assertCompatible(name, readRecording(name, current), current, read(ACCEPTED), comparison);
  }

  /// For an interface that users depend on.
  static void assertKept(String name, InterfaceDescription description) throws IOException {
    var current = description.entries();
    assertAccepted(
        "This build breaks what users of the previous release rely on, as recorded in %s (see \"Keep the interfaces\" in CONTRIBUTING.md)"
            .formatted(DIRECTORY.resolve(name)),
        InterfaceDescription.compare(readRecording(name, current), current),
        read(ACCEPTED));
  }

  private static Map<String, String> readRecording(String name, Map<String, String> current)
      throws IOException {
    var file = DIRECTORY.resolve(name);
    if (Boolean.getBoolean(RECORD_PROPERTY)) {
      Files.write(file, format(current));
    }
    return read(file);
  }

  static void assertCompatible(
      String name,
      Map<String, String> previous,
      Map<String, String> current,
      Map<String, String> accepted,
      Comparison comparison) {
    int nextLevel = Integer.parseInt(requireNonNull(previous.get(LEVEL))) + 1;
    assertThat(
            current.equals(previous)
                || Integer.parseInt(requireNonNull(current.get(LEVEL))) >= nextLevel)
        .withFailMessage(
            "This is the first change to %s since the release. Set CompatibilityLevel.CURRENT to %d,"
                + " and begin this release's migrations with 'UPDATE database_identity SET level = %d'.",
            name, nextLevel, nextLevel)
        .isTrue();

    assertAccepted(
        "The previous release could not run beside this build (see \"Keep upgrades rolling\" in CONTRIBUTING.md)",
        comparison.compare(previous, current),
        accepted);
  }

  private static void assertAccepted(
      String summary, Collection<Incompatibility> changes, Map<String, String> accepted) {
    var problems = new TreeSet<String>();
    for (var found : changes) {
      if (accepted.getOrDefault(found.change(), "").isEmpty()) {
        problems.add(found.change() + "\n    " + found.advice());
      }
    }
    assertThat(problems)
        .withFailMessage(
            """
            %s:

            %s

            If a change is safe, add its line to %s, followed by " = " and the reason.
            """,
            summary, String.join("\n", problems), ACCEPTED)
        .isEmpty();
  }

  private static List<String> format(Map<String, String> description) {
    var header =
        "# Written by bin/record-release for %s. Do not edit."
            .formatted(BuildVersion.TEXT.replace("-SNAPSHOT", ""));
    var lines =
        description.entrySet().stream().map(e -> (e.getKey() + " = " + e.getValue()).strip());
    return Stream.concat(Stream.of(header), lines).toList();
  }

  private static Map<String, String> read(Path file) throws IOException {
    return parse(Files.readAllLines(file));
  }

  static Map<String, String> parse(List<String> lines) {
    var entries = new TreeMap<String, String>();
    for (var line : lines) {
      if (!line.isBlank() && !line.startsWith("#")) {
        var parts = line.split(" =", 2);
        entries.put(parts[0].strip(), parts.length == 1 ? "" : parts[1].strip());
      }
    }
    return entries;
  }
}
