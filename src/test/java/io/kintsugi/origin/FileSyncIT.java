package io.kintsugi.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginFileSyncContract.IndexTrust;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncOutcome;
import io.vertx.core.Vertx;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests delta sync against real servers and measures the network traffic (B10).
class FileSyncIT {
  private static final boolean LONG = Boolean.getBoolean("kintsugi.long");

  /// S3 parts are at least 5 MiB, so the file must be larger for an edit to be a small fraction.
  private static final long S3_FILE_BYTES = LONG ? 1L << 30 : 64L << 20;

  private static final long FILE_BYTES = LONG ? 1L << 30 : 24L << 20;

  @TempDir static Path directory;
  private static Vertx vertx;
  private static FileSyncFixture fixture;
  private long bytes;

  @BeforeAll
  static void start() throws Exception {
    vertx = Vertx.vertx();
    fixture = new FileSyncFixture(vertx, directory);
  }

  @AfterAll
  static void stop() throws Exception {
    fixture.close();
    OriginFixture.await(vertx.close());
  }

  /// Creates a new source file and syncs it to the target.
  private void copyTo(String kind) throws Exception {
    bytes = kind.equals("s3") ? S3_FILE_BYTES : FILE_BYTES;
    fixture.fill(kind.hashCode(), bytes);
    syncAndAssertCached(kind);
  }

  private void syncAndAssertCached(String kind) throws Exception {
    fixture.sync(kind, IndexTrust.BOTH);
    assertThat(fixture.isEqual(kind)).isTrue();
    var again = fixture.sync(kind, IndexTrust.BOTH);
    assertThat(again.result().outcome()).isEqualTo(SyncOutcome.SAME);
    assertThat(again.result().targetIndexCached()).as("target index is cached").isTrue();
    assertThat(again.result().sourceIndexCached()).isTrue();
    assertThat(again.wireBytes()).isLessThan(bytes / 100);
  }

  @ParameterizedTest
  @ValueSource(strings = {"local", "sftp", "smb", "s3"})
  @DisplayName("B10: a small overwrite or insertion transfers less than 10% of the file")
  void smallEditsTransferLessThanTenPercent(String kind) throws Exception {
    copyTo(kind);

    FileSyncFixture.overwrite(
        fixture.sourceFile(), bytes / 3, FileSyncTest.random(bytes + kind.hashCode(), 4096));
    var edit = fixture.sync(kind, IndexTrust.BOTH);
    assertThat(fixture.isEqual(kind)).isTrue();
    assertSmall(edit);

    fixture.insert(bytes / 5, FileSyncTest.random(kind.hashCode(), 777));
    var shift = fixture.sync(kind, IndexTrust.BOTH);
    assertThat(fixture.isEqual(kind)).isTrue();
    assertSmall(shift);
  }

  /// Counts all traffic, including read-back and protocol overhead.
  private void assertSmall(FileSyncFixture.Measurement measurement) {
    var result = measurement.result();
    assertThat(result.outcome()).isEqualTo(SyncOutcome.PIECED);
    assertThat(result.targetIndexCached()).isTrue();
    assertThat(result.targetReadBytes()).isZero();
    assertThat(result.verifiedBytes()).isPositive();
    assertThat(result.sentBytes() + result.copiedBytes()).isEqualTo(result.sizeBytes());
    assertThat(result.sentBytes() + result.verifiedBytes() + result.indexBytes())
        .as("bytes at the target, of %d", result.sizeBytes())
        .isLessThan(bytes / 10);
    assertThat(measurement.wireBytes()).as("bytes on the wire").isLessThan(bytes / 10);
  }

  @ParameterizedTest
  @ValueSource(strings = {"sftp", "s3"})
  @DisplayName("B10: silent corruption is found by reading the target, and healed")
  void silentCorruptionIsHealedWhenTargetIsRead(String kind) throws Exception {
    copyTo(kind);
    var copy = fixture.targetFile(kind);
    var time = Files.getLastModifiedTime(copy);
    FileSyncFixture.overwrite(copy, bytes / 2, new byte[] {1, 2, 3, 4});
    Files.setLastModifiedTime(copy, time);
    var healed = fixture.sync(kind, IndexTrust.SOURCE_ONLY);
    assertThat(fixture.isEqual(kind)).isTrue();
    assertThat(healed.result().outcome()).isEqualTo(SyncOutcome.PIECED);
    assertThat(healed.result().targetReadBytes()).isEqualTo(healed.result().sizeBytes());
    assertThat(healed.result().sentBytes()).isLessThan(bytes / 10);
    syncAndAssertCached(kind);
  }

  @ParameterizedTest
  @ValueSource(strings = {"sftp", "smb"})
  @DisplayName("B10: an externally modified target is indexed again and healed")
  void externallyModifiedTargetIsReindexed(String kind) throws Exception {
    copyTo(kind);
    FileSyncFixture.overwrite(fixture.targetFile(kind), bytes / 2, new byte[] {1, 2, 3, 4});
    var healed = fixture.sync(kind, IndexTrust.BOTH);
    assertThat(fixture.isEqual(kind)).isTrue();
    assertThat(healed.result().targetIndexCached()).isFalse();
    assertThat(healed.wireBytes()).isGreaterThan(bytes);
  }
}
