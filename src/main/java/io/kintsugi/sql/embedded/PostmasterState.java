package io.kintsugi.sql.embedded;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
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
  record Stale(String why) implements PostmasterState {}

  /// The server is running.
  record Live(long pid, int port, Status status) implements PostmasterState {}

  /// The process could be neither identified nor ruled out.
  record Unknown(String why) implements PostmasterState {}

  /// The status line of the pid file.
  enum Status {
    STARTING,
    READY,
    STOPPING
  }

  /// Process attributes from `/proc`; unreadable attributes are null.
  record Facts(boolean exists, char state, @Nullable String program, @Nullable Path workDir) {}

  /// Whether a process is the server of a given directory.
  enum Verdict {
    OURS,
    NOT_OURS,
    UNKNOWN
  }

  String FILE = "postmaster.pid";

  /// Larger than any `pid_max`, so no process has this id.
  String NOBODY = "2147483646";

  int LINE_PORT = 3;
  int LINE_STATUS = 7;

  static PostmasterState observe(Path directory) throws IOException {
    List<String> lines;
    try {
      lines = Files.readAllLines(directory.resolve(FILE), UTF_8);
    } catch (NoSuchFileException _) {
      return new Absent();
    }
    var pid = lines.isEmpty() ? 0 : number(lines.getFirst());
    if (pid == 0) {
      return unnamed(directory);
    }
    var facts = facts(pid);
    return switch (judge(facts, directory.toRealPath())) {
      case OURS -> new Live(pid, (int) number(line(lines, LINE_PORT)), status(lines));
      case NOT_OURS -> new Stale("pid=" + pid + " " + facts);
      case UNKNOWN -> new Unknown("pid=" + pid + " " + facts);
    };
  }

  /// Returns NOT_OURS only on evidence: the process has exited, or has another executable or
  /// working directory.
  static Verdict judge(Facts facts, Path directory) {
    if (!facts.exists() || facts.state() == 'Z' || facts.state() == 'X') {
      return Verdict.NOT_OURS;
    }
    var program = facts.program();
    var workDir = facts.workDir();
    var otherProgram = program != null && !program.endsWith("/bin/postgres");
    var otherPlace = workDir != null && !workDir.equals(directory);
    if (otherProgram || otherPlace) {
      return Verdict.NOT_OURS;
    }
    return program == null || workDir == null ? Verdict.UNKNOWN : Verdict.OURS;
  }

  /// Replaces the stale pid with an unused one. The file is kept because PostgreSQL uses line 7 to
  /// detect backends that are still attached to the old shared memory.
  static void disown(Path directory) throws IOException {
    var file = directory.resolve(FILE);
    var text = Files.readString(file);
    var end = text.indexOf('\n');
    var rest = end < 0 ? "\n" : text.substring(end);
    // A single write that never shrinks the file, so a crash leaves the old or the new content.
    try (var channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap((NOBODY + rest).getBytes(UTF_8)), 0);
      channel.force(true);
    }
  }

  private static Facts facts(long pid) throws IOException {
    var process = Path.of("/proc", Long.toString(pid));
    char state;
    try {
      var stat = Files.readString(process.resolve("stat"));
      // The command name in parentheses may contain spaces and parentheses.
      state = stat.charAt(stat.lastIndexOf(')') + 2);
    } catch (IOException failure) {
      if (Files.exists(process)) {
        return new Facts(true, '?', null, null);
      }
      if (!Files.exists(Path.of("/proc/self"))) {
        throw new IOException("/proc is not mounted", failure);
      }
      return new Facts(false, 'X', null, null);
    }
    var program = link(process.resolve("exe"));
    return new Facts(
        true, state, program == null ? null : program.toString(), link(process.resolve("cwd")));
  }

  /// Reads a symlink in `/proc`, without the suffix that marks a deleted target.
  private static @Nullable Path link(Path link) {
    try {
      var target = Files.readSymbolicLink(link).toString();
      var mark = " (deleted)";
      return Path.of(
          target.endsWith(mark) ? target.substring(0, target.length() - mark.length()) : target);
    } catch (IOException _) {
      return null;
    }
  }

  /// Checks all processes. Needed when the pid file was created but not yet written.
  private static PostmasterState unnamed(Path directory) throws IOException {
    var real = directory.toRealPath();
    try (var processes = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
      for (var process : processes) {
        var pid = number(process.getFileName().toString());
        if (judge(facts(pid), real) == Verdict.OURS) {
          return new Unknown("pid=" + pid + " has not written the pid file yet");
        }
      }
    }
    return new Stale("empty pid file");
  }

  /// A server in single-user mode writes a negative pid.
  private static long number(String text) {
    try {
      return Math.abs(Long.parseLong(text.strip()));
    } catch (NumberFormatException _) {
      return 0;
    }
  }

  private static Status status(List<String> lines) {
    return switch (line(lines, LINE_STATUS).strip()) {
      case "ready", "standby" -> Status.READY;
      case "stopping" -> Status.STOPPING;
      default -> Status.STARTING;
    };
  }

  private static String line(List<String> lines, int index) {
    return index < lines.size() ? lines.get(index) : "";
  }
}
