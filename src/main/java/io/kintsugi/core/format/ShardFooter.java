package io.kintsugi.core.format;

import io.kintsugi.core.format.ClusterKey.Purpose;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/// Encodes and decodes the shard footer: the manifest followed by a trailer that authenticates it.
/// All shards of a write have identical footers.
public final class ShardFooter {
  /// JSON length, block count, key id, CRC32C and MAC.
  public static final int TRAILER_BYTES = 4 * Integer.BYTES + ClusterKey.MAC_BYTES;

  /// A footer always fits in a block-sized buffer.
  public static final int MAX_BYTES = StripeLayout.BLOCK_BYTES;

  private ShardFooter() {}

  /// The result of decoding a footer.
  public sealed interface Decoded {
    /// The footer is intact and authentic.
    record Ok(SegmentManifest manifest) implements Decoded {}

    record BadChecksum() implements Decoded {}

    record BadMac() implements Decoded {}

    /// The checksum matches but the key is unknown. This indicates neither damage nor health.
    record UnknownKey(int keyId) implements Decoded {}

    /// The footer is authentic but uses an unknown format. This is not damage.
    record UnknownFormat() implements Decoded {}

    record Malformed(String reason) implements Decoded {}
  }

  /// Encodes a footer of exactly [PartialManifest#footerBytes] bytes.
  public static byte[] encode(SegmentManifest manifest, ClusterKey key) {
    var json = ManifestCipher.encrypt(manifest, key).toCanonicalJson();
    FormatStrings.require(
        json.length + TRAILER_BYTES <= MAX_BYTES, "Manifest does not fit in a shard footer");
    var bytes = new byte[json.length + TRAILER_BYTES];
    var footer = ByteBuffer.wrap(bytes).put(json).putInt(json.length);
    footer.putInt(manifest.draft().layout().stripes()).putInt(key.keyId());
    footer.putInt(checksum(bytes, 0, footer.position()));
    footer.put(key.mac(Purpose.FOOTER, bytes, 0, footer.position()));
    return bytes;
  }

  public static Decoded decode(byte[] footer, KeyRing keys) {
    return decode(footer, 0, footer.length, keys);
  }

  /// Verifies checksum and MAC without parsing the manifest. This suffices for callers that also
  /// compare the footer's digest with the committed one.
  public static boolean isAuthentic(byte[] source, int offset, int length, KeyRing keys) {
    return verifyTrailer(source, offset, length, keys) == null;
  }

  /// Decodes a footer of exactly `length` bytes. The JSON is parsed only after checksum, key and
  /// MAC have been verified.
  public static Decoded decode(byte[] source, int offset, int length, KeyRing keys) {
    return decodeFooter(source, offset, length, keys);
  }

  /// Like [#decode], but verifies only the checksum. For reading disks whose key is lost. The
  /// manifest of an encrypted object then lacks what [ManifestCipher] hides.
  public static Decoded decodeUnauthenticated(byte[] footer) {
    return decodeFooter(footer, 0, footer.length, null);
  }

  private static Decoded decodeFooter(
      byte[] source, int offset, int length, @Nullable KeyRing keys) {
    var failure = verifyTrailer(source, offset, length, keys);
    if (failure != null) {
      return failure;
    }
    int jsonBytes = length - TRAILER_BYTES;
    int blocks = ByteBuffer.wrap(source, offset + jsonBytes, TRAILER_BYTES).slice().getInt(4);
    return decodeManifest(source, offset, jsonBytes, blocks, keys);
  }

  private static @Nullable Decoded verifyTrailer(
      byte[] source, int offset, int length, @Nullable KeyRing keys) {
    if (length <= TRAILER_BYTES || length > MAX_BYTES) {
      return new Decoded.Malformed("invalid footer length " + length);
    }
    int jsonBytes = length - TRAILER_BYTES;
    var trailer = ByteBuffer.wrap(source, offset + jsonBytes, TRAILER_BYTES).slice();
    if (trailer.getInt(12) != checksum(source, offset, jsonBytes + 12)) {
      return new Decoded.BadChecksum();
    }
    if (keys != null) {
      var key = keys.find(trailer.getInt(8));
      if (key == null) {
        return new Decoded.UnknownKey(trailer.getInt(8));
      }
      var mac = Arrays.copyOfRange(source, offset + length - ClusterKey.MAC_BYTES, offset + length);
      int signedBytes = length - ClusterKey.MAC_BYTES;
      if (!MessageDigest.isEqual(key.mac(Purpose.FOOTER, source, offset, signedBytes), mac)) {
        return new Decoded.BadMac();
      }
    }
    return trailer.getInt(0) == jsonBytes
        ? null
        : new Decoded.Malformed("manifest length mismatch");
  }

  /// Returns the footer length given its last [#TRAILER_BYTES] bytes, or -1 if they are invalid.
  public static int lengthFromTrailer(byte[] trailer) {
    int jsonBytes = trailer.length == TRAILER_BYTES ? ByteBuffer.wrap(trailer).getInt() : -1;
    return jsonBytes > 0 && jsonBytes <= MAX_BYTES - TRAILER_BYTES ? jsonBytes + TRAILER_BYTES : -1;
  }

  private static Decoded decodeManifest(
      byte[] source, int offset, int jsonBytes, int blocks, @Nullable KeyRing keys) {
    try {
      var manifest = ManifestCipher.decrypt(SegmentManifest.read(source, offset, jsonBytes), keys);
      return manifest.draft().layout().stripes() == blocks
          ? new Decoded.Ok(manifest)
          : new Decoded.Malformed("block count mismatch");
    } catch (CanonicalJsonReader.UnknownFormatException e) {
      return new Decoded.UnknownFormat();
    } catch (CanonicalJsonReader.MalformedJsonException e) {
      return new Decoded.Malformed(String.valueOf(e.getMessage()));
    }
  }

  static int checksum(byte[] source, int offset, int length) {
    var checksum = new CRC32C();
    checksum.update(source, offset, length);
    return (int) checksum.getValue();
  }
}
