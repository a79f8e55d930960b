package io.kintsugi.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginFileSyncContract.Outcome;
import io.kintsugi.contract.origin.OriginFileSyncContract.Trust;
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
class MirrorIT {
  private static final boolean LONG = Boolean.getBoolean("kintsugi.long");

  /// S3 parts are at least 5 MiB, so the file must be larger for an edit to be a small fraction.
  private static final long BYTES_IN_A_BUCKET = LONG ? 1L << 30 : 64L << 20;

  private static final long BYTES_ELSEWHERE = LONG ? 1L << 30 : 24L << 20;

  @TempDir static Path directory;
  private static Vertx vertx;
  private static MirrorBed bed;
  private long bytes;

  @BeforeAll
  static void start() throws Exception {
    vertx = Vertx.vertx();
    bed = new MirrorBed(vertx, directory);
  }

  @AfterAll
  static void stop() throws Exception {
    bed.close();
    House.await(vertx.close());
  }

  /// Creates a new source file and syncs it to the target.
  private void copyTo(String kind) throws Exception {
    bytes = kind.equals("s3") ? BYTES_IN_A_BUCKET : BYTES_ELSEWHERE;
    bed.fill(kind.hashCode(), bytes);
    makeEqual(kind);
  }

  private void makeEqual(String kind) throws Exception {
    bed.refresh(kind, Trust.RECIPES);
    assertThat(bed.isEqual(kind)).isTrue();
    var again = bed.refresh(kind, Trust.RECIPES);
    assertThat(again.told().outcome()).isEqualTo(Outcome.SAME);
    assertThat(again.told().targetKnown()).as("target index is cached").isTrue();
    assertThat(again.told().sourceKnown()).isTrue();
    assertThat(again.wireBytes()).isLessThan(bytes / 100);
  }

  @ParameterizedTest
  @ValueSource(strings = {"local", "sftp", "smb", "s3"})
  @DisplayName(
      "B10: a small overwrite or insertion transfers less than 10% of the file")
  void smallEditsMoveLessThanATenth(String kind) throws Exception {
    copyTo(kind);

    MirrorBed.overwrite(
        bed.right(), bytes / 3, OriginMirrorTest.random(bytes + kind.hashCode(), 4096));
    var edit = bed.refresh(kind, Trust.RECIPES);
    assertThat(bed.isEqual(kind)).isTrue();
    assertSmall(edit);

    bed.insert(bytes / 5, OriginMirrorTest.random(kind.hashCode(), 777));
    var shift = bed.refresh(kind, Trust.RECIPES);
    assertThat(bed.isEqual(kind)).isTrue();
    assertSmall(shift);
  }

  /// Counts all traffic, including read-back and protocol overhead.
  private void assertSmall(MirrorBed.Took took) {
    var told = took.told();
    assertThat(told.outcome()).isEqualTo(Outcome.PIECED);
    assertThat(told.targetKnown()).isTrue();
    assertThat(told.targetReadBytes()).isZero();
    assertThat(told.checkedBytes()).isPositive();
    assertThat(told.sentBytes() + told.copiedBytes()).isEqualTo(told.sizeBytes());
    assertThat(told.sentBytes() + told.checkedBytes() + told.recipeBytes())
        .as("bytes at the target, of %d", told.sizeBytes())
        .isLessThan(bytes / 10);
    assertThat(took.wireBytes()).as("bytes on the wire").isLessThan(bytes / 10);
  }

  @ParameterizedTest
  @ValueSource(strings = {"sftp", "s3"})
  @DisplayName("B10: silent corruption is found by reading the target, and healed")
  void rotWithoutATraceIsFoundByReading(String kind) throws Exception {
    copyTo(kind);
    var copy = bed.copy(kind);
    var time = Files.getLastModifiedTime(copy);
    MirrorBed.overwrite(copy, bytes / 2, new byte[] {1, 2, 3, 4});
    Files.setLastModifiedTime(copy, time);
    var healed = bed.refresh(kind, Trust.SOURCE_ONLY);
    assertThat(bed.isEqual(kind)).isTrue();
    assertThat(healed.told().outcome()).isEqualTo(Outcome.PIECED);
    assertThat(healed.told().targetReadBytes()).isEqualTo(healed.told().sizeBytes());
    assertThat(healed.told().sentBytes()).isLessThan(bytes / 10);
    makeEqual(kind);
  }

  @ParameterizedTest
  @ValueSource(strings = {"sftp", "smb"})
  @DisplayName(
      "B10: an externally modified target is indexed again and healed")
  void aCopyThatWasChangedFromOutsideIsReadOnce(String kind) throws Exception {
    copyTo(kind);
    MirrorBed.overwrite(bed.copy(kind), bytes / 2, new byte[] {1, 2, 3, 4});
    var mended = bed.refresh(kind, Trust.RECIPES);
    assertThat(bed.isEqual(kind)).isTrue();
    assertThat(mended.told().targetKnown()).isFalse();
    assertThat(mended.wireBytes()).isGreaterThan(bytes);
  }
}
