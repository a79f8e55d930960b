package io.kintsugi.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.testing.UnexpectedErrorCheck;
import io.kintsugi.tool.install.NativeLibraryUnpacker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/// Unpacks the release archive and runs its `bin/kintsugi` as an unprivileged user.
public final class ReleaseInstallation {
  private static final Duration TIMEOUT = Duration.ofMinutes(3);
  private static final int NOBODY = 65_534;

  /// A `kintsugi serve` process, with its standard output and its log in separate files.
  public record Server(Process process, Path outputFile, Path logFile) {
    public String output() throws IOException {
      return Files.readString(outputFile);
    }

    public String log() throws IOException {
      return Files.readString(logFile);
    }

    /// Returns the value of a `name=value` pair in the standard output.
    public String printed(String name) throws IOException {
      var pair = Pattern.compile(" " + name + "=(\\S+)").matcher(output());
      assertThat(pair.find()).as("%s in %s", name, output()).isTrue();
      return pair.group(1);
    }

    public void awaitLog(String text) {
      await().atMost(TIMEOUT).untilAsserted(() -> assertThat(log()).contains(text));
    }

    public void signal(String name) throws IOException, InterruptedException {
      new ProcessBuilder("kill", "-" + name, Long.toString(process.pid())).start().waitFor();
    }

    public void stop() throws InterruptedException {
      process.destroy();
      assertThat(process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    }
  }

  private final Path directory;
  private final Path launcher;
  private final int uid;
  private List<String> commandPrefix = List.of();

  public ReleaseInstallation(Path directory) throws Exception {
    this(directory, NOBODY);
  }

  /// The installation path contains a space, and is not writable by the user that runs the node.
  public ReleaseInstallation(Path directory, int uid) throws Exception {
    this.uid = uid;
    this.directory = directory;
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxrwxrwx"));
    var home = Files.createDirectory(directory.resolve("program files"));
    new CommandRunner(directory)
        .runChecked(
            "tar", "-xf", findArchive().toString(), "-C", home.toString(), "--strip-components=1");
    launcher = home.resolve("bin/kintsugi");
  }

  /// Does what `bin/release` does after Maven has built the archive.
  public void unpackNativeLibraries() throws IOException {
    NativeLibraryUnpacker.main(new String[] {launcher.resolveSibling("../lib").toString()});
  }

  /// Sets the arguments that precede every command, before the change of user.
  public void setCommandPrefix(List<String> prefix) {
    commandPrefix = List.copyOf(prefix);
  }

  public static Path findArchive() throws IOException {
    try (var files = Files.list(Path.of("target").toAbsolutePath())) {
      return files
          .filter(file -> file.getFileName().toString().matches("kintsugi-.*\\.tar(\\.gz)?"))
          .max(Comparator.comparingLong(file -> file.toFile().lastModified()))
          .orElseThrow(() -> new AssertionError("No release archive in target; run mvn package"));
    }
  }

  private List<String> command(String program, String... args) {
    var command = new ArrayList<>(commandPrefix);
    // A node cannot handle SIGHUP if it inherits it as ignored, as when the tests run under nohup.
    command.addAll(List.of("env", "--default-signal=HUP"));
    if ("root".equals(System.getProperty("user.name"))) {
      command.addAll(List.of("setpriv", "--reuid=" + uid, "--regid=" + uid, "--clear-groups"));
    } else if (uid != NOBODY) {
      command.addAll(List.of("unshare", "--map-user=" + uid, "--map-group=" + uid));
    }
    command.add(program);
    command.addAll(List.of(args));
    return command;
  }

  private Map<String, String> environment() {
    return Map.of(
        "JAVA_HOME",
        System.getProperty("java.home"),
        "HOME",
        directory.toString(),
        "JDK_JAVA_OPTIONS",
        RunningNode.PRODUCTION ? RunningNode.ASSERTIONS : RunningNode.FAST_LAUNCHER_OPTIONS,
        "KINTSUGI_HEAP",
        "512m",
        "KINTSUGI_NO_BUILD",
        "1",
        "KINTSUGI_PARENT",
        Long.toString(ProcessHandle.current().pid()));
  }

  public CommandRunner.Result run(Map<String, String> variables, String... args) throws Exception {
    return run(variables, command(launcher.toString(), args));
  }

  /// Runs a bash script that finds `kintsugi` on its `PATH` and stops at the first error.
  public CommandRunner.Result runScript(Map<String, String> variables, String script)
      throws Exception {
    var path = "PATH=" + launcher.getParent() + ":" + System.getenv("PATH");
    return run(variables, command("env", path, "bash", "-e", "-c", script));
  }

  private CommandRunner.Result run(Map<String, String> variables, List<String> command)
      throws Exception {
    var runner = new CommandRunner(directory);
    environment().forEach(runner::withEnv);
    variables.forEach(runner::withEnv);
    return runner.run(command.toArray(String[]::new));
  }

  /// Starts a node and waits for its `ready` line.
  public Server start(Map<String, String> variables, String... args) throws IOException {
    var output = Files.createTempFile(directory, "output", ".txt");
    var log = Files.createTempFile(directory, "log", ".txt");
    UnexpectedErrorCheck.watch(log);
    var builder =
        new ProcessBuilder(command(launcher.toString(), args))
            .directory(directory.toFile())
            .redirectOutput(output.toFile())
            .redirectError(log.toFile());
    builder.environment().keySet().removeIf(name -> name.startsWith("KINTSUGI_"));
    builder.environment().putAll(environment());
    builder.environment().putAll(variables);
    var server = new Server(builder.start(), output, log);
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(server.output().contains("ready http=") || !server.process().isAlive())
                .as(server.log())
                .isTrue());
    assertThat(server.process().isAlive()).as(server.log()).isTrue();
    return server;
  }
}
