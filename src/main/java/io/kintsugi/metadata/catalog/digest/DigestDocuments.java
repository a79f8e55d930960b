package io.kintsugi.metadata.catalog.digest;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.encryption.JsonDigestCipher;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import java.util.List;
import java.util.stream.Stream;

/// Encrypts the digests in the bodies of changes, and the batches of bucket events made from them.
///
/// The rest of a body stays readable, because SQL looks at its bucket and key.
public final class DigestDocuments {
  private static final String CHANGE_PURPOSE = "catalog/change";
  private static final String EVENTS_PURPOSE = "catalog/events";

  /// The JSON of a change or row needs no encryption unless it has one of these member names.
  static final List<String> MARKERS =
      Stream.concat(
              Stream.of(EncryptionMetadata.KEY_HEADER), DigestColumns.ETAG_ATTRIBUTES.stream())
          .map(name -> '"' + name + '"')
          .toList();

  private DigestDocuments() {}

  static boolean namesDigests(String json) {
    return MARKERS.stream().anyMatch(json::contains);
  }

  /// Returns the body to store for a change.
  ///
  /// @param encryptedPart whether it is a part of an encrypted upload, which its body does not show
  public static String hideChange(String body, boolean encryptedPart) {
    return encryptedPart || namesDigests(body)
        ? JsonDigestCipher.encrypt(keys(), CHANGE_PURPOSE, body)
        : body;
  }

  public static String revealChange(String stored) {
    return JsonDigestCipher.isEncrypted(stored)
        ? JsonDigestCipher.decrypt(keys(), CHANGE_PURPOSE, stored)
        : stored;
  }

  /// Returns whether the events of a stored change must be hidden. One from before the upgrade may
  /// not be encrypted yet.
  public static boolean hasDigests(String storedChange) {
    return JsonDigestCipher.isEncrypted(storedChange) || namesDigests(storedChange);
  }

  public static String hideEvents(String json) {
    return SecretCipher.wrap(keys(), EVENTS_PURPOSE, json.getBytes(UTF_8));
  }

  public static String revealEvents(String stored) {
    return stored.startsWith("{")
        ? stored
        : new String(SecretCipher.unwrap(keys(), EVENTS_PURPOSE, stored), UTF_8);
  }

  /// Returns a stored body with its digests encrypted by the current key.
  static String rewriteChange(String stored, boolean encryptedPart) {
    return stored.startsWith(JsonDigestCipher.prefix(keys().current()))
        ? stored
        : hideChange(revealChange(stored), encryptedPart || JsonDigestCipher.isEncrypted(stored));
  }

  static String rewriteEvents(String stored) {
    return stored.startsWith(SecretCipher.prefix(keys().current()))
        ? stored
        : hideEvents(revealEvents(stored));
  }

  private static KeyRing keys() {
    return DigestCipher.ofContext().keys();
  }
}
