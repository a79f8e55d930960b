package io.kintsugi.common.checksum;

import io.kintsugi.core.Pure;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.regex.Pattern;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/// Helpers for the digest algorithms that every JDK provides.
@Pure
public final class Digests {
  public static final String EMPTY_SHA256 =
      "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

  private static final Pattern LOWER_CASE_HEX = Pattern.compile("[0-9a-f]*");

  /// Every request needs these two, and a copy is much cheaper than a search of the providers.
  private static final MessageDigest SHA256 = newDigest("SHA-256");

  private static final Mac HMAC_SHA256 = newMac("HmacSHA256", new byte[1]);

  private Digests() {}

  public static MessageDigest newDigest(String algorithm) {
    try {
      return MessageDigest.getInstance(algorithm);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("this JDK lacks " + algorithm, e);
    }
  }

  public static String sha256Hex(String text) {
    try {
      var digest = (MessageDigest) SHA256.clone();
      return HexFormat.of().formatHex(digest.digest(text.getBytes(StandardCharsets.UTF_8)));
    } catch (CloneNotSupportedException e) {
      throw new IllegalStateException("SHA-256 cannot be copied in this JDK", e);
    }
  }

  public static byte[] hmacSha256(byte[] key, String text) {
    try {
      var mac = (Mac) HMAC_SHA256.clone();
      mac.init(new SecretKeySpec(key, mac.getAlgorithm()));
      return mac.doFinal(text.getBytes(StandardCharsets.UTF_8));
    } catch (CloneNotSupportedException | GeneralSecurityException e) {
      throw new IllegalStateException("HmacSHA256 cannot be copied in this JDK", e);
    }
  }

  public static boolean isLowerCaseHex(String text, int length) {
    return text.length() == length && LOWER_CASE_HEX.matcher(text).matches();
  }

  public static boolean constantTimeEquals(String expected, String actual) {
    return MessageDigest.isEqual(
        expected.getBytes(StandardCharsets.UTF_8), actual.getBytes(StandardCharsets.UTF_8));
  }

  /// Returns a MAC, such as `HmacSHA256`, that is initialized with the key.
  public static Mac newMac(String algorithm, byte[] key) {
    try {
      var mac = Mac.getInstance(algorithm);
      mac.init(new SecretKeySpec(key, algorithm));
      return mac;
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(algorithm + " is not available in this JDK", e);
    }
  }
}
