package io.kintsugi.core.erasure;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Checks the machine code of the 128-bit kernel. `src/test/release/arm64` runs this class.
///
/// A short test runs only the Vector API's Java code, which is the same on every processor and
/// allocates each vector. This one repeats a pass until it no longer allocates, which shows that
/// the JIT has replaced that code with vector instructions.
final class CompiledKernelCheck {
  private static final int K = 6;
  private static final int CELL_BYTES = 1001;
  private static final Duration TIMEOUT = Duration.ofMinutes(10);

  /// The rows select the plain sum, the weighted sum, and both in one pass.
  @ParameterizedTest
  @CsvSource({"0, 1", "1, 2", "0, 2"})
  void vectorInstructionsMatchTheReference(int fromRow, int toRow) {
    var kernel =
        KernelSelector.candidates().stream()
            .filter(candidate -> candidate.name().equals("vector-128"))
            .findFirst()
            .orElseThrow();
    var data = new byte[K][CELL_BYTES];
    var random = new Random(1);
    Arrays.stream(data).forEach(random::nextBytes);
    var expected =
        IntStream.range(fromRow, toRow)
            .mapToObj(row -> ReferenceReedSolomon.parity(K, row, data, 0, CELL_BYTES))
            .toArray(byte[][]::new);
    var multiplier =
        MatrixMultiplier.of(Arrays.copyOfRange(CodingMatrix.parity(K, 2), fromRow, toRow));
    var threads = ManagementFactory.getPlatformMXBean(ThreadMXBean.class);

    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    long allocatedBytes;
    do {
      var actual = new byte[expected.length][CELL_BYTES];
      long before = threads.getCurrentThreadAllocatedBytes();
      multiplier.apply(kernel, data, actual, 0, CELL_BYTES);
      allocatedBytes = threads.getCurrentThreadAllocatedBytes() - before;
      assertThat(Arrays.deepEquals(actual, expected)).as("parity matches").isTrue();
    } while (allocatedBytes >= CELL_BYTES && System.nanoTime() - deadline < 0);
    assertThat(allocatedBytes).as("bytes allocated by one pass").isBetween(0L, CELL_BYTES - 1L);
  }
}
