package io.kintsugi.bench;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// Runs external commands for benchmarks and drops the page cache between rounds.
final class BenchCommands {
  private static final Path DROP_CACHES = Path.of("/proc/sys/vm/drop_caches");

  private BenchCommands() {}

  /// Runs a command and returns its output. Throws if it fails.
  static String run(List<String> command) throws Exception {
    var process = new ProcessBuilder(command).redirectErrorStream(true).start();
    var output = new String(process.getInputStream().readAllBytes());
    if (process.waitFor() != 0) {
      throw new IllegalStateException(String.join(" ", command) + ": " + output);
    }
    return output;
  }

  static String run(String... command) throws Exception {
    return run(Arrays.asList(command));
  }

  /// Runs a command and discards its output.
  static boolean succeeds(String... command) throws Exception {
    var process = new ProcessBuilder(command).redirectErrorStream(true).start();
    process.getInputStream().readAllBytes();
    return process.waitFor() == 0;
  }

  /// Runs a command and returns its duration in seconds.
  static double runTimed(List<String> command) throws Exception {
    long startNanos = System.nanoTime();
    run(command);
    return (System.nanoTime() - startNanos) / 1e9;
  }

  static List<Integer> findFreePorts(int count) throws IOException {
    var sockets = new ArrayList<ServerSocket>();
    for (int i = 0; i < count; i++) {
      sockets.add(new ServerSocket(0, 1, InetAddress.getLoopbackAddress()));
    }
    var ports = sockets.stream().map(ServerSocket::getLocalPort).toList();
    for (var socket : sockets) {
      socket.close();
    }
    return ports;
  }

  static void dropInodeCaches() throws IOException {
    Files.writeString(DROP_CACHES, "2");
  }

  /// Syncs and drops the page cache. Returns false without permission to drop it.
  static boolean dropCaches() throws Exception {
    run("sync");
    if (!Files.isWritable(DROP_CACHES)) {
      return false;
    }
    try {
      Files.writeString(DROP_CACHES, "3");
      return true;
    } catch (IOException _) {
      return false;
    }
  }

  /// Lays this build out as a release that has no class caches yet, and returns its launcher.
  static String installWithoutCaches(Path home) throws Exception {
    run("cp", "-r", "bin", "verticles.json", Files.createDirectory(home).toString());
    for (var name : List.of("kintsugi.jar", "lib")) {
      Files.createSymbolicLink(home.resolve(name), Path.of("target", name).toAbsolutePath());
    }
    return home + "/bin/kintsugi";
  }
}
