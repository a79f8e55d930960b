package io.kintsugi.core.format;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Pattern;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;

/// A cluster key, encrypted by [SecretCipher] with a key that is derived from a password.
///
/// The text form is `kw1:<key id>:<iterations>:<salt>:<encrypted secret>`.
///
/// @param keyId tells which key this is, without the password
public record WrappedClusterKey(int keyId, Derivation derivation, String ciphertext) {
  private static final String PURPOSE = "cluster-key";
  private static final Pattern FORMAT =
      Pattern.compile("kw1:([0-9a-f]{8}):([1-9][0-9]{0,6}):([0-9a-f]{32}):(\\p{Graph}+)");

  /// The parameters of PBKDF2-HMAC-SHA-256.
  public record Derivation(int iterations, String saltHex) {
    /// What OWASP recommends.
    public static final int ITERATIONS = 600_000;

    private static final int SALT_BYTES = 16;

    public static Derivation generate(int iterations, SecureRandom random) {
      var salt = new byte[SALT_BYTES];
      random.nextBytes(salt);
      return new Derivation(iterations, HexFormat.of().formatHex(salt));
    }

    /// Takes a few tenths of a second of CPU time.
    public ClusterKey derive(String password) {
      var salt = HexFormat.of().parseHex(saltHex);
      var spec = new PBEKeySpec(password.toCharArray(), salt, iterations, ClusterKey.BYTES * 8);
      try {
        var key = SecretKeyFactory.getInstance("PBKDF2WithHmacSHA256").generateSecret(spec);
        return ClusterKey.parse(HexFormat.of().formatHex(key.getEncoded()));
      } catch (GeneralSecurityException e) {
        throw new IllegalStateException("PBKDF2 is not available in this JDK", e);
      }
    }
  }

  /// Encrypts a key with `wrappingKey`, which `derivation` gives for the password.
  public static WrappedClusterKey wrap(
      ClusterKey key, Derivation derivation, ClusterKey wrappingKey) {
    var secret = key.revealHex().getBytes(US_ASCII);
    return new WrappedClusterKey(
        key.keyId(), derivation, SecretCipher.wrap(KeyRing.of(wrappingKey), PURPOSE, secret));
  }

  /// Returns nothing for a text of another form.
  public static Optional<WrappedClusterKey> parse(String text) {
    var fields = FORMAT.matcher(text);
    return fields.matches()
        ? Optional.of(
            new WrappedClusterKey(
                HexFormat.fromHexDigits(fields.group(1)),
                new Derivation(Integer.parseInt(fields.group(2)), fields.group(3)),
                fields.group(4)))
        : Optional.empty();
  }

  /// Returns nothing for a wrong password, and if the text is damaged.
  public Optional<ClusterKey> unwrap(ClusterKey wrappingKey) {
    try {
      var secret = SecretCipher.unwrap(KeyRing.of(wrappingKey), PURPOSE, ciphertext);
      return Optional.of(ClusterKey.parse(new String(secret, US_ASCII)))
          .filter(key -> key.keyId() == keyId);
    } catch (IllegalArgumentException _) {
      return Optional.empty();
    }
  }

  public String encode() {
    return "kw1:%s:%s:%s:%s"
        .formatted(
            ClusterKey.formatId(keyId), derivation.iterations(), derivation.saltHex(), ciphertext);
  }
}
