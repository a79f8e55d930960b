package io.kintsugi.common.sql.embedded;

import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.embedded.PostmasterState.Ownership;
import io.kintsugi.common.sql.embedded.PostmasterState.ProcessInfo;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests identification of the process in `postmaster.pid`.
class PostmasterStateTest {
  private static final Path OWN_DIR = Path.of("/srv/postgres/data");
  private static final Path OTHER_DIR = Path.of("/srv/other/data");

  @TempDir Path directory;

  @Test
  void matchesOnlyPostgresInSameDirectory() {
    assertThat(classify('S', "postgres", OWN_DIR)).isEqualTo(Ownership.OURS);
    assertThat(classify('S', "postgres", OTHER_DIR)).isEqualTo(Ownership.NOT_OURS);
    assertThat(classify('S', "sleep", OWN_DIR)).isEqualTo(Ownership.NOT_OURS);
  }

  @Test
  void nameOrUserRulesOutAnInaccessibleProcess() {
    var uid = "Uid:\t70\t70\t70\t70";
    assertThat(PostmasterState.mayBeServer(List.of("Name:\tpostgres", uid), 70)).isTrue();
    assertThat(PostmasterState.mayBeServer(List.of("Name:\tpostgres", uid), 71)).isFalse();
    assertThat(PostmasterState.mayBeServer(List.of("Name:\tsshd", uid), 70)).isFalse();
  }

  @Test
  void exitedProcessIsNotOurs() {
    assertThat(classify('Z', null, null)).isEqualTo(Ownership.NOT_OURS);
    assertThat(classify('X', null, null)).isEqualTo(Ownership.NOT_OURS);
    assertThat(PostmasterState.classify(new ProcessInfo(false, 'X', null, null), OWN_DIR))
        .isEqualTo(Ownership.NOT_OURS);
  }

  @Test
  void oneMismatchingAttributeRulesOutProcess() {
    assertThat(classify('S', null, OTHER_DIR)).isEqualTo(Ownership.NOT_OURS);
    assertThat(classify('S', "sleep", null)).isEqualTo(Ownership.NOT_OURS);
  }

  @Test
  void unreadableAttributesYieldUnknown() {
    assertThat(classify('S', null, null)).isEqualTo(Ownership.UNKNOWN);
    assertThat(classify('S', "postgres", null)).isEqualTo(Ownership.UNKNOWN);
    assertThat(classify('S', null, OWN_DIR)).isEqualTo(Ownership.UNKNOWN);
  }

  @Test
  void missingPidFileIsAbsent() throws IOException {
    assertThat(PostmasterState.inspect(directory)).isInstanceOf(PostmasterState.Absent.class);
  }

  @Test
  void zombiePidIsStale() throws IOException {
    // The parent execs sleep, which never reaps its child.
    var parent = new ProcessBuilder("sh", "-c", "sleep 60 & echo $!; exec sleep 60").start();
    try (var output =
        new BufferedReader(
            new InputStreamReader(parent.getInputStream(), StandardCharsets.UTF_8))) {
      var pid = Long.parseLong(output.readLine());
      write(pid + "\n/x\n1\n5432\n\n127.0.0.1\n 12 34\nready   \n");
      awaitStat(parent.pid(), "(sleep) ");
      ProcessHandle.of(pid).orElseThrow().destroyForcibly();
      awaitStat(pid, ") Z ");
      assertThat(ProcessHandle.of(pid)).isPresent();
      assertThat(PostmasterState.inspect(directory)).isInstanceOf(PostmasterState.Stale.class);
    } finally {
      parent.destroyForcibly();
    }
  }

  /// As under an emulator, the process has the name of the link but the executable of its target.
  @Test
  void recognizesServerWhoseExecutableIsAnotherProgram() throws IOException {
    var emulated = Files.createSymbolicLink(directory.resolve("postgres"), Path.of("/bin/sh"));
    assertThat(inspectRunning(emulated, directory)).isInstanceOf(PostmasterState.Live.class);
    assertThat(inspectRunning(emulated, Path.of("/"))).isInstanceOf(PostmasterState.Stale.class);
    assertThat(inspectRunning(Path.of("/bin/sh"), directory))
        .isInstanceOf(PostmasterState.Stale.class);
  }

  private PostmasterState inspectRunning(Path shell, Path workDir) throws IOException {
    var process = new ProcessBuilder(shell.toString()).directory(workDir.toFile()).start();
    try {
      awaitStat(process.pid(), "(" + shell.getFileName() + ") ");
      write(process.pid() + "\n/x\n1\n5432\n\n127.0.0.1\n 12 34\nready   \n");
      return PostmasterState.inspect(directory);
    } finally {
      process.destroyForcibly();
    }
  }

  private static void awaitStat(long pid, String expected) {
    var stat = Path.of("/proc", Long.toString(pid), "stat");
    await().atMost(1, MINUTES).until(() -> Files.readString(stat).contains(expected));
  }

  @Test
  void invalidatePidChangesOnlyFirstLine() throws IOException {
    write("4711\n/x\n1\n5432\n\n127.0.0.1\n 12 34\nready   \n");
    PostmasterState.invalidatePid(directory);
    assertThat(directory.resolve(PostmasterState.PID_FILE))
        .hasContent("2147483646\n/x\n1\n5432\n\n127.0.0.1\n 12 34\nready   \n");
    PostmasterState.invalidatePid(directory);
    assertThat(PostmasterState.inspect(directory)).isInstanceOf(PostmasterState.Stale.class);
    assertThat(directory.resolve(PostmasterState.PID_FILE))
        .content()
        .startsWith("2147483646\n/x\n");
  }

  @Test
  void emptyPidFileIsStale() throws IOException {
    write("");
    assertThat(PostmasterState.inspect(directory)).isInstanceOf(PostmasterState.Stale.class);
    PostmasterState.invalidatePid(directory);
    assertThat(directory.resolve(PostmasterState.PID_FILE)).hasContent("2147483646\n");
  }

  private void write(String text) throws IOException {
    Files.writeString(directory.resolve(PostmasterState.PID_FILE), text);
  }

  private static Ownership classify(char state, @Nullable String name, @Nullable Path workDir) {
    return PostmasterState.classify(new ProcessInfo(true, state, name, workDir), OWN_DIR);
  }
}
