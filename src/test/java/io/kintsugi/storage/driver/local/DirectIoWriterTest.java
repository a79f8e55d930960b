package io.kintsugi.storage.driver.local;

import static io.kintsugi.storage.driver.local.DirectIoWriter.MIN_CHUNK_BYTES;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.stream.BorrowedBuffer;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.support.OpenFileRegistry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DirectIoWriterTest {
  private static final int MIB = 1 << 20;

  private final AtomicInteger releases = new AtomicInteger();

  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(
      ints = {
        MIB,
        MIB + 1,
        2 * MIB - 1,
        2 * MIB + MIN_CHUNK_BYTES - 1,
        2 * MIB + MIN_CHUNK_BYTES,
        3 * MIB + 4096,
        4 * MIB,
        5 * MIB - 1
      })
  void writesExactContentFromUnalignedPieces(int sizeBytes) throws Exception {
    var content = randomBytes(sizeBytes);
    try (var driver = new LocalDriver(directory);
        var file = driver.createNew("shard", sizeBytes)) {
      for (int position = 0; position < sizeBytes; position += 300_001) {
        var piece = ByteBuffer.wrap(content, position, Math.min(300_001, sizeBytes - position));
        if (!file.tryBuffer(piece)) {
          file.write(piece);
        }
      }
      file.flush();
    }
    assertThat(directory.resolve("shard")).hasBinaryContent(content);
  }

  @Test
  void writesDoubleChunksUntilLessRemains() throws Exception {
    var buffered = create();
    var direct = FileChannel.open(directory.resolve("shard"), WRITE);
    try (var file = new DirectIoWriter(buffered, direct, page(), 5L * MIB + 7)) {
      for (long writtenChunks : new long[] {0, 2, 2, 4, 5}) {
        file.write(ByteBuffer.allocate(MIB));
        assertThat(directory.resolve("shard")).hasSize(writtenChunks * MIB);
      }
    }
  }

  @Test
  void writesAllButUnalignedEndOfSmallFileAtOnce() throws Exception {
    int alignedBytes = MIB + 85 * 4096;
    var buffered = create();
    var direct = FileChannel.open(directory.resolve("shard"), WRITE);
    try (var file = new DirectIoWriter(buffered, direct, page(), alignedBytes + 7)) {
      assertThat(file.tryBuffer(ByteBuffer.allocate(MIB))).isTrue();
      var rest = ByteBuffer.allocate(alignedBytes + 7 - MIB);
      assertThat(file.tryBuffer(rest)).isFalse();
      assertThat(rest.position()).isZero();
      assertThat(directory.resolve("shard")).isEmptyFile();

      file.write(rest);
      assertThat(directory.resolve("shard")).hasSize(alignedBytes);
      file.flush();
      assertThat(directory.resolve("shard")).hasSize(alignedBytes + 7);
    }
  }

  @Test
  void continuesThroughPageCacheAfterDirectWriteFails() throws Exception {
    var content = randomBytes(5 * MIB + 7);
    var buffered = create();
    var direct = FileChannel.open(directory.resolve("shard"), WRITE);
    try (var file = new DirectIoWriter(buffered, direct, page(), content.length)) {
      file.write(ByteBuffer.wrap(content, 0, 2 * MIB + 5));
      direct.close();
      file.write(ByteBuffer.wrap(content).position(2 * MIB + 5));
      file.flush();
    }
    assertThat(directory.resolve("shard")).hasBinaryContent(content);
  }

  @Test
  void failsIfBufferedWriteFailsToo() throws Exception {
    var buffered = create();
    var direct = FileChannel.open(directory.resolve("shard"), WRITE);
    try (var file = new DirectIoWriter(buffered, direct, page(), MIB)) {
      direct.close();
      buffered.close();
      assertThatThrownBy(() -> file.write(ByteBuffer.allocate(MIB)))
          .isInstanceOf(DriverException.class);
    }
  }

  @Test
  void usesBufferedWriterIfDirectOpenFails() throws Exception {
    try (var buffered = create()) {
      assertThat(DirectIoWriter.open(buffered, directory.resolve("missing"), MIB))
          .isSameAs(buffered);
    }
  }

  @Test
  void releasesBufferOnceAndNeverUsesItAfterClose() throws Exception {
    var buffered = create();
    var direct = FileChannel.open(directory.resolve("shard"), WRITE);
    var page = page();
    var file = new DirectIoWriter(buffered, direct, page, MIB);
    file.close();
    file.close();

    assertThatThrownBy(() -> file.write(ByteBuffer.wrap(new byte[] {1})))
        .isInstanceOf(DriverException.class);
    assertThat(file.tryBuffer(ByteBuffer.wrap(new byte[] {1}))).isFalse();
    assertThat(page.bytes().get(0)).isZero();
    assertThat(releases).hasValue(1);
    assertThat(direct.isOpen()).isFalse();
    assertThat(buffered.channel().isOpen()).isFalse();
    assertThat(Files.size(directory.resolve("shard"))).isZero();
  }

  private LocalFile.SequentialWriter create() throws IOException {
    var channel = FileChannel.open(directory.resolve("shard"), CREATE_NEW, WRITE);
    return new LocalFile.SequentialWriter("shard", channel, new OpenFileRegistry());
  }

  private BorrowedBuffer page() {
    return new BorrowedBuffer(ByteBuffer.allocate(HugePages.BYTES), releases::incrementAndGet);
  }

  private static byte[] randomBytes(int lengthBytes) {
    var bytes = new byte[lengthBytes];
    new Random(lengthBytes).nextBytes(bytes);
    return bytes;
  }
}
