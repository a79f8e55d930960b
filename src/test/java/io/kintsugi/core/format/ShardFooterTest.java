package io.kintsugi.core.format;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.format.ClusterKey.Purpose;
import io.kintsugi.core.format.ShardFooter.Decoded;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collections;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

final class ShardFooterTest {
  private static final SegmentManifest MANIFEST =
      ShardSamples.draft(ShardSamples.WRITE, new ErasureGeometry(2, 1), 600_000)
          .seal("0".repeat(32), null, Collections.nCopies(3, "1".repeat(64)));
  private static final byte[] FOOTER = ShardFooter.encode(MANIFEST, ShardSamples.KEY);

  @Test
  void layoutMatchesSpecification() {
    var json = MANIFEST.toCanonicalJson();
    var trailer = ByteBuffer.wrap(FOOTER, json.length, 48).slice();
    assertThat(FOOTER).hasSize(json.length + 48).startsWith(json);
    assertThat(trailer.getInt(0)).isEqualTo(json.length);
    assertThat(trailer.getInt(4)).isEqualTo(2);
    assertThat(trailer.getInt(8)).isEqualTo(ShardSamples.KEY.keyId());
    var checksum = new CRC32C();
    checksum.update(FOOTER, 0, json.length + 12);
    assertThat(trailer.getInt(12)).isEqualTo((int) checksum.getValue());
    assertThat(Arrays.copyOfRange(FOOTER, json.length + 16, FOOTER.length))
        .isEqualTo(ShardSamples.KEY.mac(Purpose.FOOTER, FOOTER, 0, json.length + 16));
  }

  @Test
  void decodesWithAnyKeyInRing() {
    assertThat(ShardFooter.decode(FOOTER, ShardSamples.KEYS)).isEqualTo(new Decoded.Ok(MANIFEST));
    var ring = KeyRing.of(ShardSamples.OTHER_KEY, ShardSamples.KEY);
    assertThat(ShardFooter.decode(FOOTER, ring)).isEqualTo(new Decoded.Ok(MANIFEST));
  }

  @Test
  void reportsUnknownKey() {
    assertThat(ShardFooter.decode(FOOTER, KeyRing.of(ShardSamples.OTHER_KEY)))
        .isEqualTo(new Decoded.UnknownKey(ShardSamples.KEY.keyId()));
  }

  @Test
  void forgedManifestFailsMacCheck() {
    var forged = FOOTER.clone();
    var needle = "photos".getBytes(StandardCharsets.UTF_8);
    int pos = new String(forged, StandardCharsets.ISO_8859_1).indexOf("photos");
    assertThat(Arrays.copyOfRange(forged, pos, pos + needle.length)).isEqualTo(needle);
    forged[pos] = 'f';
    updateChecksum(forged);
    assertThat(ShardFooter.decode(forged, ShardSamples.KEYS)).isEqualTo(new Decoded.BadMac());
  }

  @Test
  void trailerMustMatchManifestDespiteValidMac() {
    int trailer = FOOTER.length - 48;
    for (int field : new int[] {trailer, trailer + 4}) {
      var wrong = FOOTER.clone();
      wrong[field + 3]++;
      updateChecksum(wrong);
      updateMac(wrong);
      assertThat(ShardFooter.decode(wrong, ShardSamples.KEYS))
          .isInstanceOf(Decoded.Malformed.class);
    }
  }

  @Test
  void reportsNewerFormatAsUnknown() {
    var newer = FOOTER.clone();
    newer["{\"format\":".length()] = '3';
    updateChecksum(newer);
    updateMac(newer);
    assertThat(ShardFooter.decode(newer, ShardSamples.KEYS)).isEqualTo(new Decoded.UnknownFormat());
  }

  @Test
  void detectsBitFlipsAndWrongLength() {
    for (int bit = 0; bit < FOOTER.length * 8; bit++) {
      var bytes = FOOTER.clone();
      bytes[bit / 8] ^= (byte) (1 << bit % 8);
      assertThat(ShardFooter.decode(bytes, ShardSamples.KEYS))
          .isIn(new Decoded.BadChecksum(), new Decoded.BadMac());
    }
    for (int length = 0; length < FOOTER.length; length++) {
      assertThat(ShardFooter.decode(FOOTER, 0, length, ShardSamples.KEYS))
          .isNotInstanceOf(Decoded.Ok.class);
    }
    assertThat(ShardFooter.decode(Arrays.copyOf(FOOTER, FOOTER.length + 1), ShardSamples.KEYS))
        .isEqualTo(new Decoded.BadChecksum());
  }

  private static void updateChecksum(byte[] footer) {
    var checksum = new CRC32C();
    checksum.update(footer, 0, footer.length - 36);
    ByteBuffer.wrap(footer).putInt(footer.length - 36, (int) checksum.getValue());
  }

  private static void updateMac(byte[] footer) {
    var mac = ShardSamples.KEY.mac(Purpose.FOOTER, footer, 0, footer.length - 32);
    System.arraycopy(mac, 0, footer, footer.length - 32, 32);
  }
}
