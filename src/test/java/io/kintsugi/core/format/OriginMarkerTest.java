package io.kintsugi.core.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.testing.OlderStore;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

final class OriginMarkerTest {
  private static final OriginMarker MARKER =
      new OriginMarker(
          "cluster-1", "disk \"Süd\"", "0123456789abcdef", ShardSamples.CREATED, false, null);

  private static OriginMarker.Decoded decode(byte[] bytes) {
    return OriginMarker.decode(bytes, "cluster-1", ShardSamples.KEYS);
  }

  @Test
  void acceptsMarkerSignedWithClusterKey() {
    assertThat(decode(MARKER.encode(ShardSamples.KEY)))
        .isEqualTo(new OriginMarker.Decoded.Authentic(MARKER));
    assertThat(new String(MARKER.encode(ShardSamples.KEY), StandardCharsets.UTF_8))
        .startsWith(
            "{\"format\":5,\"cluster_id\":\"cluster-1\",\"origin_id\":\"disk \\\"Süd\\\"\","
                + "\"incarnation\":\"0123456789abcdef\","
                + "\"created\":\"2026-03-01T12:34:56.789Z\",\"encryption\":\"none\",\"keys\":\"\",\"key_id\":\"");
  }

  @Test
  void markerOfOtherClusterIsForeign() {
    var foreign =
        new OriginMarker("cluster-2", "disk-1", "0".repeat(16), ShardSamples.CREATED, false, null);
    assertThat(decode(foreign.encode(ShardSamples.OTHER_KEY)))
        .isEqualTo(new OriginMarker.Decoded.Foreign(foreign));
  }

  @Test
  void otherFormatIsRecognizedUnderAnyKey() {
    var older = OlderStore.MARKER.getBytes(StandardCharsets.UTF_8);
    assertThat(new OriginMarker.Decoded.OtherFormat(FormatMismatch.OLDER))
        .isEqualTo(decode(older))
        .isEqualTo(OriginMarker.decodeAnyCluster(older, KeyRing.of(ShardSamples.OTHER_KEY)))
        .isEqualTo(OriginMarker.decodeUnauthenticated(older));
    assertThat(decode("{\"format\":6,\"unknown\":1}".getBytes(StandardCharsets.UTF_8)))
        .isEqualTo(new OriginMarker.Decoded.OtherFormat(new FormatMismatch(6)));
  }

  @Test
  void reportsWrongKey() {
    assertThat(decode(MARKER.encode(ShardSamples.OTHER_KEY)))
        .isEqualTo(new OriginMarker.Decoded.WrongKey(MARKER));
  }

  @Test
  void alteredMarkerIsUnreadableRatherThanWrongKey() {
    var forged = MARKER.encode(ShardSamples.KEY);
    int last = forged.length - 3;
    forged[last] = (byte) (forged[last] == '0' ? '1' : '0');
    assertThat(decode(forged)).isInstanceOf(OriginMarker.Decoded.Unreadable.class);
  }

  @Test
  void detectsBitFlipsAndTruncation() {
    var complete = MARKER.encode(ShardSamples.KEY);
    for (int bit = 0; bit < complete.length * 8; bit++) {
      var bytes = complete.clone();
      bytes[bit / 8] ^= (byte) (1 << bit % 8);
      assertThat(decode(bytes))
          .as("bit %d", bit)
          .isNotInstanceOf(OriginMarker.Decoded.Authentic.class);
    }
    for (int length = 0; length < complete.length; length++) {
      assertThat(decode(Arrays.copyOf(complete, length)))
          .isInstanceOf(OriginMarker.Decoded.Unreadable.class);
    }
    assertThat(decode(Arrays.copyOf(complete, complete.length + 1)))
        .isInstanceOf(OriginMarker.Decoded.Unreadable.class);
    assertThat(decode(new byte[5000])).isInstanceOf(OriginMarker.Decoded.Unreadable.class);
  }

  @Test
  void rejectsInvalidFields() {
    assertThatThrownBy(
            () -> new OriginMarker("", "o", "0".repeat(16), ShardSamples.CREATED, false, null))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(
            () -> new OriginMarker("c", "o", "0".repeat(15), ShardSamples.CREATED, false, null))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
