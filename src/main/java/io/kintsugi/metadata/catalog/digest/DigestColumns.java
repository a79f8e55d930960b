package io.kintsugi.metadata.catalog.digest;

import static io.kintsugi.common.encryption.EncryptionMetadata.DIGESTS_MEMBER;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.transfer.MetadataEntries;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.UploadCondition;
import io.kintsugi.core.format.ClusterKey;
import io.vertx.core.json.JsonObject;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Converts between plain values and what the columns of `version`, `object`, `upload` and `part`
/// hold.
///
/// A text column holds a token of [DigestCipher]. The node computes these values itself, so none
/// looks like a token. In a map, the members to hide are replaced by one whose value is a JSON
/// object, with their token and the size that counts in a quota. Clients can store only strings.
public final class DigestColumns {
  /// The attributes that name an ETag. They are hidden even in an unencrypted object, because a
  /// change of attributes does not say whether its version is encrypted.
  static final List<String> ETAG_ATTRIBUTES =
      List.of(
          ImportAttributes.ETAG,
          ImportAttributes.EXPECTED_ETAG,
          UploadCondition.OBJECT.ifMatchAttribute(),
          UploadCondition.OBJECT.ifNoneMatchAttribute());

  private static final String TOKEN = "token";

  /// The values of the three columns of type `jsonb`.
  public record Maps(String headers, String metadata, String attributes) {}

  private DigestColumns() {}

  /// Returns the value to store for an ETag, a checksum or a list of them.
  ///
  /// @param owner the id of the version or upload
  public static @Nullable String text(@Nullable String value, boolean encrypted, UUID owner) {
    if (value == null || !encrypted) {
      return value;
    }
    var cipher = DigestCipher.ofContext();
    return cipher.encrypt(cipher.keys().current(), owner, value);
  }

  public static @Nullable String etag(ObjectInfo info, UUID versionId) {
    return text(info.etag(), EncryptionMetadata.isEncrypted(info.headers()), versionId);
  }

  /// Returns the maps to store for a version. `dataId` is null if it has its own data.
  public static Maps ofVersion(ObjectInfo info, UUID versionId, @Nullable UUID dataId) {
    var owner = dataId == null ? versionId : dataId;
    return maps(info, owner, cipher -> cipher.keyOfData(owner), versionId);
  }

  public static Maps ofUpload(ObjectInfo info, UUID uploadId) {
    return maps(info, uploadId, DigestColumns::currentKey, uploadId);
  }

  private static Maps maps(
      ObjectInfo info, UUID dataId, Function<DigestCipher, ClusterKey> key, UUID id) {
    boolean encrypted = EncryptionMetadata.isEncrypted(info.headers());
    return new Maps(
        hide(
            info.headers(),
            name -> encrypted && ChecksumAlgorithm.fromHeader(name) != null,
            EncryptionMetadata.KEY_HEADER,
            dataId,
            key),
        hide(info.metadata(), _ -> encrypted, null, dataId, key),
        attributes(info.attributes(), id));
  }

  public static String attributes(Map<String, String> attributes, UUID owner) {
    return hide(attributes, ETAG_ATTRIBUTES::contains, null, owner, DigestColumns::currentKey);
  }

  private static ClusterKey currentKey(DigestCipher cipher) {
    return cipher.keys().current();
  }

  /// @param uncounted the member that a quota leaves out
  private static String hide(
      Map<String, String> map,
      Predicate<String> isDigest,
      @Nullable String uncounted,
      UUID owner,
      Function<DigestCipher, ClusterKey> key) {
    var visible = new JsonObject();
    var hidden = new JsonObject(new TreeMap<>());
    map.forEach((name, value) -> (isDigest.test(name) ? hidden : visible).put(name, value));
    if (!hidden.isEmpty()) {
      if (visible.containsKey(DIGESTS_MEMBER)) {
        hidden.put(DIGESTS_MEMBER, map.get(DIGESTS_MEMBER));
      }
      var cipher = DigestCipher.ofContext();
      visible.put(
          DIGESTS_MEMBER,
          JsonObject.of(
              TOKEN,
              cipher.encrypt(key.apply(cipher), owner, hidden.encode()),
              MetadataEntries.PLAIN_BYTES_MEMBER,
              MetadataEntries.mapBytes(map, uncounted)));
    }
    return visible.encode();
  }

  /// Returns the plain value of a text column.
  public static String reveal(String stored) {
    return DigestCipher.isToken(stored) ? DigestCipher.ofContext().decrypt(stored) : stored;
  }

  /// Returns the plain members of a `jsonb` column, as a mutable map.
  public static Map<String, String> reveal(JsonObject stored) {
    var map = new HashMap<String, String>();
    for (var member : stored) {
      if (member.getValue() instanceof JsonObject hidden
          && member.getKey().equals(DIGESTS_MEMBER)) {
        map.putAll(
            reveal(new JsonObject(DigestCipher.ofContext().decrypt(hidden.getString(TOKEN)))));
      } else {
        map.put(member.getKey(), String.valueOf(member.getValue()));
      }
    }
    return map;
  }

  public static @Nullable String revealOrNull(@Nullable String stored) {
    return stored == null ? null : reveal(stored);
  }
}
