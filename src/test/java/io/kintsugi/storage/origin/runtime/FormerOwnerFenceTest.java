package io.kintsugi.storage.origin.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.storage.driver.local.LocalDriver;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests that a node which takes over an origin leaves its former owner nothing to publish.
class FormerOwnerFenceTest {
  @TempDir Path root;

  @Test
  void removesTheStagedFilesOfOtherProcessesOnly() throws Exception {
    var directory = Files.createDirectory(root.resolve("docs"));
    Files.writeString(directory.resolve("other"), "kept");
    Files.writeString(directory.resolve(".kintsugi-paused.part"), "older");
    var removal = Files.createDirectory(directory.resolve(".kintsugi-removal.part"));
    Files.writeString(removal.resolve("removed-draft"), "deleted");
    try (var driver = new LocalDriver(root);
        var own = driver.createReplacing("docs/report", 1)) {
      own.write(ByteBuffer.allocate(1));
      var fence = new FormerOwnerFence(driver, true, System::nanoTime);
      fence.protect("docs/report");
      fence.protect("missing/report");
      own.publish();
    }
    assertThat(directory.toFile().list()).containsExactlyInAnyOrder("other", "report");
  }
}
