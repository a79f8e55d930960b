package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.stream.BlockBufferPool;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class IdleMemoryReleaserTest {
  private static final long MIB = 1 << 20;

  private final IdleMemoryReleaser releaser = new IdleMemoryReleaser(130 * MIB);
  private long cpuNanos;

  @Test
  void releasesOnceAfterTheLoadHasEnded() {
    assertThat(isDueAfter(50, 900)).isFalse();
    assertThat(isDueAfter(7, 900)).isFalse();
    assertThat(isDueAfter(2, 900)).isTrue();
    assertThat(isDueAfter(2, 150)).isFalse();
    assertThat(isDueAfter(2, 200)).isFalse();
    assertThat(isDueAfter(2, 220)).isTrue();
  }

  @Test
  void doesNotRepeatReleaseThatFreedNothing() {
    assertThat(isDueAfter(2, 900)).isTrue();
    assertThat(isDueAfter(2, 900)).isFalse();
  }

  @Test
  void heapShrinksWithTheOptionsOfNodes(@TempDir Path directory) throws Exception {
    var output = directory.resolve("output");
    var process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "@bin/node.options",
                "-Xmx4g",
                "-Xmn32m",
                "-cp",
                System.getProperty("java.class.path"),
                PoolFiller.class.getName())
            .redirectOutput(output.toFile())
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
    try {
      assertThat(process.waitFor(2, TimeUnit.MINUTES)).isTrue();
    } finally {
      process.destroyForcibly();
    }
    assertThat(Long.parseLong(Files.readAllLines(output).getLast())).isGreaterThan(60 * MIB);
  }

  /// Prints how many bytes a release frees after the pool of blocks was full.
  static final class PoolFiller {
    private PoolFiller() {}

    public static void main(String[] arguments) {
      Stream.generate(() -> BlockBufferPool.acquire(BlockBufferPool.BLOCK_BYTES))
          .limit(700)
          .toList()
          .forEach(BlockBufferPool::release);
      long heldBytes = IdleMemoryReleaser.heldBytes();
      IdleMemoryReleaser.release();
      System.out.println(heldBytes - IdleMemoryReleaser.heldBytes());
    }
  }

  private boolean isDueAfter(int cpuSeconds, long heldMebibytes) {
    cpuNanos += Duration.ofSeconds(cpuSeconds).toNanos();
    return releaser.isDue(cpuNanos, heldMebibytes * MIB);
  }
}
