package io.kintsugi.metadata.catalog.digest;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import com.google.crypto.tink.subtle.AesSiv;
import io.kintsugi.common.verticle.ProcessKeyRings;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.WriteId;
import io.vertx.core.Context;
import io.vertx.core.Vertx;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.Base64;
import java.util.HexFormat;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;

/// Encrypts the value of a column into the token `d1.<key id>.<base64>`, with AES-SIV.
///
/// The same key, owner and value give the same token, so SQL can compare the versions that share
/// their data. The owner's id is encrypted with the value, so that equal objects do not look equal.
///
/// The cipher belongs to the context of the catalog's verticle, where any row mapper finds it. It
/// looks the keys up at each use, because the catalog starts before the node has opened them.
public final class DigestCipher {
  static final String PREFIX = "d1.";
  private static final int KEY_ID_END = PREFIX.length() + 2 * Integer.BYTES;

  private final Path keyFile;
  private final Map<ClusterKey, AesSiv> ciphers = new ConcurrentHashMap<>();

  private DigestCipher(Path keyFile) {
    this.keyFile = keyFile;
  }

  public static void install(Context context, Path keyFile) {
    context.put(DigestCipher.class, new DigestCipher(keyFile));
  }

  static DigestCipher ofContext() {
    DigestCipher cipher = requireNonNull(Vertx.currentContext()).get(DigestCipher.class);
    return requireNonNull(cipher, "Not on the context of the catalog");
  }

  static boolean isToken(String text) {
    return text.startsWith(PREFIX);
  }

  /// Returns an SQL condition that does what [#isToken] does.
  public static String isTokenSql(String column) {
    return "starts_with(%s, '%s')".formatted(column, PREFIX);
  }

  /// Returns the cluster keys of the catalog that is calling.
  public static KeyRing keysOfContext() {
    return ofContext().keys();
  }

  KeyRing keys() {
    var keys = ProcessKeyRings.find(keyFile);
    if (keys == null) {
      throw KintsugiException.unavailable(
          "The node has not loaded the cluster key yet. Try again shortly.", FailureReason.CATALOG);
    }
    return keys;
  }

  /// Returns the generation that was active when the data was written, or else the oldest one that
  /// is trusted. Versions that share data thus have the same key, even across a rotation.
  ClusterKey keyOfData(UUID dataId) {
    var generations = keys().generations();
    int written = WriteId.generationOf(dataId.getLeastSignificantBits());
    return requireNonNull(
        generations.get(Math.clamp(written, generations.trustedFrom(), generations.active())));
  }

  String encrypt(ClusterKey key, UUID owner, String value) {
    var bytes = value.getBytes(UTF_8);
    var plaintext =
        ByteBuffer.allocate(Long.BYTES + bytes.length)
            .putLong(owner.getMostSignificantBits() ^ owner.getLeastSignificantBits())
            .put(bytes);
    try {
      var ciphertext = cipherOf(key).encryptDeterministically(plaintext.array(), new byte[0]);
      return PREFIX
          + ClusterKey.formatId(key.keyId())
          + "."
          + Base64.getEncoder().withoutPadding().encodeToString(ciphertext);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("Cannot encrypt a digest", e);
    }
  }

  /// @throws IllegalArgumentException if the token is damaged or its key is unknown
  String decrypt(String token) {
    var key = keys().find(HexFormat.fromHexDigits(token, PREFIX.length(), KEY_ID_END));
    if (key == null) {
      throw new IllegalArgumentException(
          "Digest was encrypted with a key that this node does not have");
    }
    try {
      var ciphertext = Base64.getDecoder().decode(token.substring(KEY_ID_END + 1));
      var plaintext = cipherOf(key).decryptDeterministically(ciphertext, new byte[0]);
      return new String(plaintext, Long.BYTES, plaintext.length - Long.BYTES, UTF_8);
    } catch (GeneralSecurityException e) {
      throw new IllegalArgumentException("Cannot decrypt digest: authentication failed", e);
    }
  }

  private AesSiv cipherOf(ClusterKey key) throws GeneralSecurityException {
    var cipher = ciphers.get(key);
    if (cipher == null) {
      cipher = new AesSiv(key.digestKey());
      ciphers.put(key, cipher);
    }
    return cipher;
  }
}
