package io.kintsugi.driver.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.ServerProcess;
import io.kintsugi.driver.support.PathValidator;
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
  private static Path point;
  private static ServerProcess rclone;
  private static LocalDriver driver;

  @BeforeAll
  static void start() throws Exception {
    var files = Files.createDirectories(directory.resolve("files"));
    Files.createDirectories(files.resolve("Photos/2024"));
    Files.writeString(files.resolve("Photos/A.jpg"), "the only one");
    Files.writeString(files.resolve("Photos/x"), "one of two");
    Files.writeString(files.resolve("Photos/X"), "the other");
    point = Files.createDirectory(directory.resolve("mount"));
    rclone =
        ServerProcess.start(
            directory.resolve("rclone.log"),
            "/usr/bin/rclone",
            "mount",
            "--config=" + directory.resolve("none"),
            "--vfs-case-insensitive",
            files.toString(),
            point.toString());
    rclone.await("nothing is mounted at " + point, () -> MountTable.has(point));
    driver = new LocalDriver(point);
  }

  @AfterAll
  static void stop() throws Exception {
    driver.close();
    ServerProcess.run("", "/usr/bin/fusermount", "-u", "-z", point.toString());
    rclone.kill();
  }

  private static DriverError fault(ThrowingCallable deed) {
    var met = new DriverError[1];
    assertThatThrownBy(deed).isInstanceOfSatisfying(DriverException.class, e -> met[0] = e.fault());
    return met[0];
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
  void aFileAnswersToItsOwnNameAlone(String asked, String borne) {
    assertThat(fault(() -> driver.stat(asked))).isInstanceOf(DriverError.NotFound.class);
    assertThat(fault(() -> driver.createReplacing(asked, 1)))
        .isEqualTo(new DriverError.Alike(asked, borne));
    assertThat(fault(() -> driver.createAssembling(asked, null, 1)))
        .isEqualTo(new DriverError.Alike(asked, borne));
  }

  @Test
  void whatIsAskedForByItsNameIsThere() throws Exception {
    assertThat(Files.readString(point.resolve("photos/a.JPG")))
        .as("the mount is case-insensitive")
        .isEqualTo("the only one");
    for (var name : new String[] {"Photos/A.jpg", "Photos/x", "Photos/X", "Photos/2024"}) {
      assertThat(driver.stat(name).name()).isEqualTo(PathValidator.last(name));
    }
    driver.createReplacing("Photos/A.jpg", 1).close();
    driver.createReplacing("Photos/2024/new.jpg", 1).close();
  }
}
