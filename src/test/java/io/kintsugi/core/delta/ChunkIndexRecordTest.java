package io.kintsugi.core.delta;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.delta.ChunkIndexRecord.Decoded;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.Arrays;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the stored form of chunk indexes (B10).
class ChunkIndexRecordTest {
  private static final Instant TIME = Instant.parse("2026-03-04T05:06:07.123456789Z");

  private static ChunkIndexRecord record(long seed, int length, @Nullable String tag) {
    var index =
        FastCdcChunkerProperties.indexOf(FastCdcChunkerProperties.randomBytes(seed, length));
    return new ChunkIndexRecord("a folder/\u00e9", new FileFingerprint(length, TIME, tag), index);
  }

  private static ChunkIndexRecord read(byte[] bytes) {
    if (ChunkIndexRecord.decode(bytes) instanceof Decoded.Ok(var value)) {
      return value;
    }
    throw new AssertionError("Record could not be decoded");
  }

  @Test
  void roundTrips() {
    for (int length : new int[] {0, 1, 1000, 300_000}) {
      for (var tag : new @Nullable String[] {null, "", "17-99"}) {
        var written = record(length, length, tag);
        var bytes = written.encode();
        var read = read(bytes);
        assertThat(read.path()).isEqualTo(written.path());
        assertThat(read.fingerprint()).isEqualTo(written.fingerprint());
        assertThat(read.index().contentEquals(written.index())).isTrue();
        assertThat((long) bytes.length)
            .isLessThanOrEqualTo(ChunkIndexRecord.maxEncodedBytes(length));
      }
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
  void rejectsCorruptOrTruncatedRecord(long seed) {
    var random = new Random(seed);
    var bytes = record(seed, 50_000, "tag").encode();
    var damaged = bytes.clone();
    damaged[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
    assertThat(ChunkIndexRecord.decode(damaged)).isInstanceOf(Decoded.Unreadable.class);
    var truncated = Arrays.copyOf(bytes, random.nextInt(bytes.length));
    assertThat(ChunkIndexRecord.decode(truncated)).isInstanceOf(Decoded.Unreadable.class);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12})
  void rejectsInconsistentRecordWithValidChecksum(long seed) throws Exception {
    var random = new Random(seed);
    var bytes = record(seed, 50_000, "tag").encode();
    var body = Arrays.copyOf(bytes, bytes.length - ChunkIndex.HASH_BYTES);
    ByteBuffer.wrap(body).putInt(random.nextInt(60), random.nextInt());
    var checksum = MessageDigest.getInstance("SHA-256").digest(body);
    var forged = Arrays.copyOf(body, bytes.length);
    System.arraycopy(checksum, 0, forged, body.length, checksum.length);
    switch (ChunkIndexRecord.decode(forged)) {
      case Decoded.Unreadable(var reason) -> assertThat(reason).isNotBlank();
      case Decoded.Ok(var value) ->
          assertThat(value.index().sizeBytes()).isEqualTo(value.fingerprint().sizeBytes());
    }
  }

  @Test
  void chunkSizeGrowsWithFileSize() {
    assertThat(ChunkSizes.forFileSize(1L << 30).normalBytes()).isEqualTo(64 << 10);
    for (long size = 1; size < 1L << 44; size *= 3) {
      var sizes = ChunkSizes.forFileSize(size);
      assertThat(sizes.isSuitableFor(size)).isTrue();
      assertThat(size / sizes.normalBytes()).isLessThanOrEqualTo(1 << 18);
    }
    assertThat(ChunkSizes.forFileSize(1L << 30).isSuitableFor(1L << 36)).isFalse();
  }
}
