package io.kintsugi.core.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

final class KeyRingTest {
  private static final ClusterKey OLD = ClusterKey.parse("01".repeat(32));
  private static final ClusterKey NEW = ClusterKey.parse("02".repeat(32));
  private static final byte[] SECRET = {1, 2, 3};

  private final SealedKeyRing first = SealedKeyRing.create(OLD, new SecureRandom());
  private final KeyGenerations one = Objects.requireNonNull(first.open(OLD));
  private final KeyGenerations two =
      one.with(ClusterKey.generate(new SecureRandom())).withNewestActive();
  private final SealedKeyRing pending = first.next(one, List.of(OLD, NEW));
  private final SealedKeyRing rotated = pending.next(two, List.of(NEW));
  private final SealedKeyRing retiring = rotated.next(two.trustingOnlyActive(), List.of(NEW));
  private final SealedKeyRing retired =
      retiring.next(two.trustingOnlyActive().withoutUntrusted(), List.of(NEW));

  private static KeyRing holding(SealedKeyRing ring, ClusterKey... clusterKeys) {
    var keys = KeyRing.of(clusterKeys);
    keys.offer(ring, false);
    assertThat(keys.sealed()).isEqualTo(ring);
    return keys;
  }

  private static byte[] marker(SealedKeyRing ring, KeyGenerations signers, int generation) {
    return new OriginMarker("c", "o", "0".repeat(16), Instant.EPOCH, true, ring)
        .encode(Objects.requireNonNull(signers.get(generation)));
  }

  @Test
  void oldKeyOpensTheRingOnlyUntilTheConfirmation() {
    assertThat(one.keys()).doesNotContain(OLD);
    assertThat(pending.open(OLD)).isEqualTo(one).isEqualTo(pending.open(NEW));
    assertThat(rotated.open(OLD)).isNull();
    assertThat(SealedKeyRing.parse(rotated.toString()).open(NEW)).isEqualTo(two);
    assertThat(rotated.describeMismatch(OLD.keyId())).contains("replaced by a rotation");
    assertThat(rotated.describeMismatch(7)).doesNotContain("rotation");
  }

  @Test
  void changedRingDoesNotOpen() {
    var text = rotated.toString();
    for (int i = 0; i < text.length() - 4; i++) {
      var changed =
          text.substring(0, i) + (text.charAt(i) == '1' ? '2' : '1') + text.substring(i + 1);
      try {
        assertThat(SealedKeyRing.parse(changed).open(NEW)).as("position %d", i).isNull();
      } catch (IllegalArgumentException e) {
        assertThat(e).hasMessage("Malformed key ring");
      }
    }
  }

  @Test
  void neitherAnOlderRingNorOneOfTheReplacedKeyIsAccepted() {
    var keys = holding(rotated, OLD, NEW);
    var forged = retired.next(KeyGenerations.of(OLD), List.of(OLD));

    keys.offer(pending, true);
    keys.offer(forged, true);
    keys.offer(SealedKeyRing.create(NEW, new SecureRandom()), false);

    assertThat(keys.sealed()).isEqualTo(rotated);
  }

  @Test
  void markerOfAnOriginThatMissedTheRotationVerifiesUntilItsGenerationIsRetired() {
    var missed = marker(first, one, 0);
    var replayedRing = marker(rotated, two, 0);

    assertThat(OriginMarker.decode(missed, "c", KeyRing.of(OLD)))
        .isInstanceOf(OriginMarker.Decoded.Authentic.class);
    assertThat(OriginMarker.decode(missed, "c", holding(rotated, NEW)))
        .isInstanceOf(OriginMarker.Decoded.Authentic.class);
    for (var bytes : List.of(missed, replayedRing)) {
      assertThat(OriginMarker.decode(bytes, "c", holding(retired, NEW)))
          .isInstanceOf(OriginMarker.Decoded.WrongKey.class);
    }
  }

  @Test
  void largestRingFitsInAMarker() {
    var generations = one;
    var ring = first;
    for (int i = 0; i < 2 * KeyGenerations.MAX_COUNT; i++) {
      var key = ClusterKey.generate(new SecureRandom());
      generations =
          generations.keys().size() < KeyGenerations.MAX_COUNT
              ? generations.with(key)
              : generations;
      ring = ring.next(generations, List.of(NEW, key));
    }
    var longId = "x".repeat(255);

    assertThat(
            new OriginMarker(longId, longId, "0".repeat(16), Instant.EPOCH, true, ring).encode(NEW))
        .hasSizeLessThan(OriginMarker.MAX_BYTES);
  }

  @Test
  void secretSurvivesRetirementOnlyIfRewrapped() {
    var wrapped = SecretCipher.wrap(holding(first, OLD), "purpose", SECRET);
    var rewrapped = SecretCipher.rewrap(holding(rotated, NEW), wrapped);
    var last = holding(retired, NEW);

    assertThat(SecretCipher.unwrap(last, "purpose", rewrapped)).isEqualTo(SECRET);
    assertThatThrownBy(() -> SecretCipher.unwrap(last, "other", rewrapped))
        .hasMessageContaining("authentication");
    assertThatThrownBy(() -> SecretCipher.unwrap(last, "purpose", wrapped))
        .hasMessageContaining("does not have");
  }

  @Test
  void presentedRecordIsRefusedAsSoonAsItsGenerationIsBeingRetired() {
    var link = SecretCipher.wrap(holding(first, OLD), "link", SECRET);

    assertThat(SecretCipher.unwrapPresented(holding(rotated, NEW), "link", link)).isEqualTo(SECRET);
    assertThatThrownBy(() -> SecretCipher.unwrapPresented(holding(retiring, NEW), "link", link))
        .hasMessageContaining("being retired");
  }

  @Test
  void fileOfARetiredOrInventedGenerationReadsAsZeros() {
    for (int generation : List.of(0, 2)) {
      var name = new PackName(1, WriteId.firstCounter(generation)).path();
      var bytes = ByteBuffer.wrap("0123456789abcdef".getBytes(StandardCharsets.US_ASCII));
      Objects.requireNonNull(FileCipher.forFile(holding(retired, NEW), name)).decrypt(bytes, 0);
      assertThat(bytes.array()).containsOnly(0);
    }
  }

  /// Vector 10 of IEEE 1619, annex B. A sector's first blocks do not depend on its length.
  @Test
  void xtsMatchesTheStandardFromAnyBlockOfASector() {
    var hex = HexFormat.of();
    var key =
        hex.parseHex(
            "2718281828459045235360287471352662497757247093699959574966967627"
                + "3141592653589793238462643383279502884197169399375105820974944592");
    var plain = hex.parseHex("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f");
    var expected = hex.parseHex("1c3b3a102f770386e4836c99e370cf9bea00803f5e482357a4ae12d414a3e63b");
    assertThat(FileCipher.isAvailable()).isTrue();

    for (int skipped : List.of(0, 16)) {
      var bytes = Arrays.copyOfRange(plain, skipped, plain.length);
      var segment = MemorySegment.ofArray(bytes);
      LibcryptoXts.crypt(key, true, segment, segment, 0xffL * LibcryptoXts.SECTOR_BYTES + skipped);
      assertThat(bytes).isEqualTo(Arrays.copyOfRange(expected, skipped, plain.length));
    }
  }
}
