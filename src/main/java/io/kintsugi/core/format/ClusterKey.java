package io.kintsugi.core.format;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.EnumMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import javax.crypto.KDF;
import javax.crypto.Mac;
import javax.crypto.spec.HKDFParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/// A 256-bit secret: the operator's cluster key, or one of the [KeyGenerations] that it wraps. It
/// is never used directly: a separate key is derived for each [Purpose] with HKDF-SHA-256.
public final class ClusterKey {
  public static final int BYTES = 32;
  public static final int MAC_BYTES = 32;

  private static final String MAC_ALGORITHM = "HmacSHA256";
  private static final Pattern HEX_KEY = Pattern.compile("[0-9A-Fa-f]{64}");
  private static final String ID_INFO = "kintsugi/id/1";
  private static final String DIGEST_INFO = "kintsugi/digest/1";

  private final byte[] secret;
  private final int keyId;
  private final Map<Purpose, SecretKeySpec> derivedKeys = new EnumMap<>(Purpose.class);

  /// Selects a derived key.
  public enum Purpose {
    BLOCK("kintsugi/block/1"),
    FOOTER("kintsugi/footer/1"),
    MARKER("kintsugi/marker/1"),
    JOURNAL("kintsugi/journal/1"),
    WRAP("kintsugi/wrap/1"),
    OBJECT("kintsugi/object/1"),
    FILE("kintsugi/file/1"),
    NONCE("kintsugi/nonce/1"),
    RING("kintsugi/ring/1"),
    LOGIN("kintsugi/login/1");

    private final String info;

    Purpose(String info) {
      this.info = info;
    }
  }

  private ClusterKey(byte[] secret) {
    this.secret = secret;
    keyId = ByteBuffer.wrap(derive(secret, ID_INFO, MAC_BYTES)).getInt();
    for (var purpose : Purpose.values()) {
      derivedKeys.put(
          purpose, new SecretKeySpec(derive(secret, purpose.info, MAC_BYTES), MAC_ALGORITHM));
    }
  }

  public static ClusterKey generate(SecureRandom random) {
    var secret = new byte[BYTES];
    random.nextBytes(secret);
    return new ClusterKey(secret);
  }

  /// Parses 64 hexadecimal digits. The error message never includes the input.
  public static ClusterKey parse(String hex) {
    FormatStrings.require(
        HEX_KEY.matcher(hex).matches(), "Cluster key must be 64 hexadecimal digits");
    return new ClusterKey(HexFormat.of().parseHex(hex));
  }

  /// Returns a public identifier: the first 4 bytes of the HKDF output for `kintsugi/id/1`.
  public int keyId() {
    return keyId;
  }

  /// Formats an id as eight hexadecimal digits.
  public static String formatId(int keyId) {
    return HexFormat.of().toHexDigits(keyId);
  }

  /// Returns the secret as stored in the key file and the recovery phrase.
  public String revealHex() {
    return HexFormat.of().formatHex(secret);
  }

  /// Computes HMAC-SHA-256 with the key derived for `purpose`.
  public byte[] mac(Purpose purpose, byte[] source, int offset, int length) {
    var mac = newMac(purpose);
    mac.update(source, offset, length);
    return mac.doFinal();
  }

  public byte[] mac(Purpose purpose, byte[] source) {
    return mac(purpose, source, 0, source.length);
  }

  Mac newMac(Purpose purpose) {
    try {
      var mac = Mac.getInstance(MAC_ALGORITHM);
      mac.init(derivedKeys.get(purpose));
      return mac;
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(MAC_ALGORITHM + " is not available in this JDK", e);
    }
  }

  SecretKeySpec aesKey(Purpose purpose) {
    return new SecretKeySpec(Objects.requireNonNull(derivedKeys.get(purpose)).getEncoded(), "AES");
  }

  /// Returns the key that wraps the data keys of SSE-S3 objects.
  public byte[] objectWrappingKey() {
    return aesKey(Purpose.OBJECT).getEncoded();
  }

  /// Returns the AES-SIV key for the digests of encrypted objects in the catalog.
  public byte[] digestKey() {
    return derive(secret, DIGEST_INFO, 2 * BYTES);
  }

  /// Checks a MAC in constant time.
  public boolean verifyMac(Purpose purpose, byte[] source, byte[] mac) {
    return MessageDigest.isEqual(mac(purpose, source), mac);
  }

  private static byte[] derive(byte[] secret, String info, int lengthBytes) {
    try {
      var parameters =
          HKDFParameterSpec.ofExtract()
              .addIKM(secret)
              .thenExpand(info.getBytes(StandardCharsets.US_ASCII), lengthBytes);
      return KDF.getInstance("HKDF-SHA256").deriveData(parameters);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("HKDF-SHA256 is not available in this JDK", e);
    }
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof ClusterKey key
        && keyId == key.keyId
        && MessageDigest.isEqual(secret, key.secret);
  }

  @Override
  public int hashCode() {
    return keyId;
  }

  @Override
  public String toString() {
    return "ClusterKey[" + HexFormat.of().toHexDigits(keyId) + "]";
  }
}
