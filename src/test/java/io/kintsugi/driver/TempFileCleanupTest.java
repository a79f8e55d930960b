package io.kintsugi.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.driver.local.LocalDriver;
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

  private void leave(String directory) throws Exception {
    Files.createDirectories(root.resolve(directory));
    Files.write(root.resolve(directory).resolve(NAME), new byte[1]);
  }

  private long left() throws Exception {
    try (var all = Files.walk(root)) {
      return all.filter(path -> path.endsWith(NAME)).count();
    }
  }

  private TempFileCleanup leftovers(StorageDriver driver) {
    return new TempFileCleanup(driver, Instant.now().plusSeconds(60), Set.of("apart"), _ -> false);
  }

  @Test
  @DisplayName("B2: repeated partial sweeps eventually cover every directory")
  void aSweepWithoutTimeComesToEachFolderSomeDay() throws Exception {
    for (int i = 0; i < 4; i++) {
      leave("a/b" + i + "/c");
      leave("z" + i);
    }
    leave("apart/x");
    var random = new Random(7);
    try (var driver = new LocalDriver(root)) {
      int days = 0;
      while (left() > 1) {
        assertThat(leftovers(driver).sweep(Duration.ZERO, random).whole()).isFalse();
        assertThat(++days).isLessThan(5_000);
      }
      assertThat(days).isGreaterThanOrEqualTo(8);
    }
    assertThat(root.resolve("apart/x").resolve(NAME)).exists();
  }

  @Test
  void aSweepWithTimeComesToEachFolderWhereverItBegins() throws Exception {
    for (int seed = 0; seed < 20; seed++) {
      leave("");
      leave("a/b/c/d");
      leave("a/b0");
      leave("b");
      leave("apart/x");
      leave("apart0/x");
      leave("zz/y");
      try (var driver = new LocalDriver(root)) {
        var swept = leftovers(driver).sweep(Duration.ofMinutes(1), new Random(seed));
        assertThat(swept).as("seed %d", seed).isEqualTo(new TempFileCleanup.Swept(6, 0, true));
      }
    }
  }
}
