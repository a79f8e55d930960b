package io.kintsugi.core.format;

import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;

/// Encrypts secrets with AES-256-GCM, using a key derived from the cluster key and a random nonce.
///
/// The purpose is authenticated as associated data, so one secret cannot be substituted for
/// another. The text form is `w1.<key id>.<base64 of nonce and ciphertext>`.
public final class SecretCipher {
  private static final String CIPHER = "AES/GCM/NoPadding";
  private static final String PREFIX = "w1.";
  private static final int NONCE_BYTES = 12;
  private static final int TAG_BITS = 128;
  private static final int ID_CHARS = 8;
  private static final SecureRandom RANDOM = new SecureRandom();

  private SecretCipher() {}

  /// Encrypts with the current key.
  public static String wrap(KeyRing keys, String purpose, byte[] plaintext) {
    var nonce = new byte[NONCE_BYTES];
    RANDOM.nextBytes(nonce);
    var key = keys.current();
    try {
      var ciphertext = newCipher(Cipher.ENCRYPT_MODE, key, purpose, nonce).doFinal(plaintext);
      var payload = Arrays.copyOf(nonce, NONCE_BYTES + ciphertext.length);
      System.arraycopy(ciphertext, 0, payload, NONCE_BYTES, ciphertext.length);
      return PREFIX
          + HexFormat.of().toHexDigits(key.keyId())
          + "."
          + Base64.getEncoder().encodeToString(payload);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(CIPHER + " is not available in this JDK", e);
    }
  }

  /// Decrypts a secret.
  ///
  /// @throws IllegalArgumentException if the text is malformed, its key is unknown or
  ///   authentication fails; the message never includes the secret
  public static byte[] unwrap(KeyRing keys, String purpose, String text) {
    int dot = PREFIX.length() + ID_CHARS;
    FormatStrings.require(
        text.startsWith(PREFIX) && text.length() > dot && text.charAt(dot) == '.',
        "Malformed encrypted secret");
    int keyId = HexFormat.fromHexDigits(text, PREFIX.length(), dot);
    var key = keys.find(keyId);
    if (key == null) {
      throw new IllegalArgumentException(
          "Secret was encrypted with a key that this node does not have");
    }
    var payload = Base64.getDecoder().decode(text.substring(dot + 1));
    FormatStrings.require(payload.length > NONCE_BYTES, "Malformed encrypted secret");
    try {
      return newCipher(Cipher.DECRYPT_MODE, key, purpose, Arrays.copyOf(payload, NONCE_BYTES))
          .doFinal(payload, NONCE_BYTES, payload.length - NONCE_BYTES);
    } catch (GeneralSecurityException e) {
      throw new IllegalArgumentException("Cannot decrypt secret: authentication failed", e);
    }
  }

  private static Cipher newCipher(int mode, ClusterKey key, String purpose, byte[] nonce)
      throws GeneralSecurityException {
    var cipher = Cipher.getInstance(CIPHER);
    cipher.init(mode, key.wrappingKey(), new GCMParameterSpec(TAG_BITS, nonce));
    cipher.updateAAD(purpose.getBytes(StandardCharsets.UTF_8));
    return cipher;
  }
}
