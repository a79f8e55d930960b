package io.kintsugi.common.encryption;

import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import java.util.Optional;

/// Encrypts records that a client keeps and presents again, so that no node has to store them. The
/// text needs no escaping in a URL.
public final class SealedRecords {
  private final KeyRing keys;

  public SealedRecords(KeyRing keys) {
    this.keys = keys;
  }

  public String seal(String purpose, Record content) {
    var text = SecretCipher.wrap(keys, purpose, JsonCodec.encode(content));
    return text.replace('+', '-').replace('/', '_').replace("=", "");
  }

  /// Returns nothing unless this cluster sealed the text for this purpose.
  public <T extends Record> Optional<T> open(String purpose, String sealed, Class<T> type) {
    try {
      var json =
          SecretCipher.unwrapPresented(keys, purpose, sealed.replace('-', '+').replace('_', '/'));
      return Optional.of(JsonCodec.decode(json, type));
    } catch (IllegalArgumentException _) {
      return Optional.empty();
    }
  }
}
