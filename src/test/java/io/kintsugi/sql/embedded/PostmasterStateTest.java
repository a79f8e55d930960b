package io.kintsugi.sql.embedded;

import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.sql.embedded.PostmasterState.Facts;
import io.kintsugi.sql.embedded.PostmasterState.Verdict;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests identification of the process in `postmaster.pid`.
class PostmasterStateTest {
  private static final Path HERE = Path.of("/srv/postgres/data");
  private static final Path ELSEWHERE = Path.of("/srv/other/data");

  @TempDir Path directory;

  @Test
  void recognisesOnlyAPostgresOfThisDirectory() {
    assertThat(judged('S', "/srv/postgres/17/bin/postgres", HERE)).isEqualTo(Verdict.OURS);
    assertThat(judged('S', "/srv/postgres/17/bin/postgres", ELSEWHERE)).isEqualTo(Verdict.NOT_OURS);
    assertThat(judged('S', "/usr/bin/sleep", HERE)).isEqualTo(Verdict.NOT_OURS);
  }

  @Test
  void theDeadAreNotOurs() {
    assertThat(judged('Z', null, null)).isEqualTo(Verdict.NOT_OURS);
    assertThat(judged('X', null, null)).isEqualTo(Verdict.NOT_OURS);
    assertThat(PostmasterState.judge(new Facts(false, 'X', null, null), HERE))
        .isEqualTo(Verdict.NOT_OURS);
  }

  @Test
  void oneReadableDifferenceIsProof() {
    assertThat(judged('S', null, ELSEWHERE)).isEqualTo(Verdict.NOT_OURS);
    assertThat(judged('S', "/usr/bin/sleep", null)).isEqualTo(Verdict.NOT_OURS);
  }

  @Test
  void whatCannotBeReadIsUnknown() {
    assertThat(judged('S', null, null)).isEqualTo(Verdict.UNKNOWN);
    assertThat(judged('S', "/srv/postgres/17/bin/postgres", null)).isEqualTo(Verdict.UNKNOWN);
    assertThat(judged('S', null, HERE)).isEqualTo(Verdict.UNKNOWN);
  }

  @Test
  void withoutAFileThereIsNoServer() throws IOException {
    assertThat(PostmasterState.observe(directory)).isInstanceOf(PostmasterState.Absent.class);
  }

  @Test
  void aZombieIsDisownedThoughItsIdStillExists() throws IOException {
    // The parent execs sleep, which never reaps its child.
    var parent = new ProcessBuilder("sh", "-c", "sleep 60 & echo $!; exec sleep 60").start();
    try (var words =
        new BufferedReader(
            new InputStreamReader(parent.getInputStream(), StandardCharsets.UTF_8))) {
      var pid = Long.parseLong(words.readLine());
      write(pid + "\n/x\n1\n5432\n\n127.0.0.1\n 12 34\nready   \n");
      awaitStat(parent.pid(), "(sleep) ");
      ProcessHandle.of(pid).orElseThrow().destroyForcibly();
      awaitStat(pid, ") Z ");
      assertThat(ProcessHandle.of(pid)).isPresent();
      assertThat(PostmasterState.observe(directory)).isInstanceOf(PostmasterState.Stale.class);
    } finally {
      parent.destroyForcibly();
    }
  }

  private static void awaitStat(long pid, String words) {
    var stat = Path.of("/proc", Long.toString(pid), "stat");
    await().atMost(1, MINUTES).until(() -> Files.readString(stat).contains(words));
  }

  @Test
  void disowningTouchesOnlyTheFirstLine() throws IOException {
    write("4711\n/x\n1\n5432\n\n127.0.0.1\n 12 34\nready   \n");
    PostmasterState.disown(directory);
    assertThat(directory.resolve(PostmasterState.FILE))
        .hasContent("2147483646\n/x\n1\n5432\n\n127.0.0.1\n 12 34\nready   \n");
    PostmasterState.disown(directory);
    assertThat(PostmasterState.observe(directory)).isInstanceOf(PostmasterState.Stale.class);
    assertThat(directory.resolve(PostmasterState.FILE)).content().startsWith("2147483646\n/x\n");
  }

  @Test
  void anEmptyFileIsDisownedToo() throws IOException {
    write("");
    assertThat(PostmasterState.observe(directory)).isInstanceOf(PostmasterState.Stale.class);
    PostmasterState.disown(directory);
    assertThat(directory.resolve(PostmasterState.FILE)).hasContent("2147483646\n");
  }

  private void write(String text) throws IOException {
    Files.writeString(directory.resolve(PostmasterState.FILE), text);
  }

  private static Verdict judged(char state, @Nullable String program, @Nullable Path workDir) {
    return PostmasterState.judge(new Facts(true, state, program, workDir), HERE);
  }
}
