package io.kintsugi.core.format;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;

/// Encrypts secrets with AES-256-GCM, under the current key generation.
///
/// The text form is `w1.<key id>.<base64 of purpose, nonce and ciphertext>`. The purpose is stored
/// as a digest and authenticated, so one secret cannot be substituted for another, and any secret
/// can be [rewrapped][#rewrap] without knowing what it is for.
public final class SecretCipher {
  private static final String CIPHER = "AES/GCM/NoPadding";
  static final String PREFIX = "w1.";
  private static final int PURPOSE_BYTES = 16;
  private static final int NONCE_BYTES = 12;
  private static final int HEADER_BYTES = PURPOSE_BYTES + NONCE_BYTES;
  private static final int TAG_BITS = 128;
  private static final int ID_CHARS = 8;
  private static final SecureRandom RANDOM = new SecureRandom();

  /// A list of keys decrypts thousands of secrets, and a new cipher costs more than its use.
  private static final ThreadLocal<Cipher> DECRYPTERS = new ThreadLocal<>();

  private SecretCipher() {}

  public static String wrap(KeyRing keys, String purpose, byte[] plaintext) {
    return wrap(keys.current(), purpose, plaintext);
  }

  static String wrap(ClusterKey key, String purpose, byte[] plaintext) {
    return encrypt(key, sha256(purpose), plaintext);
  }

  /// Returns the length of the text that a plaintext of this size is wrapped into.
  static int textChars(int plaintextBytes) {
    int payloadBytes = HEADER_BYTES + plaintextBytes + TAG_BITS / Byte.SIZE;
    return PREFIX.length() + ID_CHARS + 1 + Math.ceilDiv(payloadBytes, 3) * 4;
  }

  /// Decrypts a secret.
  ///
  /// @throws IllegalArgumentException if the text is malformed, its key is unknown or
  ///   authentication fails; the message never includes the secret
  public static byte[] unwrap(KeyRing keys, String purpose, String text) {
    var payload = payload(text);
    FormatStrings.require(
        Arrays.equals(payload, 0, PURPOSE_BYTES, sha256(purpose), 0, PURPOSE_BYTES),
        "Cannot decrypt secret: authentication failed");
    return decrypt(keys, text, payload);
  }

  /// Returns whether two encrypted secrets are equal, whatever their purposes. One that cannot be
  /// decrypted equals no other.
  public static boolean haveSamePlaintext(KeyRing keys, String first, String second) {
    try {
      return first.equals(second)
          || MessageDigest.isEqual(
              decrypt(keys, first, payload(first)), decrypt(keys, second, payload(second)));
    } catch (IllegalArgumentException _) {
      return false;
    }
  }

  /// Like [#unwrap], for a text that a client presents. Refuses a generation that has leaked.
  public static byte[] unwrapPresented(KeyRing keys, String purpose, String text) {
    var plaintext = unwrap(keys, purpose, text);
    FormatStrings.require(
        keys.generations().withoutUntrusted().find(keyId(text)) != null,
        "Secret was encrypted with a key that is being retired");
    return plaintext;
  }

  /// Encrypts a secret again with the current generation. Fails like [#unwrap].
  public static String rewrap(KeyRing keys, String text) {
    var payload = payload(text);
    return encrypt(keys.current(), payload, decrypt(keys, text, payload));
  }

  /// Returns how the texts of this key begin.
  public static String prefix(ClusterKey key) {
    return PREFIX + ClusterKey.formatId(key.keyId()) + ".";
  }

  /// The nonce depends on the message too, because a virtual machine that is resumed twice from one
  /// snapshot can draw the same random bytes.
  private static String encrypt(ClusterKey key, byte[] purposeDigest, byte[] plaintext) {
    var header = new byte[HEADER_BYTES];
    RANDOM.nextBytes(header);
    System.arraycopy(purposeDigest, 0, header, 0, PURPOSE_BYTES);
    var mac = key.newMac(ClusterKey.Purpose.NONCE);
    mac.update(header);
    System.arraycopy(mac.doFinal(plaintext), 0, header, PURPOSE_BYTES, NONCE_BYTES);
    try {
      var ciphertext =
          init(Cipher.getInstance(CIPHER), Cipher.ENCRYPT_MODE, key, header).doFinal(plaintext);
      var payload = ByteBuffer.allocate(HEADER_BYTES + ciphertext.length);
      return prefix(key)
          + Base64.getEncoder().encodeToString(payload.put(header).put(ciphertext).array());
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(CIPHER + " is not available in this JDK", e);
    }
  }

  private static byte[] payload(String text) {
    int dot = PREFIX.length() + ID_CHARS;
    FormatStrings.require(
        text.startsWith(PREFIX) && text.length() > dot && text.charAt(dot) == '.',
        "Malformed encrypted secret");
    var payload = Base64.getDecoder().decode(text.substring(dot + 1));
    FormatStrings.require(
        payload.length >= HEADER_BYTES + TAG_BITS / Byte.SIZE, "Malformed encrypted secret");
    return payload;
  }

  private static int keyId(String text) {
    return HexFormat.fromHexDigits(text, PREFIX.length(), PREFIX.length() + ID_CHARS);
  }

  private static byte[] decrypt(KeyRing keys, String text, byte[] payload) {
    var key = keys.find(keyId(text));
    if (key == null) {
      throw new IllegalArgumentException(
          "Secret was encrypted with a key that this node does not have");
    }
    try {
      if (DECRYPTERS.get() == null) {
        DECRYPTERS.set(Cipher.getInstance(CIPHER));
      }
      return init(DECRYPTERS.get(), Cipher.DECRYPT_MODE, key, payload)
          .doFinal(payload, HEADER_BYTES, payload.length - HEADER_BYTES);
    } catch (GeneralSecurityException e) {
      throw new IllegalArgumentException("Cannot decrypt secret: authentication failed", e);
    }
  }

  private static Cipher init(Cipher cipher, int mode, ClusterKey key, byte[] header)
      throws GeneralSecurityException {
    var nonce = new GCMParameterSpec(TAG_BITS, header, PURPOSE_BYTES, NONCE_BYTES);
    cipher.init(mode, key.aesKey(ClusterKey.Purpose.WRAP), nonce);
    cipher.updateAAD(header, 0, PURPOSE_BYTES);
    return cipher;
  }

  static byte[] sha256(String text) {
    return ShardDigest.newSha256().digest(text.getBytes(StandardCharsets.UTF_8));
  }
}
