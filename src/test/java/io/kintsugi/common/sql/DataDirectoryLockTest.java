package io.kintsugi.common.sql;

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
  void secondAcquireInSameProcessFailsAndKeepsLock() throws IOException {
    try (var _ = DataDirectoryLock.acquire(data)) {
      assertThatThrownBy(() -> DataDirectoryLock.acquire(data))
          .isInstanceOfSatisfying(DatabaseSetupException.class, DataDirectoryLockTest::assertInUse)
          .hasMessageContaining("this process");
      // The lock would be lost if the second attempt had opened and closed the file.
      var inode = Files.getAttribute(data.resolve("node.lock"), "unix:ino");
      assertThat(Files.readString(Path.of("/proc/locks"))).contains(":" + inode + " ");
    }
    DataDirectoryLock.acquire(data).close();
  }

  @Test
  void rootMayNotUseTheDirectoryOfAnotherUser() throws IOException {
    DataDirectoryLock.acquire(data).close();
    if (Files.getOwner(data).getName().equals("root")) {
      DataDirectoryLock.requireOwnerIfRoot(data, "root");
      Files.setAttribute(data, "unix:uid", 4711);
      DataDirectoryLock.requireOwnerIfRoot(data, "root");
      Files.setAttribute(data.resolve("node.lock"), "unix:uid", 4711);
    }

    assertThatThrownBy(() -> DataDirectoryLock.requireOwnerIfRoot(data, "root"))
        .hasMessageContaining("sudo -u " + Files.getOwner(data).getName());
    DataDirectoryLock.requireOwnerIfRoot(data, "another");
    DataDirectoryLock.requireOwnerIfRoot(data.resolve("new"), "root");
  }

  @Test
  void reportsHolderProcessAndSucceedsAfterItExits() throws Exception {
    var java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    var holder =
        new ProcessBuilder(
                java,
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                LockHolderProcess.class.getName(),
                data.toString())
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    try {
      assertThat(holder.getInputStream().read()).isEqualTo('!');
      assertThatThrownBy(() -> DataDirectoryLock.acquire(data))
          .isInstanceOfSatisfying(DatabaseSetupException.class, DataDirectoryLockTest::assertInUse)
          .hasMessageContaining("process " + holder.pid());
    } finally {
      holder.destroyForcibly().waitFor();
    }
    DataDirectoryLock.acquire(data).close();
  }

  private static void assertInUse(DatabaseSetupException failure) {
    assertThat(failure.code()).isEqualTo(DatabaseSetupException.Code.DATA_IN_USE);
  }
}
