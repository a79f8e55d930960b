package io.kintsugi.core.format;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.format.ShardChecker.Depth;
import io.kintsugi.core.format.ShardChecker.ExpectedShard;
import io.kintsugi.testing.ShardChecks;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Pins the storage format to committed files. Changing them requires a new format version.
final class GoldenShardTest {
  @ParameterizedTest
  @CsvSource({
    "1, 2, 0, 0",
    "1, 2, 0, 2",
    "1, 2, 1000, 0",
    "1, 2, 1000, 1",
    "6, 2, 131073, 5",
    "6, 2, 131073, 7"
  })
  void shardsMatchGoldenFiles(int k, int m, int size, int index) {
    var golden = readGolden("%d-%d-%d.%02d".formatted(k, m, size, index));
    var geometry = new ErasureGeometry(k, m);
    var result =
        ShardChecks.check(
            Depth.DEEP,
            new ExpectedShard(ShardSamples.WRITE, index, null),
            ShardSamples.KEYS,
            golden);
    assertThat(result.defects()).isEmpty();
    assertThat(result.status()).isEqualTo(ShardCheckStatus.HEALTHY);
    var draft = ShardSamples.draft(ShardSamples.WRITE, geometry, size);
    assertThat(Objects.requireNonNull(result.manifest()).draft()).isEqualTo(draft);
    assertThat(ShardSamples.shardFiles(draft, ShardSamples.data(size), ShardSamples.KEY).get(index))
        .isEqualTo(golden);
  }

  @Test
  void markerMatchesGoldenFile() {
    var marker =
        new OriginMarker(
            "cluster-1", "disk-1", "0123456789abcdef", ShardSamples.CREATED, false, null, 3);
    var golden = readGolden("marker");
    assertThat(OriginMarker.decode(golden, "cluster-1", ShardSamples.KEYS))
        .isEqualTo(new OriginMarker.Decoded.Authentic(marker));
    assertThat(marker.encode(ShardSamples.KEY)).isEqualTo(golden);
  }

  /// The reference parity is computed from the matrix definition, which this test checks.
  @Test
  void matrixHasOnesInFirstRowAndColumn() {
    for (int k : List.of(2, 6, 16)) {
      for (int j = 0; j < k; j++) {
        assertThat(ShardSamples.coefficient(k, 0, j)).isEqualTo(1);
      }
      assertThat(ShardSamples.coefficient(k, 1, 0)).isEqualTo(1);
    }
  }

  private static byte[] readGolden(String name) {
    var path = "/format/" + name + ".hex";
    try (var in = Objects.requireNonNull(GoldenShardTest.class.getResourceAsStream(path), path)) {
      var text = new String(in.readAllBytes(), StandardCharsets.US_ASCII);
      return HexFormat.of().parseHex(text.replace("\n", ""));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
