package io.kintsugi.core;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.stream.StreamTransport;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Streams 1 GiB to a slow reader with a 256 MiB heap, within one node and between two (F2).
class ByteStreamMemoryIT {
  private static final int CHUNK_BYTES = 256 * 1024;
  private static final long LIMIT_SECONDS = 120;

  @ParameterizedTest
  @ValueSource(strings = {"one", "two"})
  void slowReaderDoesNotExhaustHeap(String nodes) throws IOException, InterruptedException {
    long sizeBytes = Boolean.getBoolean("kintsugi.long") ? 1L << 30 : 512L << 20;
    var java = Path.of(System.getProperty("java.home"), "bin", "java");
    var process =
        new ProcessBuilder(
                java.toString(),
                "-Xmx256m",
                "-XX:MaxDirectMemorySize=64m",
                "-XX:+ExitOnOutOfMemoryError",
                "--enable-native-access=ALL-UNNAMED",
                "--sun-misc-unsafe-memory-access=allow",
                "-cp",
                System.getProperty("java.class.path"),
                SlowReaderProcess.class.getName(),
                Long.toString(sizeBytes),
                nodes)
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    try {
      assertThat(process.waitFor(LIMIT_SECONDS, TimeUnit.SECONDS)).as("ended in time").isTrue();
      assertThat(process.exitValue()).isZero();
      var output =
          new String(process.getInputStream().readAllBytes(), UTF_8).strip().split(" ", -1);
      assertThat(Long.parseLong(output[0])).isEqualTo(sizeBytes);
      assertThat(Long.parseLong(output[1]))
          .as("peak bytes buffered at the reader")
          .isPositive()
          .isLessThanOrEqualTo(StreamTransport.OBJECT_WINDOW_BYTES + CHUNK_BYTES);
    } finally {
      process.destroyForcibly();
    }
  }
}
