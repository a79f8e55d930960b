package io.kintsugi.e2e.tree;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.e2e.support.RunningNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// Runs `kintsugi mount` as a child process.
///
/// The mount point is in a private temporary directory and is only accessed by other processes,
/// because a hung FUSE mount would block the test JVM forever.
final class MountedBucket implements AutoCloseable {
  private static final long TIMEOUT_SECONDS = 60;
  private static final int POLL_MILLIS = 50;

  private final Path workDir;
  private final Path directory;
  private final Process process;
  private List<ProcessHandle> children = List.of();

  private MountedBucket(RunningNode node, String bucket, String... extraArgs) throws Exception {
    workDir = Files.createTempDirectory("kintsugi-mounted");
    directory = Files.createDirectory(workDir.resolve("a bucket"));
    var args = new ArrayList<>(List.of("mount", bucket, directory.toString()));
    args.addAll(List.of("--url", node.httpUrl()));
    args.addAll(Arrays.asList(extraArgs));
    var builder = new ProcessBuilder(command(args.toArray(String[]::new)));
    // The caller's settings must not affect the command or rclone.
    builder.environment().keySet().removeIf(name -> name.startsWith("KINTSUGI_"));
    builder.environment().put("AWS_CA_BUNDLE", "/no/such/file");
    builder.environment().put("RCLONE_READ_ONLY", "no boolean");
    builder.directory(workDir.toFile());
    process = builder.redirectErrorStream(true).redirectOutput(log().toFile()).start();
    try {
      awaitMounted();
    } catch (Exception | AssertionError e) {
      close();
      throw e;
    }
  }

  static MountedBucket mount(RunningNode node, String bucket, String... extraArgs)
      throws Exception {
    return new MountedBucket(node, bucket, extraArgs);
  }

  /// Returns the command that runs the CLI in a new JVM.
  static String[] command(String... args) {
    var command = new ArrayList<String>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx128m"));
    command.addAll(List.of("-cp", System.getProperty("java.class.path")));
    command.add("io.kintsugi.tool.cli.KintsugiCli");
    command.addAll(Arrays.asList(args));
    return command.toArray(String[]::new);
  }

  private Path log() {
    return workDir.resolve("log");
  }

  String output() throws IOException {
    return Files.readString(log(), UTF_8);
  }

  Path directory() {
    return directory;
  }

  /// Reads the mount table, because accessing the mount could hang.
  boolean isMounted() throws IOException {
    var path = directory.toString().replace(" ", "\\040");
    return Files.readString(Path.of("/proc/self/mountinfo")).contains(" " + path + " ");
  }

  private void awaitMounted() throws Exception {
    long deadlineNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
    while (!output().contains("mounted ")) {
      if (process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)
          || System.nanoTime() > deadlineNanos) {
        throw new AssertionError("Mount failed: " + output());
      }
    }
    children = process.descendants().toList();
  }

  /// Returns the child processes' arguments, which any local user can read.
  String childCommandLines() throws IOException {
    var args = new StringBuilder();
    for (var child : children) {
      try {
        args.append(Files.readString(Path.of("/proc/" + child.pid() + "/cmdline")));
      } catch (NoSuchFileException e) {
        // The mount helper has already exited.
      }
    }
    return args.toString().replace('\0', ' ');
  }

  /// Sends SIGTERM.
  void terminate() {
    process.destroy();
  }

  /// Sends SIGKILL.
  void kill() {
    process.destroyForcibly();
  }

  int awaitExit(Duration timeout) throws InterruptedException {
    if (!process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
      throw new AssertionError("The mount command did not exit");
    }
    return process.exitValue();
  }

  /// A zombie counts as alive but has no command line.
  boolean childrenExited() {
    return children.stream()
        .noneMatch(child -> child.isAlive() && child.info().commandLine().isPresent());
  }

  /// Starts a process whose working directory is in the mount, which prevents a normal unmount.
  Process startBusyProcess() throws IOException {
    return new ProcessBuilder(
            "sh", "-c", "cd \"$0\" && echo in && exec sleep 600", directory.toString())
        .start();
  }

  @Override
  public void close() {
    try {
      process.destroy();
      if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        process.destroyForcibly().waitFor();
      }
      children.forEach(ProcessHandle::destroyForcibly);
      if (isMounted()) {
        new ProcessBuilder("fusermount3", "-uz", directory.toString()).start().waitFor();
      }
      Files.deleteIfExists(directory);
      Files.deleteIfExists(log());
      Files.deleteIfExists(workDir);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
