package io.kintsugi.storage.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.storage.driver.local.LocalDriver;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests time-limited sweeps of temporary files (B2).
class TempFileCleanupTest {
  private static final String NAME = ".kintsugi-0123.part";

  @TempDir Path root;

  private void createTempFile(String directory) throws Exception {
    Files.createDirectories(root.resolve(directory));
    Files.write(root.resolve(directory).resolve(NAME), new byte[1]);
  }

  private long countTempFiles() throws Exception {
    try (var all = Files.walk(root)) {
      return all.filter(path -> path.endsWith(NAME)).count();
    }
  }

  private TempFileCleanup cleanup(StorageDriver driver) {
    return new TempFileCleanup(driver, Instant.now().plusSeconds(60), Set.of("apart"), _ -> false);
  }

  @Test
  @DisplayName("B2: repeated partial sweeps eventually cover every directory")
  void repeatedPartialSweepsCoverEveryDirectory() throws Exception {
    for (int i = 0; i < 4; i++) {
      createTempFile("a/b" + i + "/c");
      createTempFile("z" + i);
    }
    createTempFile("apart/x");
    var random = new Random(7);
    try (var driver = new LocalDriver(root)) {
      int sweeps = 0;
      while (countTempFiles() > 1) {
        assertThat(cleanup(driver).sweep(Duration.ZERO, random).complete()).isFalse();
        assertThat(++sweeps).isLessThan(5_000);
      }
      assertThat(sweeps).isGreaterThanOrEqualTo(8);
    }
    assertThat(root.resolve("apart/x").resolve(NAME)).exists();
  }

  @Test
  void fullSweepCoversEveryDirectoryFromAnyStart() throws Exception {
    for (int seed = 0; seed < 20; seed++) {
      createTempFile("");
      createTempFile("a/b/c/d");
      createTempFile("a/b0");
      createTempFile("b");
      createTempFile("apart/x");
      createTempFile("apart0/x");
      createTempFile("zz/y");
      try (var driver = new LocalDriver(root)) {
        var result = cleanup(driver).sweep(Duration.ofMinutes(1), new Random(seed));
        assertThat(result)
            .as("seed %d", seed)
            .isEqualTo(new TempFileCleanup.SweepResult(6, 0, true));
      }
    }
  }
}
