package io.kintsugi.common.sql.embedded;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PgLogDiagnosisTest {
  private static final String PREFIX = "2026-01-01 00:00:00.000 UTC [7] ";

  @Test
  void conditionsOfTheHostAreNotDamage() {
    for (var cause :
        List.of(
            "No space left on device",
            "Read-only file system",
            "Permission denied",
            "Cannot allocate memory")) {
      var log = PREFIX + "53100 PANIC:  could not open file \"global/pg_control\": " + cause;
      assertThat(PgLogDiagnosis.findStartDamage(log)).as(cause).isNull();
      assertThat(PgLogDiagnosis.findHostCondition(log)).as(cause).isNotNull();
    }
    assertThat(PgLogDiagnosis.findStartDamage(PREFIX + "XX000 FATAL:  something new")).isNull();
  }

  @Test
  void missingTimeZoneDatabaseNamesItsPackage() {
    var log = PREFIX + "22023 FATAL:  invalid value for parameter \"log_timezone\": \"UTC\"";
    assertThat(PgLogDiagnosis.findHostCondition(log))
        .isNotNull()
        .satisfies(condition -> assertThat(condition.remedy()).contains("tzdata"));
  }

  @Test
  void objectKeyCannotForgeDamage() {
    var damage = PREFIX + "XX001 ERROR:  invalid page in block 0";
    assertThat(PgLogDiagnosis.findDamage(damage)).isEqualTo("invalid page in block 0");
    for (var separator : List.of("\n\t", "\r", "\u0085", " ")) {
      assertThat(PgLogDiagnosis.findDamage(PREFIX + "23505 DETAIL:  Key (a" + separator + damage))
          .isNull();
    }
  }

  @Test
  void thirdCrashIsALoopUnlessTheProcessWasKilled(@TempDir Path directory) throws Exception {
    var file = Files.createFile(directory.resolve("server.log"));
    var monitor = new PgLogMonitor(file);
    var line = PREFIX + "00000 LOG:  server process (PID 8) was terminated by signal %d: Signal\n";
    for (int signal : List.of(9, 9, 9, 11, 11)) {
      Files.writeString(file, line.formatted(signal), StandardOpenOption.APPEND);
      assertThat(monitor.poll(0)).isNull();
    }
    Files.writeString(file, line.formatted(11), StandardOpenOption.APPEND);
    assertThat(monitor.poll(0)).contains("keeps crashing");
  }

  @Test
  void logIsRotatedWhileTheServerKeepsItOpen(@TempDir Path directory) throws Exception {
    var file = Files.write(directory.resolve("server.log"), new byte[PgHome.MAX_LOG_BYTES]);
    var monitor = new PgLogMonitor(file);
    try (var server = Files.newOutputStream(file, StandardOpenOption.APPEND)) {
      server.write('\n');
      assertThat(monitor.poll(0)).isNull();
      server.write('\n');
    }
    assertThat(file).hasSize(1);
    assertThat(directory.resolve("server.log.1")).hasSize(PgHome.MAX_LOG_BYTES + 1L);
  }
}
