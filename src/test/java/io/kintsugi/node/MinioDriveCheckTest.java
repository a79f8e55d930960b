package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.config.NodeCommands;
import io.kintsugi.common.config.NodeOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MinioDriveCheckTest {
  @TempDir private Path work;

  @BeforeEach
  void createDrive() throws IOException {
    Files.createDirectories(work.resolve("drive/.minio.sys"));
    Files.createSymbolicLink(work.resolve("link"), work.resolve("drive/deep"));
  }

  private void start(String data, String disk, String acceptedRisks) {
    var parser = NodeCommands.parser("serve");
    parser.parseArgs("--data=" + work.resolve(data), "a=" + work.resolve(disk));
    NodeOptions options = parser.getCommand();
    MinioDriveCheck.checkFirstStart(options.resolve(Map.of("KINTSUGI_ACCEPT_RISK", acceptedRisks)));
  }

  @ParameterizedTest
  @CsvSource({"drive/data, disk", "drive, disk", "data, drive/a/b/c", "data, link/disk"})
  void newStoreInsideADriveIsRefusedUnlessThatRiskIsAccepted(String data, String disk) {
    assertThatThrownBy(() -> start(data, disk, "data-loss"))
        .hasMessageContainingAll("inside the MinIO drive", "--accept-risk inside-minio-drive");
    start(data, disk, "inside-minio-drive");
  }

  @Test
  void storeBesideADriveStarts() {
    start("data", "drive-2", "");
  }

  @Test
  void existingStoreInsideADriveStartsAndCanReplaceItsDataDirectory() throws IOException {
    Files.createFile(Files.createDirectory(work.resolve("drive/data")).resolve("node.lock"));
    Files.createFile(
        Files.createDirectory(work.resolve("drive/a")).resolve("kintsugi-origin.json"));

    start("drive/data", "drive/blank", "");
    start("drive/new-data", "drive/a", "");
  }

  @Test
  void unknownRiskIsRefused() {
    assertThatThrownBy(() -> start("data", "disk", "minio")).hasMessageContaining("--accept-risk");
  }
}
