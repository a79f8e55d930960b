package io.kintsugi.common.sql.embedded;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Base64;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/// Derives what PostgreSQL stores of a password (RFC 5802), with one iteration instead of 4,096.
///
/// Iterations slow down the guessing of weak passwords. They add nothing to one of 256 random bits,
/// but a node would repeat them for each of the dozens of connections that it opens while starting.
final class ScramVerifier {
  private static final int SALT_BYTES = 16;

  private ScramVerifier() {}

  /// PostgreSQL accepts the result wherever it accepts a new password.
  static String of(String randomPassword) {
    var salt = new byte[SALT_BYTES];
    new SecureRandom().nextBytes(salt);
    var firstBlock = ByteBuffer.allocate(SALT_BYTES + Integer.BYTES).put(salt).putInt(1).array();
    var base64 = Base64.getEncoder();
    try {
      var salted = hmac(randomPassword.getBytes(US_ASCII), firstBlock);
      var clientKey = hmac(salted, "Client Key".getBytes(US_ASCII));
      return "SCRAM-SHA-256$1:%s$%s:%s"
          .formatted(
              base64.encodeToString(salt),
              base64.encodeToString(MessageDigest.getInstance("SHA-256").digest(clientKey)),
              base64.encodeToString(hmac(salted, "Server Key".getBytes(US_ASCII))));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("This Java runtime lacks SHA-256", e);
    }
  }

  private static byte[] hmac(byte[] key, byte[] data) throws GeneralSecurityException {
    var mac = Mac.getInstance("HmacSHA256");
    mac.init(new SecretKeySpec(key, "HmacSHA256"));
    return mac.doFinal(data);
  }
}
