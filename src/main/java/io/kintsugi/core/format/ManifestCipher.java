package io.kintsugi.core.format;

import io.kintsugi.core.format.CanonicalJsonReader.MalformedJsonException;
import io.kintsugi.core.format.PartialManifest.Attributes;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Encrypts what a manifest says about the content of an encrypted object. A digest would let
/// whoever has a disk confirm a guess of the plaintext, and clients also put digests into metadata.
///
/// The stored manifest has zeros in place of its MD5, no metadata, and only two headers: the
/// wrapped data key, and a secret with everything that was taken out.
public final class ManifestCipher {
  /// The stored header that marks an encrypted object.
  public static final String DATA_KEY_HEADER = "x-kintsugi-data-key";

  private static final String SECRET_HEADER = "x-kintsugi-manifest";
  private static final String BLANK_MD5 = "0".repeat(SegmentManifest.MD5_CHARS);

  private ManifestCipher() {}

  /// Returns the manifest as it is stored.
  static SegmentManifest encrypt(SegmentManifest manifest, ClusterKey key) {
    var draft = manifest.draft();
    if (!isEncrypted(draft)) {
      return manifest;
    }
    var plaintext = encode(draft, manifest.etag(), manifest.partMd5());
    return withSecret(draft, SecretCipher.wrap(key, purpose(draft), plaintext))
        .seal(
            manifest.etag() == null ? null : BLANK_MD5,
            manifest.partMd5() == null ? null : BLANK_MD5,
            manifest.shardSha256());
  }

  /// Returns a draft of the same length as the one that will be stored.
  static PartialManifest placeholder(PartialManifest draft) {
    return isEncrypted(draft)
        ? withSecret(draft, "0".repeat(SecretCipher.textChars(encode(draft, null, null).length)))
        : draft;
  }

  /// Reverses [#encrypt]. A manifest from before format 5 has no secret, and is returned as it is.
  ///
  /// @param keys null to only remove the secret
  static SegmentManifest decrypt(SegmentManifest stored, @Nullable KeyRing keys)
      throws MalformedJsonException {
    var draft = stored.draft();
    var secret = draft.attributes().headers().get(SECRET_HEADER);
    if (secret == null || !isEncrypted(draft)) {
      return stored;
    }
    var headers = new HashMap<>(draft.attributes().headers());
    headers.remove(SECRET_HEADER);
    if (keys == null) {
      return with(draft, headers, Map.of())
          .seal(stored.etag(), stored.partMd5(), stored.shardSha256());
    }
    try {
      var plaintext = SecretCipher.unwrap(keys, purpose(draft), secret);
      var json = new CanonicalJsonReader(plaintext, 0, plaintext.length);
      var etag = json.readNullableString("etag");
      var partMd5 = json.readNullableString("part_md5");
      headers.putAll(json.readMap("headers"));
      return with(draft, headers, json.readMap("metadata"))
          .seal(etag, partMd5, stored.shardSha256());
    } catch (IllegalArgumentException e) {
      throw new MalformedJsonException("invalid encrypted fields: " + e.getMessage());
    }
  }

  private static boolean isEncrypted(PartialManifest draft) {
    return draft.attributes().headers().containsKey(DATA_KEY_HEADER);
  }

  private static byte[] encode(
      PartialManifest draft, @Nullable String etag, @Nullable String partMd5) {
    var headers = new TreeMap<>(draft.attributes().headers());
    headers.remove(DATA_KEY_HEADER);
    return new CanonicalJsonWriter()
        .putPaddedString("etag", etag, SegmentManifest.ETAG_CHARS)
        .putPaddedString("part_md5", partMd5, SegmentManifest.MD5_CHARS)
        .putMap("headers", headers)
        .putMap("metadata", draft.attributes().metadata())
        .finish();
  }

  private static PartialManifest withSecret(PartialManifest draft, String secret) {
    var dataKey = draft.attributes().headers().getOrDefault(DATA_KEY_HEADER, "");
    return with(draft, Map.of(DATA_KEY_HEADER, dataKey, SECRET_HEADER, secret), Map.of());
  }

  private static PartialManifest with(
      PartialManifest draft, Map<String, String> headers, Map<String, String> metadata) {
    return draft.withAttributes(Attributes.of(draft.attributes().contentType(), headers, metadata));
  }

  private static String purpose(PartialManifest draft) {
    return "manifest/" + draft.writeId();
  }
}
