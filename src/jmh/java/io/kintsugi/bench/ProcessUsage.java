package io.kintsugi.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// Reads the CPU time and memory of processes and their descendants from `/proc`.
final class ProcessUsage {
  private static final int TICK_MICROS = 10_000;

  private ProcessUsage() {}

  /// Returns the user and system time, including that of children that have exited.
  static long cpuMicros(List<ProcessHandle> roots) {
    long ticks = 0;
    for (var process : withDescendants(roots)) {
      var stat = read(process, "stat");
      if (!stat.isEmpty()) {
        var fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        // utime, stime, cutime, cstime
        for (int field = 11; field <= 14; field++) {
          ticks += Long.parseLong(fields[field]);
        }
      }
    }
    return ticks * TICK_MICROS;
  }

  /// Returns the user and system time of the commands that this process has run to their end.
  static long commandMicros() {
    var stat = read(ProcessHandle.current(), "stat");
    var fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
    return (Long.parseLong(fields[13]) + Long.parseLong(fields[14])) * TICK_MICROS;
  }

  /// Returns the user and system time of a JVM's live JIT compiler threads.
  static long compilerMicros(ProcessHandle jvm) throws IOException {
    try (var tasks = Files.list(Path.of("/proc", Long.toString(jvm.pid()), "task"))) {
      return tasks
          .map(task -> read(jvm, "task/" + task.getFileName() + "/stat"))
          .filter(stat -> stat.contains(" CompilerThre)"))
          .map(stat -> stat.substring(stat.lastIndexOf(')') + 2).split(" "))
          .mapToLong(
              fields -> (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) * TICK_MICROS)
          .sum();
    }
  }

  /// Returns the CPU time of each event loop of these servers, by thread id.
  static Map<String, Long> eventLoopMicros(List<ProcessHandle> roots) throws IOException {
    var micros = new HashMap<String, Long>();
    for (var process : roots) {
      try (var tasks = Files.list(Path.of("/proc", Long.toString(process.pid()), "task"))) {
        for (var id : tasks.map(task -> task.getFileName().toString()).toList()) {
          if (read(process, "task/" + id + "/comm").startsWith("vert.x-eventloo")) {
            var nanos = read(process, "task/" + id + "/schedstat").split(" ", 2)[0];
            micros.put(id, Long.parseLong(nanos) / 1000);
          }
        }
      }
    }
    return micros;
  }

  static long residentBytes(List<ProcessHandle> roots) {
    return sum(roots, "Rss:");
  }

  /// Returns the proportional set size, which counts memory shared by the processes once.
  static long proportionalBytes(List<ProcessHandle> roots) {
    return sum(roots, "Pss:");
  }

  private static long sum(List<ProcessHandle> roots, String label) {
    return withDescendants(roots).stream()
        .flatMap(process -> read(process, "smaps_rollup").lines())
        .filter(line -> line.startsWith(label))
        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) * 1024)
        .sum();
  }

  private static List<ProcessHandle> withDescendants(List<ProcessHandle> roots) {
    return roots.stream()
        .flatMap(root -> Stream.concat(Stream.of(root), root.descendants()))
        .distinct()
        .toList();
  }

  /// Returns an empty string if the process has exited.
  private static String read(ProcessHandle process, String file) {
    try {
      return Files.readString(Path.of("/proc", Long.toString(process.pid()), file));
    } catch (IOException _) {
      return "";
    }
  }
}
