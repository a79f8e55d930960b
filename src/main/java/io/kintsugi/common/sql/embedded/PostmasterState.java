package io.kintsugi.common.sql.embedded;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// State of the server process recorded in `postmaster.pid`, as determined from `/proc`.
///
/// PostgreSQL only checks whether the pid exists. After a crash the pid may belong to a zombie or,
/// in a restarted container, to an unrelated process, and PostgreSQL would never start again.
sealed interface PostmasterState {
  /// There is no pid file: the server shut down cleanly or never ran.
  record Absent() implements PostmasterState {}

  /// The pid file does not refer to a running server of this directory.
  record Stale(String reason) implements PostmasterState {}

  /// The server is running.
  record Live(long pid, int port, Status status) implements PostmasterState {}

  /// The process could be neither identified nor ruled out.
  record Unknown(String reason) implements PostmasterState {}

  /// The status line of the pid file.
  enum Status {
    STARTING,
    READY,
    STOPPING
  }

  /// Process attributes from `/proc`; unreadable attributes are null.
  record ProcessInfo(boolean exists, char state, @Nullable String name, @Nullable Path workDir) {}

  /// Whether a process is the server of a given directory.
  enum Ownership {
    OURS,
    NOT_OURS,
    UNKNOWN
  }

  String PID_FILE = "postmaster.pid";

  /// Larger than any `pid_max`, so no process has this id.
  String UNUSED_PID = "2147483646";

  int PORT_LINE = 3;
  int STATUS_LINE = 7;

  static PostmasterState inspect(Path directory) throws IOException {
    List<String> lines;
    try {
      lines = Files.readAllLines(directory.resolve(PID_FILE), ISO_8859_1);
    } catch (NoSuchFileException _) {
      return new Absent();
    }
    var pid = lines.isEmpty() ? 0 : parseNumber(lines.getFirst());
    if (pid == 0) {
      return searchProcesses(directory);
    }
    var processInfo = readProcessInfo(pid);
    return switch (classify(processInfo, directory.toRealPath())) {
      case OURS -> new Live(pid, (int) parseNumber(line(lines, PORT_LINE)), parseStatus(lines));
      case NOT_OURS -> new Stale("pid=" + pid + " " + processInfo);
      case UNKNOWN ->
          mayBeServer(readStatus(pid), (Integer) Files.getAttribute(directory, "unix:uid"))
              ? new Unknown("pid=" + pid + " " + processInfo)
              : new Stale("pid=" + pid + " has another name or user");
    };
  }

  /// Judges a process by its `/proc/<pid>/status`, which is readable even if it is another user's.
  /// The server runs as the owner of its directory.
  static boolean mayBeServer(List<String> status, int ownerUid) {
    return status.stream()
        .map(line -> line.split("\t", -1))
        .noneMatch(fields ->
            (fields[0].equals("Name:") && !fields[1].equals("postgres"))
                || (fields[0].equals("Uid:") && !fields[1].equals(Integer.toString(ownerUid))));
  }

  /// With `hidepid`, only the owner of the process can be seen.
  private static List<String> readStatus(long pid) {
    var process = Path.of("/proc", Long.toString(pid));
    try {
      return Files.isReadable(process.resolve("status"))
          ? Files.readAllLines(process.resolve("status"), ISO_8859_1)
          : List.of("Uid:\t" + Files.getAttribute(process, "unix:uid"));
    } catch (IOException _) {
      return List.of();
    }
  }

  /// Returns NOT_OURS only on evidence: the process has exited, or has another name or working
  /// directory. Its executable says nothing, because under QEMU or Rosetta that is the emulator.
  static Ownership classify(ProcessInfo processInfo, Path directory) {
    if (!processInfo.exists() || processInfo.state() == 'Z' || processInfo.state() == 'X') {
      return Ownership.NOT_OURS;
    }
    var name = processInfo.name();
    var workDir = processInfo.workDir();
    var otherName = name != null && !name.equals("postgres");
    var otherDirectory = workDir != null && !workDir.equals(directory);
    if (otherName || otherDirectory) {
      return Ownership.NOT_OURS;
    }
    return name == null || workDir == null ? Ownership.UNKNOWN : Ownership.OURS;
  }

  /// Replaces the stale pid with an unused one. The file is kept because PostgreSQL uses line 7 to
  /// detect backends that are still attached to the old shared memory.
  static void invalidatePid(Path directory) throws IOException {
    var file = directory.resolve(PID_FILE);
    var text = Files.readString(file, ISO_8859_1);
    var end = text.indexOf('\n');
    var rest = end < 0 ? "\n" : text.substring(end);
    // A single write that never shrinks the file, so a crash leaves the old or the new content.
    try (var channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap((UNUSED_PID + rest).getBytes(ISO_8859_1)), 0);
      channel.force(true);
    }
  }

  private static ProcessInfo readProcessInfo(long pid) throws IOException {
    var process = Path.of("/proc", Long.toString(pid));
    try {
      var stat = Files.readString(process.resolve("stat"), ISO_8859_1);
      // The command name in parentheses may contain spaces and parentheses.
      var nameEnd = stat.lastIndexOf(')');
      var name = stat.substring(stat.indexOf('(') + 1, nameEnd);
      return new ProcessInfo(
          true, stat.charAt(nameEnd + 2), name, readSymlink(process.resolve("cwd")));
    } catch (IOException failure) {
      if (Files.exists(process)) {
        return new ProcessInfo(true, '?', null, null);
      }
      if (!Files.exists(Path.of("/proc/self"))) {
        throw new IOException("/proc is not mounted", failure);
      }
      return new ProcessInfo(false, 'X', null, null);
    }
  }

  /// Reads a symlink in `/proc`, without the suffix that marks a deleted target.
  private static @Nullable Path readSymlink(Path symlink) {
    try {
      var target = Files.readSymbolicLink(symlink).toString();
      var deletedSuffix = " (deleted)";
      return Path.of(
          target.endsWith(deletedSuffix)
              ? target.substring(0, target.length() - deletedSuffix.length())
              : target);
    } catch (IOException _) {
      return null;
    }
  }

  /// Checks all processes. Needed when the pid file was created but not yet written.
  private static PostmasterState searchProcesses(Path directory) throws IOException {
    var pids = findProcesses(directory);
    return pids.isEmpty()
        ? new Stale("empty pid file")
        : new Unknown("pid=" + pids.getFirst() + " has not written the pid file yet");
  }

  /// Returns the server processes of a directory, which may have been deleted.
  static List<Long> findProcesses(Path directory) throws IOException {
    var realDirectory = Files.exists(directory) ? directory.toRealPath() : directory;
    var pids = new ArrayList<Long>();
    try (var processes = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
      for (var process : processes) {
        var pid = parseNumber(process.getFileName().toString());
        if (classify(readProcessInfo(pid), realDirectory) == Ownership.OURS) {
          pids.add(pid);
        }
      }
    }
    return pids;
  }

  /// A server in single-user mode writes a negative pid.
  private static long parseNumber(String text) {
    try {
      return Math.abs(Long.parseLong(text.strip()));
    } catch (NumberFormatException _) {
      return 0;
    }
  }

  private static Status parseStatus(List<String> lines) {
    return switch (line(lines, STATUS_LINE).strip()) {
      case "ready", "standby" -> Status.READY;
      case "stopping" -> Status.STOPPING;
      default -> Status.STARTING;
    };
  }

  private static String line(List<String> lines, int index) {
    return index < lines.size() ? lines.get(index) : "";
  }
}
