package io.kintsugi.format;

import io.kintsugi.format.ClusterKey.Purpose;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.HexFormat;

/// The signed file in an origin's root that identifies its cluster, origin id and incarnation.
///
/// The incarnation is 8 random bytes in hexadecimal. A new one is generated whenever an origin is
/// initialized empty.
public record OriginMarker(
    String clusterId, String originId, String incarnation, int format, Instant created) {
  public static final String FILE_NAME = "kintsugi-origin.json";
  public static final int FORMAT = 1;
  public static final int MAX_BYTES = 4096;

  private static final int INCARNATION_CHARS = 16;
  private static final int MAX_ID_BYTES = 255;

  /// The result of decoding a marker file.
  public sealed interface Decoded {
    /// Signed by this cluster. The caller must still compare the origin id and incarnation.
    record Ours(OriginMarker marker) implements Decoded {}

    /// Well-formed, but names another cluster, so it cannot be authenticated.
    record Foreign(OriginMarker marker) implements Decoded {}

    /// Names this cluster but an unknown key: the configured key is wrong or the marker is forged.
    record WrongKey(OriginMarker marker) implements Decoded {}

    record Unreadable(String reason) implements Decoded {}
  }

  public OriginMarker {
    FormatStrings.require(isId(clusterId) && isId(originId), "Cluster id and origin id must be 1 to 255 bytes");
    FormatStrings.require(
        FormatStrings.isLowerHex(incarnation, INCARNATION_CHARS),
        "Incarnation must be 16 hexadecimal digits");
    FormatStrings.require(format == FORMAT, "Unsupported marker format version");
    created = created.truncatedTo(ChronoUnit.MILLIS);
  }

  public byte[] encode(ClusterKey key) {
    var mac = key.mac(Purpose.MARKER, json(key.keyId()).finish());
    return json(key.keyId()).text("mac", HexFormat.of().formatHex(mac)).finish();
  }

  /// Parses and authenticates a marker file.
  public static Decoded decode(byte[] source, String ourClusterId, KeyRing keys) {
    if (source.length > MAX_BYTES) {
      return new Decoded.Unreadable("marker exceeds " + MAX_BYTES + " bytes");
    }
    try {
      return read(source, ourClusterId, keys);
    } catch (CanonicalJsonReader.Malformed | IllegalArgumentException | DateTimeException e) {
      return new Decoded.Unreadable(String.valueOf(e.getMessage()));
    }
  }

  private static Decoded read(byte[] source, String ourClusterId, KeyRing keys)
      throws CanonicalJsonReader.Malformed {
    var json = new CanonicalJsonReader(source, 0, source.length);
    if (json.number("format") != FORMAT) {
      throw json.malformed("unsupported format version");
    }
    var marker =
        new OriginMarker(
            json.text("cluster_id"),
            json.text("origin_id"),
            json.text("incarnation"),
            FORMAT,
            SegmentManifest.readInstant(json.text("created")));
    int keyId = HexFormat.fromHexDigits(json.text("key_id"));
    String mac = json.text("mac");
    json.finish();
    FormatStrings.require(
        FormatStrings.isLowerHex(mac, 2 * ClusterKey.MAC_BYTES), "MAC must be 64 hexadecimal digits");
    var signed = marker.json(keyId).finish();
    if (!Arrays.equals(marker.json(keyId).text("mac", mac).finish(), source)) {
      throw json.malformed("non-canonical JSON");
    }
    if (!marker.clusterId.equals(ourClusterId)) {
      return new Decoded.Foreign(marker);
    }
    var key = keys.find(keyId);
    if (key == null) {
      return new Decoded.WrongKey(marker);
    }
    // The key id matches, so a MAC mismatch means altered content rather than a wrong key.
    return key.verifies(Purpose.MARKER, signed, HexFormat.of().parseHex(mac))
        ? new Decoded.Ours(marker)
        : new Decoded.Unreadable("MAC mismatch: the marker is damaged or forged");
  }

  private CanonicalJsonWriter json(int keyId) {
    return new CanonicalJsonWriter()
        .number("format", format)
        .text("cluster_id", clusterId)
        .text("origin_id", originId)
        .text("incarnation", incarnation)
        .text("created", SegmentManifest.writeInstant(created))
        .text("key_id", HexFormat.of().toHexDigits(keyId));
  }

  private static boolean isId(String text) {
    return !text.isEmpty()
        && FormatStrings.isUnicode(text)
        && FormatStrings.utf8Bytes(text) <= MAX_ID_BYTES;
  }
}
