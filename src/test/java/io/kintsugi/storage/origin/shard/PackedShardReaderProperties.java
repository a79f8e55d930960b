package io.kintsugi.storage.origin.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.ShardFiles;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Checks that a packed shard reads like its standalone file for any geometry, offset and range
/// (F6).
class PackedShardReaderProperties {
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10})
  void viewMatchesFileForAnyRangeAndTruncation(long seed) throws Exception {
    var random = new Random(seed);
    var geometry = new ErasureGeometry(1 + random.nextInt(4), random.nextInt(3));
    long segmentBytes = random.nextInt(5) == 0 ? 0 : random.nextInt(700_000);
    var shards = ShardFiles.of(ShardFiles.writeId(seed), geometry, segmentBytes);
    int index = random.nextInt(geometry.n());
    var record = shards.packed(index);
    int offset = 64 * random.nextInt(100);
    var noise = new byte[offset + record.length + random.nextInt(500)];
    random.nextBytes(noise);
    System.arraycopy(record, 0, noise, offset, record.length);

    for (int round = 0; round < 20; round++) {
      int present = round == 0 ? record.length : random.nextInt(record.length + 1);
      var pack = round == 0 ? noise : Arrays.copyOf(noise, offset + present);
      var view = PackedShardReader.of(new InMemoryFile(pack), offset, record.length);
      var file = Arrays.copyOf(shards.file(index), present < 128 ? present : present + 4096 - 128);
      assertThat(view.sizeBytes()).isEqualTo(file.length);
      for (int range = 0; range < 50; range++) {
        int from = random.nextInt(random.nextBoolean() ? 5000 : file.length + 100);
        int length = random.nextInt(random.nextBoolean() ? 5000 : file.length + 100);
        var target = ByteBuffer.allocate(length + 10).position(3).limit(3 + length);
        int read = view.read(target, from);
        int end = Math.min(file.length, from + length);
        var expected =
            Arrays.copyOfRange(
                file, Math.min(from, file.length), Math.max(end, Math.min(from, file.length)));
        assertThat(read).isEqualTo(expected.length);
        assertThat(target.position()).isEqualTo(3 + read);
        assertThat(target.limit()).isEqualTo(3 + length);
        assertThat(Arrays.copyOfRange(target.array(), 3, 3 + read)).isEqualTo(expected);
      }
    }
  }

  private static final class InMemoryFile implements StorageDriver.ReadHandle {
    private final byte[] bytes;

    InMemoryFile(byte[] bytes) {
      this.bytes = bytes;
    }

    @Override
    public long sizeBytes() {
      return bytes.length;
    }

    @Override
    public int read(ByteBuffer target, long position) {
      int length = (int) Math.clamp(bytes.length - position, 0, (long) target.remaining());
      target.put(bytes, (int) position, length);
      return length;
    }

    @Override
    public void close() {}
  }
}
