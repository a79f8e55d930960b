package io.kintsugi.common.encryption;

import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ManifestCipher;
import java.util.HashMap;
import java.util.Map;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/// Reads and writes the two internal entries in [ObjectInfo#headers] that describe an encrypted
/// object. As stored headers they are immutable, journaled and copied to every shard footer.
/// Gateways must not return them to clients.
@Pure
public final class EncryptionMetadata {
  /// The wrapped data key; see [DataKey].
  public static final String KEY_HEADER = ManifestCipher.DATA_KEY_HEADER;

  /// The part numbers and sizes of a completed upload; see [CipherLayout].
  private static final String PARTS_HEADER = "x-kintsugi-cipher-parts";

  /// Stands for the encrypted members of a map in the catalog's rows, and nowhere else.
  public static final String DIGESTS_MEMBER = "x-kintsugi-digests";

  static final String SSE_S3_PREFIX = "s1.";
  public static final String SSE_C_PREFIX = "c1.";

  private EncryptionMetadata() {}

  /// Returns null for an object or upload that is not encrypted.
  public static @Nullable EncryptionMode mode(Map<String, String> headers) {
    var wrappedKey = headers.get(KEY_HEADER);
    if (wrappedKey == null) {
      return null;
    }
    return wrappedKey.startsWith(SSE_C_PREFIX) ? EncryptionMode.SSE_C : EncryptionMode.SSE_S3;
  }

  public static boolean isEncrypted(Map<String, String> headers) {
    return headers.containsKey(KEY_HEADER);
  }

  /// Returns the layout of an encrypted object.
  public static CipherLayout layout(ObjectInfo info) {
    var parts = info.headers().get(PARTS_HEADER);
    return parts == null ? CipherLayout.ofSinglePart(info.sizeBytes()) : CipherLayout.parse(parts);
  }

  /// Returns the total size of an object's segments.
  public static long storedBytes(ObjectInfo info) {
    return isEncrypted(info.headers()) ? layout(info).storedBytes() : info.sizeBytes();
  }

  /// Returns the stored size of one part, or of an object from a single PUT.
  public static long storedBytes(Map<String, String> headers, long plaintextBytes) {
    return isEncrypted(headers) ? CipherLayout.storedBytes(plaintextBytes) : plaintextBytes;
  }

  /// The inverse of [#storedBytes(Map, long)].
  public static long plaintextBytes(Map<String, String> headers, long storedBytes) {
    return isEncrypted(headers) ? CipherLayout.plaintextBytes(storedBytes) : storedBytes;
  }

  /// Returns the headers of a new object or upload that is encrypted with this key.
  public static Map<String, String> withKey(Map<String, String> headers, String wrappedKey) {
    var result = new HashMap<>(strip(headers));
    result.put(KEY_HEADER, wrappedKey);
    return result;
  }

  /// Returns the headers of a completed upload, which record its parts if it is encrypted.
  public static Map<String, String> withParts(
      Map<String, String> headers, SortedMap<Integer, Long> partSizes) {
    if (!isEncrypted(headers)) {
      return headers;
    }
    var result = new HashMap<>(headers);
    result.put(PARTS_HEADER, CipherLayout.format(partSizes));
    return result;
  }

  public static boolean isInternal(String header) {
    return header.equals(KEY_HEADER) || header.equals(PARTS_HEADER);
  }

  /// Returns the headers without the internal entries.
  public static Map<String, String> strip(Map<String, String> headers) {
    if (!isEncrypted(headers)) {
      return headers;
    }
    var result = new HashMap<>(headers);
    result.keySet().removeIf(EncryptionMetadata::isInternal);
    return result;
  }
}
