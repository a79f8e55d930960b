package io.kintsugi.sql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests mutual exclusion on a data directory, within and across processes.
class DataDirectoryLockTest {
  @TempDir Path data;

  @Test
  void aSecondHolderInThisProcessIsRefusedAndBreaksNothing() throws IOException {
    try (var _ = DataDirectoryLock.take(data)) {
      assertThatThrownBy(() -> DataDirectoryLock.take(data))
          .isInstanceOfSatisfying(DatabaseSetupException.class, DataDirectoryLockTest::isInUse)
          .hasMessageContaining("this process");
      // The lock would be lost if the second attempt had opened and closed the file.
      var inode = Files.getAttribute(data.resolve("node.lock"), "unix:ino");
      assertThat(Files.readString(Path.of("/proc/locks"))).contains(":" + inode + " ");
    }
    DataDirectoryLock.take(data).close();
  }

  @Test
  void anotherProcessIsNamedAndItsDeathFreesTheDirectory() throws Exception {
    var java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    var holder =
        new ProcessBuilder(
                java,
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                LockHolder.class.getName(),
                data.toString())
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    try {
      assertThat(holder.getInputStream().read()).isEqualTo('!');
      assertThatThrownBy(() -> DataDirectoryLock.take(data))
          .isInstanceOfSatisfying(DatabaseSetupException.class, DataDirectoryLockTest::isInUse)
          .hasMessageContaining("process " + holder.pid());
    } finally {
      holder.destroyForcibly().waitFor();
    }
    DataDirectoryLock.take(data).close();
  }

  private static void isInUse(DatabaseSetupException failure) {
    assertThat(failure.code()).isEqualTo(DatabaseSetupException.Code.DATA_IN_USE);
  }
}
