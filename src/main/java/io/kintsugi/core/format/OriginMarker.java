package io.kintsugi.core.format;

import io.kintsugi.core.format.ClusterKey.Purpose;
import java.nio.charset.StandardCharsets;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The signed file in an origin's root that identifies its cluster, origin id and incarnation.
///
/// The incarnation is 8 random bytes in hexadecimal. A new one is generated whenever an origin is
/// initialized empty.
///
/// @param encrypted whether the origin's other files are encrypted; fixed for an incarnation
/// @param keyRing includes the generation that signs the marker. The marker is replaced when the
///   ring changes
/// @param format the store format. It is raised before the origin gets a journal record that an
///   earlier release would misread
public record OriginMarker(
    String clusterId,
    String originId,
    String incarnation,
    Instant created,
    boolean encrypted,
    @Nullable SealedKeyRing keyRing,
    int format) {
  public static final String FILE_NAME = "kintsugi-origin.json";
  public static final int MAX_BYTES = 8192;

  private static final String CIPHER = "aes-256-xts";
  private static final int INCARNATION_CHARS = 16;
  private static final int MAX_ID_BYTES = 255;

  /// How the marker begins in every format.
  private static final Pattern FORMAT_FIELD = Pattern.compile("\\{\"format\":([1-9][0-9]{0,8}),");

  /// The result of decoding a marker file.
  public sealed interface Decoded {
    /// Signed by this cluster. The caller must still compare the origin id and incarnation.
    record Authentic(OriginMarker marker) implements Decoded {}

    /// Well-formed, but names another cluster, so it cannot be authenticated.
    record Foreign(OriginMarker marker) implements Decoded {}

    /// Names this cluster but an unknown key: the configured key is wrong or the marker is forged.
    record WrongKey(OriginMarker marker) implements Decoded {}

    /// Belongs to a store that this build cannot read, whatever its cluster and key.
    record OtherFormat(FormatMismatch mismatch) implements Decoded {}

    record Unreadable(String reason) implements Decoded {}
  }

  public OriginMarker {
    FormatStrings.require(
        isId(clusterId) && isId(originId), "Cluster id and origin id must be 1 to 255 bytes");
    FormatStrings.require(
        FormatStrings.isLowerHex(incarnation, INCARNATION_CHARS),
        "Incarnation must be 16 hexadecimal digits");
    created = created.truncatedTo(ChronoUnit.MILLIS);
  }

  /// Creates a marker of the current format.
  public OriginMarker(
      String clusterId,
      String originId,
      String incarnation,
      Instant created,
      boolean encrypted,
      @Nullable SealedKeyRing keyRing) {
    this(clusterId, originId, incarnation, created, encrypted, keyRing, FormatMismatch.CURRENT);
  }

  public byte[] encode(ClusterKey key) {
    var mac = key.mac(Purpose.MARKER, toJsonWriter(key.keyId()).finish());
    return toJsonWriter(key.keyId()).putString("mac", HexFormat.of().formatHex(mac)).finish();
  }

  /// Parses and authenticates a marker file.
  public static Decoded decode(byte[] source, String localClusterId, KeyRing keys) {
    return decodeMarker(source, localClusterId, keys);
  }

  /// Parses a marker file of any cluster. A well-formed one is [Decoded.Foreign].
  public static Decoded decodeUnauthenticated(byte[] source) {
    return decodeMarker(source, "", null);
  }

  private static Decoded decodeMarker(
      byte[] source, String localClusterId, @Nullable KeyRing keys) {
    var field = FORMAT_FIELD.matcher(new String(source, StandardCharsets.ISO_8859_1));
    int format = field.lookingAt() ? Integer.parseInt(field.group(1)) : FormatMismatch.CURRENT;
    if (!FormatMismatch.isReadable(format)) {
      return new Decoded.OtherFormat(new FormatMismatch(format));
    }
    if (source.length > MAX_BYTES) {
      return new Decoded.Unreadable("marker exceeds " + MAX_BYTES + " bytes");
    }
    try {
      return read(source, localClusterId, keys);
    } catch (CanonicalJsonReader.MalformedJsonException
        | IllegalArgumentException
        | DateTimeException e) {
      return new Decoded.Unreadable(String.valueOf(e.getMessage()));
    }
  }

  /// Like [#decode], for a caller that does not know the cluster yet. Never returns `Foreign`.
  public static Decoded decodeAnyCluster(byte[] source, KeyRing keys) {
    var claimed = decode(source, "", keys);
    return claimed instanceof Decoded.Foreign(var marker)
        ? decode(source, marker.clusterId(), keys)
        : claimed;
  }

  private static Decoded read(byte[] source, String localClusterId, @Nullable KeyRing keys)
      throws CanonicalJsonReader.MalformedJsonException {
    var json = new CanonicalJsonReader(source, 0, source.length);
    long format = json.readLong("format");
    if (!FormatMismatch.isReadable(format)) {
      throw json.malformed("unsupported format version");
    }
    var marker =
        new OriginMarker(
            json.readString("cluster_id"),
            json.readString("origin_id"),
            json.readString("incarnation"),
            SegmentManifest.parseInstant(json.readString("created")),
            json.readString("encryption").equals(CIPHER),
            parseKeyRing(json.readString("keys")),
            (int) format);
    int keyId = HexFormat.fromHexDigits(json.readString("key_id"));
    String mac = json.readString("mac");
    json.finish();
    FormatStrings.require(
        FormatStrings.isLowerHex(mac, 2 * ClusterKey.MAC_BYTES),
        "MAC must be 64 hexadecimal digits");
    var signed = marker.toJsonWriter(keyId).finish();
    if (!Arrays.equals(marker.toJsonWriter(keyId).putString("mac", mac).finish(), source)) {
      throw json.malformed("non-canonical JSON");
    }
    if (keys == null || !marker.clusterId.equals(localClusterId)) {
      return new Decoded.Foreign(marker);
    }
    var key = marker.findKey(keyId, keys);
    if (key == null) {
      return new Decoded.WrongKey(marker);
    }
    // The key id matches, so a MAC mismatch means altered content rather than a wrong key.
    return key.verifyMac(Purpose.MARKER, signed, HexFormat.of().parseHex(mac))
        ? new Decoded.Authentic(marker)
        : new Decoded.Unreadable("MAC mismatch: the marker is damaged or forged");
  }

  private static @Nullable SealedKeyRing parseKeyRing(String text) {
    return text.isEmpty() ? null : SealedKeyRing.parse(text);
  }

  /// The marker's own ring is not used if it is outdated, because it may have a retired generation.
  private @Nullable ClusterKey findKey(int keyId, KeyRing keys) {
    var held = keys.sealed();
    var key = keys.find(keyId);
    if (key != null || keyRing == null || (held != null && held.isNewerThan(keyRing))) {
      return key;
    }
    var generations = keys.open(keyRing);
    return generations == null ? null : generations.find(keyId);
  }

  private CanonicalJsonWriter toJsonWriter(int keyId) {
    return new CanonicalJsonWriter()
        .putLong("format", format)
        .putString("cluster_id", clusterId)
        .putString("origin_id", originId)
        .putString("incarnation", incarnation)
        .putString("created", SegmentManifest.formatInstant(created))
        .putString("encryption", encrypted ? CIPHER : "none")
        .putString("keys", keyRing == null ? "" : keyRing.toString())
        .putString("key_id", HexFormat.of().toHexDigits(keyId));
  }

  private static boolean isId(String text) {
    return !text.isEmpty()
        && FormatStrings.isUnicode(text)
        && FormatStrings.utf8Bytes(text) <= MAX_ID_BYTES;
  }
}
