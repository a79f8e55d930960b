package io.kintsugi.storage.origin.config;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import io.vertx.core.json.JsonObject;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Encrypts origin credentials with the cluster key for storage in the catalog. Each ciphertext is
/// bound to its origin id and to the server that may receive the credentials.
public final class CredentialCipher {
  private static final Logger LOG = LoggerFactory.getLogger(CredentialCipher.class);

  /// The entry that names the server.
  private static final String SERVER = "@server";

  private final KeyRing keys;

  public CredentialCipher(KeyRing keys) {
    this.keys = keys;
  }

  /// Returns null if there are no credentials.
  public @Nullable String encrypt(OriginDefinition definition, OriginCredentials credentials) {
    if (credentials.values().isEmpty()) {
      return null;
    }
    var json = new JsonObject().put(SERVER, RemoteAddresses.server(definition));
    credentials.values().forEach(json::put);
    return SecretCipher.wrap(
        keys, purpose(definition.id()), json.encode().getBytes(StandardCharsets.UTF_8));
  }

  /// Returns no credentials if decryption fails or they are for another server. The origin then
  /// reports them as missing.
  public OriginCredentials decrypt(OriginDefinition definition, @Nullable String ciphertext) {
    var originId = definition.id();
    if (ciphertext == null) {
      return OriginCredentials.NONE;
    }
    try {
      var plaintext = SecretCipher.unwrap(keys, purpose(originId), ciphertext);
      var values = new HashMap<String, String>();
      new JsonObject(new String(plaintext, StandardCharsets.UTF_8))
          .forEach(entry -> values.put(entry.getKey(), String.valueOf(entry.getValue())));
      if (!RemoteAddresses.server(definition).equals(values.remove(SERVER))) {
        LOG.warn("Ignoring credentials that were stored for another server origin={}", originId);
        return OriginCredentials.NONE;
      }
      return new OriginCredentials(values);
    } catch (IllegalArgumentException e) {
      LOG.error("Failed to decrypt credentials origin={} error={}", originId, e.getMessage());
      return OriginCredentials.NONE;
    }
  }

  private static String purpose(String originId) {
    return "origin/" + originId;
  }
}
