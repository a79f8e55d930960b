package io.kintsugi.metadata.journal.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.SegmentManifest;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.journal.recovery.RecoveryFooterReader.VerifiedShard;
import io.kintsugi.metadata.journal.recovery.ShardNameLister.StoredShard;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Tests the adoption of unjournaled versions (G1).
class UnjournaledVersionValidatorTest {
  private static final WriteId FIRST = new WriteId(7, 1);
  private static final WriteId RESTRIPED = new WriteId(7, 9);
  private static final List<String> ORIGINS = List.of("a", "b", "c", "d", "e");

  /// Returns shards from one write of a single-segment object.
  private static List<VerifiedShard> shards(WriteId writeId, ErasureGeometry geometry, int count) {
    var draft =
        new PartialManifest(
            writeId,
            "photos",
            "key",
            FIRST.toString(),
            null,
            PartialManifest.Segment.single(500_000),
            Instant.parse("2026-01-01T00:00:00Z"),
            PartialManifest.Attributes.of("image/jpeg", Map.of(), Map.of()),
            geometry);
    var checksums = new ArrayList<String>();
    for (int index = 0; index < geometry.n(); index++) {
      checksums.add("%02x".formatted(index).repeat(32));
    }
    var manifest = new SegmentManifest(draft, "0".repeat(32), null, checksums);
    var shards = new ArrayList<VerifiedShard>();
    for (int index = 0; index < count; index++) {
      var name = new ShardName(writeId, index, new WriteId(8, index));
      var copy = new StoredShard(ORIGINS.get(index), "life", name, 1000L * geometry.k(), null);
      shards.add(new VerifiedShard(copy, manifest, 1024, writeId.toString()));
    }
    return shards;
  }

  private static String adopted(List<VerifiedShard> shards) {
    var result = UnjournaledVersionValidator.validate(shards, ORIGINS);
    var version = Objects.requireNonNull(result.version(), String.valueOf(result.rejection()));
    assertThat(version.versionId()).isEqualTo(FIRST.toString());
    return version.segments().getFirst().writeId();
  }

  @Test
  void adoptsVersionWithMissingShardsMarkedUnwritten() {
    var result =
        UnjournaledVersionValidator.validate(shards(FIRST, new ErasureGeometry(3, 2), 3), ORIGINS);
    assertThat(Objects.requireNonNull(result.version()).segments().getFirst().locations())
        .extracting(ShardLocation::durable)
        .containsExactly(true, true, true, false, false);
  }

  @Test
  void rejectsVersionWithTooFewShards() {
    var result =
        UnjournaledVersionValidator.validate(shards(FIRST, new ErasureGeometry(3, 2), 2), ORIGINS);
    assertThat(result.version()).isNull();
    assertThat(result.rejection()).contains("segment 0 is incomplete");
  }

  @Test
  void oneCompleteWriteOfRestripedSegmentSuffices() {
    var narrow = shards(FIRST, new ErasureGeometry(2, 2), 4);
    var wide = shards(RESTRIPED, new ErasureGeometry(3, 2), 5);
    var both = new ArrayList<>(narrow);
    both.addAll(wide);
    assertThat(adopted(both)).isEqualTo(FIRST.toString());
    var partlyRestriped = new ArrayList<>(narrow);
    partlyRestriped.addAll(wide.subList(0, 2));
    assertThat(adopted(partlyRestriped)).isEqualTo(FIRST.toString());
    var collected = new ArrayList<>(narrow.subList(0, 1));
    collected.addAll(wide);
    assertThat(adopted(collected)).isEqualTo(RESTRIPED.toString());
  }

  @Test
  void prefersRewrittenSegmentToTheWriteThatMissedItsQuorum() {
    var both = new ArrayList<>(shards(FIRST, new ErasureGeometry(2, 1), 2));
    both.addAll(shards(RESTRIPED, new ErasureGeometry(1, 1), 2));
    assertThat(adopted(both)).isEqualTo(RESTRIPED.toString());
  }
}
