package io.kintsugi.metadata.access;

import static io.kintsugi.core.Arguments.require;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.checksum.Digests;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.text.Normalizer;
import java.util.Base64;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.bouncycastle.crypto.generators.Argon2BytesGenerator;
import org.bouncycastle.crypto.params.Argon2Parameters;

/// Hashes passwords with Argon2id (RFC 9106). A hash is a PHC string, which names its own cost, so
/// that the cost can be raised later. Hashing takes tens of milliseconds of CPU time.
final class PasswordHash {
  static final int MIN_CHARS = 12;
  static final int MAX_CHARS = 256;

  /// One of the settings that OWASP recommends, chosen to fit beside the budgets of a small heap.
  private static final String COST = "m=12288,t=3,p=1";

  private static final String PREFIX = "$argon2id$v=19$";
  private static final String SECRET_PREFIX = "$secret$";
  private static final int SALT_BYTES = 16;
  private static final int HASH_BYTES = 32;
  private static final Pattern FORMAT =
      Pattern.compile(
          Pattern.quote(PREFIX) + "m=(\\d+),t=(\\d+),p=(\\d+)\\$([\\w+/]+)\\$([\\w+/]+)");

  /// Matches no password, and takes as long to check as a real hash.
  static final String UNMATCHABLE = format(new byte[SALT_BYTES], new byte[HASH_BYTES]);

  private PasswordHash() {}

  /// Throws INVALID_REQUEST if the password is not acceptable as a new one.
  static void requireValid(String field, String password) {
    int length = password.codePointCount(0, password.length());
    if (length < MIN_CHARS || length > MAX_CHARS) {
      throw AccessValidator.invalid(
          field, "must have %d to %d characters".formatted(MIN_CHARS, MAX_CHARS));
    }
  }

  static String create(String password) {
    var salt = new byte[SALT_BYTES];
    new SecureRandom().nextBytes(salt);
    return format(salt, derive(password, parse(format(salt, new byte[HASH_BYTES]))));
  }

  /// Stands for a secret that is stored elsewhere. The result is never stored.
  static String ofSecret(String secret) {
    return SECRET_PREFIX + Digests.sha256Hex(secret);
  }

  static boolean matches(String password, String hash) {
    if (hash.startsWith(SECRET_PREFIX)) {
      // Takes the usual time, so that a client cannot tell which users exist.
      return !matches(password, UNMATCHABLE)
          && Digests.constantTimeEquals(ofSecret(password), hash);
    }
    var fields = parse(hash);
    return MessageDigest.isEqual(derive(password, fields), decode(fields.group(5)));
  }

  /// Keyboards differ in how they compose the same character, so the password is normalized.
  private static byte[] derive(String password, MatchResult fields) {
    var generator = new Argon2BytesGenerator();
    generator.init(
        new Argon2Parameters.Builder(Argon2Parameters.ARGON2_id)
            .withVersion(Argon2Parameters.ARGON2_VERSION_13)
            .withMemoryAsKB(Integer.parseInt(fields.group(1)))
            .withIterations(Integer.parseInt(fields.group(2)))
            .withParallelism(Integer.parseInt(fields.group(3)))
            .withSalt(decode(fields.group(4)))
            .build());
    var derived = new byte[decode(fields.group(5)).length];
    generator.generateBytes(
        Normalizer.normalize(password, Normalizer.Form.NFKC).getBytes(UTF_8), derived);
    return derived;
  }

  private static MatchResult parse(String hash) {
    var fields = FORMAT.matcher(hash);
    require(fields.matches(), "The stored password is not an Argon2id hash");
    return fields;
  }

  private static byte[] decode(String text) {
    return Base64.getDecoder().decode(text);
  }

  private static String format(byte[] salt, byte[] hash) {
    var base64 = Base64.getEncoder().withoutPadding();
    return PREFIX + COST + "$" + base64.encodeToString(salt) + "$" + base64.encodeToString(hash);
  }
}
