package io.kintsugi.storage.driver.local;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ContiguousFileWriterTest {
  private static final int MIB = 1 << 20;

  @TempDir Path directory;

  @Test
  void reservesSpaceOnlyInProportionToDataAndReturnsIt() throws Exception {
    try (var driver = new LocalDriver(directory);
        var file = driver.createNew("shard", 1L << 40)) {
      file.write(ByteBuffer.allocate(4096));
      assertThat(allocatedMib()).isZero();
      file.write(ByteBuffer.allocate(MIB - 4096));
      assertThat(allocatedMib()).isEqualTo(17);
      file.write(ByteBuffer.allocate(MIB));
      assertThat(directory.resolve("shard")).hasSize(2 * MIB);
    }
    assertThat(allocatedMib()).isEqualTo(2);
  }

  @Test
  void reservesNoMoreThanSizeOfFile() throws Exception {
    try (var driver = new LocalDriver(directory);
        var file = driver.createNew("shard", 5L * MIB)) {
      file.write(ByteBuffer.allocate(MIB));
      assertThat(allocatedMib()).isEqualTo(5);
    }
  }

  @Test
  void reservesSmallFileAtCreationAndReturnsItsSpace() throws Exception {
    try (var driver = new LocalDriver(directory);
        var _ = driver.createNew("shard", 3L * MIB)) {
      assertThat(allocatedMib()).isEqualTo(3);
    }
    assertThat(allocatedMib()).isZero();
  }

  @Test
  void reservesForBufferedBytesBeforeTheyAreWritten() throws Exception {
    try (var driver = new LocalDriver(directory);
        var file = driver.createNew("shard", 9L * MIB)) {
      assertThat(file.tryBuffer(ByteBuffer.allocate(2 * MIB - 1))).isTrue();
      assertThat(allocatedMib()).isZero();
      file.write(ByteBuffer.allocate(1));
      assertThat(allocatedMib()).isEqualTo(9);
    }
  }

  @Test
  void reservesNothingOnceOtherFilesHoldTheirPartOfFreeSpace() throws Exception {
    try (var driver = new LocalDriver(directory)) {
      var reserved = new AtomicLong(driver.space().freeBytes() / 8);
      try (var file =
          new ContiguousFileWriter(
              driver.createNew("shard"), driver, "shard", 1L << 30, reserved)) {
        file.write(ByteBuffer.allocate(MIB));
        assertThat(allocatedMib()).isEqualTo(1);
      }
    }
  }

  private long allocatedMib() throws Exception {
    var stat =
        new ProcessBuilder("stat", "-c", "%b", directory.resolve("shard").toString()).start();
    return Long.parseLong(new String(stat.getInputStream().readAllBytes(), UTF_8).strip())
        * 512
        / MIB;
  }
}
