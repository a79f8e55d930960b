package io.kintsugi.storage.driver.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.ServerProcess;
import io.kintsugi.storage.driver.SshServer;
import io.kintsugi.storage.driver.sftp.SftpDriver;
import io.kintsugi.storage.driver.support.FoldedNames;
import io.kintsugi.storage.driver.support.PathValidator;
import java.nio.file.Files;
import java.nio.file.Path;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests a case-insensitive file system. It uses an rclone mount because not every kernel supports
/// FAT.
class CaseInsensitiveNamesIT {
  @TempDir static Path directory;
  private static Path mountPoint;
  private static ServerProcess rclone;
  private static LocalDriver driver;

  @BeforeAll
  static void start() throws Exception {
    var files = Files.createDirectories(directory.resolve("files"));
    Files.createDirectories(files.resolve("Photos/2024"));
    Files.writeString(files.resolve("Photos/A.jpg"), "the only one");
    Files.writeString(files.resolve("Photos/x"), "one of two");
    Files.writeString(files.resolve("Photos/X"), "the other");
    mountPoint = Files.createDirectory(directory.resolve("mount"));
    rclone =
        ServerProcess.start(
            directory.resolve("rclone.log"),
            "/usr/bin/rclone",
            "mount",
            "--config=" + directory.resolve("none"),
            "--vfs-case-insensitive",
            files.toString(),
            mountPoint.toString());
    rclone.await("nothing is mounted at " + mountPoint, () -> MountTable.isMounted(mountPoint));
    driver = new LocalDriver(mountPoint);
  }

  @AfterAll
  static void stop() throws Exception {
    driver.close();
    ServerProcess.run("", "/usr/bin/fusermount", "-u", "-z", mountPoint.toString());
    rclone.kill();
  }

  private static DriverError errorOf(ThrowingCallable action) {
    var caught = new DriverError[1];
    assertThatThrownBy(action)
        .isInstanceOfSatisfying(DriverException.class, e -> caught[0] = e.error());
    return caught[0];
  }

  @ParameterizedTest
  @CsvSource({
    "Photos/a.jpg, Photos/A.jpg",
    "photos/A.jpg, Photos/A.jpg",
    "PHOTOS/2024, Photos/2024",
    "photos/new.jpg, Photos",
    "photos/2024/new.jpg, Photos/2024"
  })
  @DisplayName("B2: a file cannot be seen or replaced under a differently cased name")
  void rejectsDifferentlyCasedNames(String requested, String stored) {
    assertThat(errorOf(() -> driver.stat(requested))).isInstanceOf(DriverError.NotFound.class);
    assertThat(errorOf(() -> driver.createReplacing(requested, 1)))
        .isEqualTo(new DriverError.CaseConflict(requested, stored));
    assertThat(errorOf(() -> driver.createAssembling(requested, null, 1)))
        .isEqualTo(new DriverError.CaseConflict(requested, stored));
  }

  @Test
  void acceptsExactNames() throws Exception {
    assertThat(Files.readString(mountPoint.resolve("photos/a.JPG")))
        .as("the mount is case-insensitive")
        .isEqualTo("the only one");
    for (var name : new String[] {"Photos/A.jpg", "Photos/x", "Photos/X", "Photos/2024"}) {
      assertThat(driver.stat(name).name()).isEqualTo(PathValidator.fileName(name));
    }
    driver.createReplacing("Photos/A.jpg", 1).close();
    driver.createReplacing("Photos/2024/new.jpg", 1).close();
  }

  @Test
  void rejectsDifferentlyCasedNamesOverSftp() throws Exception {
    try (var server = SshServer.start(Files.createDirectory(directory.resolve("ssh")));
        var sftp = new SftpDriver(server.settings(relativeTo(server)))) {
      assertThat(sftp.stat("Photos/A.jpg").name()).isEqualTo("A.jpg");
      assertThat(errorOf(() -> sftp.stat("Photos/a.jpg"))).isInstanceOf(DriverError.NotFound.class);
      assertThat(errorOf(() -> sftp.createReplacing("Photos/a.jpg", 1)))
          .isEqualTo(new DriverError.CaseConflict("Photos/a.jpg", "Photos/A.jpg"));
      assertThat(errorOf(() -> sftp.createDirectory("photos")))
          .isEqualTo(new DriverError.CaseConflict("photos", "Photos"));
    }
  }

  private static String relativeTo(SshServer server) {
    return server.data().relativize(mountPoint).toString();
  }

  @Test
  void doesNotTakeAnExistingDirectoryForANewOne() {
    assertThat(errorOf(() -> driver.createDirectory("photos")))
        .isEqualTo(new DriverError.CaseConflict("photos", "Photos"));
  }

  @Test
  void rejectsOtherNormalizationsAndAliases() throws Exception {
    var root = Files.createDirectory(directory.resolve("folding"));
    Files.writeString(root.resolve("e\u0301"), "decomposed");
    try (var disk = new LocalDriver(root)) {
      var names = new FoldedNames(disk, _ -> true, true);
      names.requireExact("e\u0301");
      for (var name : new String[] {"\u00e9", "LONGFI~1.TXT", "1."}) {
        assertThat(errorOf(() -> names.requireExact(name)))
            .isInstanceOf(DriverError.NotFound.class);
        assertThat(errorOf(() -> names.requireNoConflict(name)))
            .isInstanceOf(DriverError.CaseConflict.class);
      }
    }
  }
}
