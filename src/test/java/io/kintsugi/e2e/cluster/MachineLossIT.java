package io.kintsugi.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.testing.UnexpectedErrorCheck;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Installs three machines from the files of `kintsugi cluster init`, with real systemd, etcd,
/// Patroni and HAProxy, and switches off that of the database's primary (F3).
///
/// `-Dkintsugi.machines` selects other [MachineScenarios], separated by commas, or `all`. A number
/// is the seed of two overlapping faults.
@Tag("long")
class MachineLossIT {
  private static final Path LOGS = Path.of("target/test-reports/machines").toAbsolutePath();

  /// `RETIRE_MACHINE` restarts a node seven times, with four machines on the host's cores.
  private static final long MINUTES_PER_SCENARIO = 30;

  @Test
  void clusterServesAndLosesNothing(@TempDir Path directory) throws Exception {
    new CommandRunner(directory).runChecked("rm", "-rf", LOGS.toString());
    Files.createDirectories(LOGS);
    var scenarios = selectedScenarios();
    var command =
        new ArrayList<>(
            List.of(
                TestMachine.SCRIPTS.resolve("isolate").toString(),
                directory.toString(),
                Path.of(System.getProperty("java.home"), "bin/java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-XX:-UsePerfData",
                "-Xmx1g",
                "-Dkintsugi.node=" + System.getProperty("kintsugi.node"),
                "-Dkintsugi.machines.disks="
                    + scenarios.stream()
                        .anyMatch(name -> name.startsWith("FILL") || name.matches("[0-9]+")),
                "-cp",
                System.getProperty("java.class.path"),
                MachineScenarios.class.getName(),
                directory.toString(),
                LOGS.toString()));
    command.addAll(scenarios);
    var process = new ProcessBuilder(command).redirectErrorStream(true).start();
    var printer =
        Thread.ofPlatform().start(() -> process.inputReader().lines().forEach(System.out::println));
    boolean ended;
    try {
      ended = process.waitFor(MINUTES_PER_SCENARIO * scenarios.size(), TimeUnit.MINUTES);
    } finally {
      // The process exits at the end of its input, which it also reaches if this one is killed.
      process.getOutputStream().close();
      process.waitFor();
      printer.join();
    }
    assertThat(ended).as("ended in time").isTrue();
    assertThat(process.exitValue())
        .as("exit code; see this test's output and the machines' logs in %s", LOGS)
        .isZero();
    try (var logs = Files.newDirectoryStream(LOGS)) {
      for (var log : logs) {
        // Without the journal's prefix, stack traces are indented as in any other log.
        Files.readAllLines(log, StandardCharsets.ISO_8859_1).stream()
            .filter(line -> line.contains(" kintsugi["))
            .map(line -> line.replaceFirst(".*?]: ", ""))
            .forEach(new UnexpectedErrorCheck.LineScanner());
      }
    }
  }

  private static List<String> selectedScenarios() {
    var selection = System.getProperty("kintsugi.machines", "KILL_PRIMARY");
    return selection.equals("all")
        ? Arrays.stream(MachineScenarios.Scenario.values()).map(Enum::name).toList()
        : List.of(selection.split(",", -1));
  }
}
