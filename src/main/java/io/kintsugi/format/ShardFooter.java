package io.kintsugi.format;

import io.kintsugi.format.ClusterKey.Purpose;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/// The end of a shard, byte-identical on all shards of a write: manifest, lengths, key id,
/// checksum, MAC.
public final class ShardFooter {
  /// JSON bytes, blocks, key id, checksum, MAC.
  public static final int TRAILER_BYTES = 4 * Integer.BYTES + ClusterKey.MAC_BYTES;

  /// No footer is longer: it always fits where a block does.
  public static final int MAX_BYTES = StripeLayout.BLOCK_BYTES;

  private ShardFooter() {}

  /// What was found where a footer should be.
  public sealed interface Decoded {
    /// Whole, and written by one who had the key.
    record Ok(SegmentManifest manifest) implements Decoded {}

    record BadChecksum() implements Decoded {}

    record BadMac() implements Decoded {}

    /// Whole by its checksum, but written with a key that is not known here: no damage, and no
    /// evidence of health.
    record UnknownKey(int keyId) implements Decoded {}

    /// Whole and ours, but of a later format: no damage either.
    record UnknownFormat() implements Decoded {}

    record Malformed(String reason) implements Decoded {}
  }

  /// The bytes of the footer, as many as the draft of the manifest said.
  public static byte[] encode(SegmentManifest manifest, ClusterKey key) {
    var json = manifest.toCanonicalJson();
    FormatStrings.require(
        json.length + TRAILER_BYTES <= MAX_BYTES, "the manifest fits in no footer");
    var bytes = new byte[json.length + TRAILER_BYTES];
    var footer = ByteBuffer.wrap(bytes).put(json).putInt(json.length);
    footer.putInt(manifest.draft().striping().stripes()).putInt(key.keyId());
    footer.putInt(checksum(bytes, 0, footer.position()));
    footer.put(key.mac(Purpose.FOOTER, bytes, 0, footer.position()));
    return bytes;
  }

  public static Decoded decode(byte[] footer, KeyRing keys) {
    return decode(footer, 0, footer.length, keys);
  }

  /// Whether a footer is whole and was written by one who had the key, whatever its manifest says:
  /// for who knows the digest of the very footer that was committed.
  public static boolean isSealed(byte[] source, int offset, int length, KeyRing keys) {
    return objection(source, offset, length, keys) == null;
  }

  /// Reads a footer of exactly so many bytes. First the checksum, then the key, then the MAC, and
  /// only then the JSON.
  public static Decoded decode(byte[] source, int offset, int length, KeyRing keys) {
    var objection = objection(source, offset, length, keys);
    if (objection != null) {
      return objection;
    }
    int jsonBytes = length - TRAILER_BYTES;
    int blocks = ByteBuffer.wrap(source, offset + jsonBytes, TRAILER_BYTES).slice().getInt(4);
    return decodeManifest(source, offset, jsonBytes, blocks);
  }

  private static @Nullable Decoded objection(byte[] source, int offset, int length, KeyRing keys) {
    if (length <= TRAILER_BYTES || length > MAX_BYTES) {
      return new Decoded.Malformed("no footer has " + length + " bytes");
    }
    int jsonBytes = length - TRAILER_BYTES;
    var trailer = ByteBuffer.wrap(source, offset + jsonBytes, TRAILER_BYTES).slice();
    if (trailer.getInt(12) != checksum(source, offset, jsonBytes + 12)) {
      return new Decoded.BadChecksum();
    }
    var key = keys.find(trailer.getInt(8));
    if (key == null) {
      return new Decoded.UnknownKey(trailer.getInt(8));
    }
    var mac = Arrays.copyOfRange(source, offset + length - ClusterKey.MAC_BYTES, offset + length);
    int macedBytes = length - ClusterKey.MAC_BYTES;
    if (!MessageDigest.isEqual(key.mac(Purpose.FOOTER, source, offset, macedBytes), mac)) {
      return new Decoded.BadMac();
    }
    return trailer.getInt(0) == jsonBytes
        ? null
        : new Decoded.Malformed("the manifest has another length");
  }

  /// How long the footer is whose last [#TRAILER_BYTES] bytes are these; -1 if no footer ends so.
  public static int lengthByTrailer(byte[] trailer) {
    int jsonBytes = trailer.length == TRAILER_BYTES ? ByteBuffer.wrap(trailer).getInt() : -1;
    return jsonBytes > 0 && jsonBytes <= MAX_BYTES - TRAILER_BYTES ? jsonBytes + TRAILER_BYTES : -1;
  }

  private static Decoded decodeManifest(byte[] source, int offset, int jsonBytes, int blocks) {
    try {
      var manifest = SegmentManifest.read(source, offset, jsonBytes);
      return manifest.draft().striping().stripes() == blocks
          ? new Decoded.Ok(manifest)
          : new Decoded.Malformed("another number of blocks");
    } catch (CanonicalJsonReader.UnknownFormat e) {
      return new Decoded.UnknownFormat();
    } catch (CanonicalJsonReader.Malformed e) {
      return new Decoded.Malformed(String.valueOf(e.getMessage()));
    }
  }

  private static int checksum(byte[] source, int offset, int length) {
    var sum = new CRC32C();
    sum.update(source, offset, length);
    return (int) sum.getValue();
  }
}
