package io.kintsugi.journal.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.format.ErasureGeometry;
import io.kintsugi.format.PartialManifest;
import io.kintsugi.format.SegmentManifest;
import io.kintsugi.format.StoragePaths.ShardName;
import io.kintsugi.format.WriteId;
import io.kintsugi.journal.recovery.RecoveryFooterReader.Sound;
import io.kintsugi.journal.recovery.ShardNameLister.Copy;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Tests the adoption of unjournaled versions (G1).
class UnjournaledVersionValidatorTest {
  private static final WriteId FIRST = new WriteId(7, 1);
  private static final WriteId ANEW = new WriteId(7, 9);
  private static final List<String> ORIGINS = List.of("a", "b", "c", "d", "e");

  /// Returns shards from one write of a single-segment object.
  private static List<Sound> shards(WriteId writeId, ErasureGeometry geometry, int count) {
    var draft =
        new PartialManifest(
            writeId,
            "photos",
            "key",
            FIRST.toString(),
            null,
            PartialManifest.Segment.only(500_000),
            Instant.parse("2026-01-01T00:00:00Z"),
            PartialManifest.Attributes.of("image/jpeg", Map.of(), Map.of()),
            geometry);
    var sums = new ArrayList<String>();
    for (int index = 0; index < geometry.n(); index++) {
      sums.add("%02x".formatted(index).repeat(32));
    }
    var manifest = new SegmentManifest(draft, "0".repeat(32), null, sums);
    var shards = new ArrayList<Sound>();
    for (int index = 0; index < count; index++) {
      var name = new ShardName(writeId, index, new WriteId(8, index));
      var copy = new Copy(ORIGINS.get(index), "life", name, 1000L * geometry.k(), null);
      shards.add(new Sound(copy, manifest, 1024, writeId.toString()));
    }
    return shards;
  }

  private static String adopted(List<Sound> shards) {
    var judged = UnjournaledVersionValidator.judge(shards, ORIGINS);
    var version = Objects.requireNonNull(judged.version(), String.valueOf(judged.refusal()));
    assertThat(version.versionId()).isEqualTo(FIRST.toString());
    return version.segments().getFirst().writeId();
  }

  @Test
  void whatLacksShardsIsAdoptedAndTheyAreSaidToBeMissing() {
    var judged =
        UnjournaledVersionValidator.judge(shards(FIRST, new ErasureGeometry(3, 2), 3), ORIGINS);
    assertThat(Objects.requireNonNull(judged.version()).segments().getFirst().locations())
        .extracting(ShardLocation::landed)
        .containsExactly(true, true, true, false, false);
  }

  @Test
  void tooFewShardsAreNoVersion() {
    var judged =
        UnjournaledVersionValidator.judge(shards(FIRST, new ErasureGeometry(3, 2), 2), ORIGINS);
    assertThat(judged.version()).isNull();
    assertThat(judged.refusal()).contains("segment 0 is incomplete");
  }

  @Test
  void ofASegmentThatWasLaidAnewOneWritingIsEnough() {
    var narrow = shards(FIRST, new ErasureGeometry(2, 2), 4);
    var wide = shards(ANEW, new ErasureGeometry(3, 2), 5);
    var both = new ArrayList<>(narrow);
    both.addAll(wide);
    assertThat(adopted(both)).isEqualTo(FIRST.toString());
    var begun = new ArrayList<>(narrow);
    begun.addAll(wide.subList(0, 2));
    assertThat(adopted(begun)).isEqualTo(FIRST.toString());
    var collected = new ArrayList<>(narrow.subList(0, 1));
    collected.addAll(wide);
    assertThat(adopted(collected)).isEqualTo(ANEW.toString());
  }
}
