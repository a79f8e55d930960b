package io.kintsugi.gateway.s3.auth;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.KintsugiException;
import io.vertx.core.buffer.Buffer;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.security.spec.AlgorithmParameterSpec;
import java.util.Arrays;
import javax.crypto.Cipher;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.IvParameterSpec;
import javax.crypto.spec.PBEKeySpec;
import javax.crypto.spec.SecretKeySpec;
import org.bouncycastle.crypto.generators.Argon2BytesGenerator;
import org.bouncycastle.crypto.params.Argon2Parameters;

/// Encrypts and decrypts the bodies of MinIO's admin API with the caller's secret key.
///
/// A body is a salt of 32 bytes, the id of an algorithm, a nonce of 8 bytes, and fragments of 16
/// KiB that each end in a tag. The fragment's number, in little-endian order, completes its nonce.
/// Its associated data is a flag for the last fragment, followed by the tag of an empty fragment 0.
/// Both directions block for tens or hundreds of milliseconds.
public final class AdminBodyCipher {
  /// The heap that decrypting takes, because clients derive their key with Argon2id.
  public static final int MEMORY_BYTES = 64 << 20;

  private static final byte ARGON2_AES = 0;
  private static final byte ARGON2_CHACHA = 1;
  private static final byte PBKDF2_AES = 2;
  private static final int SALT_BYTES = 32;
  private static final int HEADER_BYTES = SALT_BYTES + 1 + 8;
  private static final int FRAGMENT_BYTES = 16 * 1024;
  private static final int TAG_BYTES = 16;

  private final String secret;

  AdminBodyCipher(String secret) {
    this.secret = secret;
  }

  /// Chooses PBKDF2, which needs no memory.
  public byte[] encrypt(byte[] plain) throws GeneralSecurityException {
    var header = new byte[HEADER_BYTES];
    new SecureRandom().nextBytes(header);
    header[SALT_BYTES] = PBKDF2_AES;
    return Buffer.buffer(header).appendBytes(apply(Cipher.ENCRYPT_MODE, header, plain)).getBytes();
  }

  /// Throws INVALID_REQUEST unless the body was encrypted with this secret and is complete.
  public byte[] decrypt(byte[] body) {
    try {
      if (body.length < HEADER_BYTES + TAG_BYTES) {
        throw new GeneralSecurityException("too short");
      }
      return apply(Cipher.DECRYPT_MODE, body, Arrays.copyOfRange(body, HEADER_BYTES, body.length));
    } catch (GeneralSecurityException e) {
      throw KintsugiException.invalid("The body is not encrypted with the caller's secret key.")
          .withCause(e);
    }
  }

  private byte[] apply(int mode, byte[] header, byte[] input) throws GeneralSecurityException {
    var key = deriveKey(header[SALT_BYTES], Arrays.copyOf(header, SALT_BYTES));
    var streamTag = cipher(Cipher.ENCRYPT_MODE, header, key, 0).doFinal();
    int step = FRAGMENT_BYTES + (mode == Cipher.DECRYPT_MODE ? TAG_BYTES : 0);
    var output = Buffer.buffer();
    int count = Math.max(1, Math.ceilDiv(input.length, step));
    for (int i = 0; i < count; i++) {
      var cipher = cipher(mode, header, key, i + 1);
      cipher.updateAAD(new byte[] {(byte) (i == count - 1 ? 0x80 : 0)});
      cipher.updateAAD(streamTag);
      output.appendBytes(cipher.doFinal(input, i * step, Math.min(step, input.length - i * step)));
    }
    return output.getBytes();
  }

  private static Cipher cipher(int mode, byte[] header, byte[] key, int fragment)
      throws GeneralSecurityException {
    var nonce =
        Buffer.buffer().appendBytes(header, SALT_BYTES + 1, 8).appendIntLE(fragment).getBytes();
    boolean chacha = header[SALT_BYTES] == ARGON2_CHACHA;
    var cipher = Cipher.getInstance(chacha ? "ChaCha20-Poly1305" : "AES/GCM/NoPadding");
    AlgorithmParameterSpec parameters =
        chacha ? new IvParameterSpec(nonce) : new GCMParameterSpec(8 * TAG_BYTES, nonce);
    cipher.init(mode, new SecretKeySpec(key, chacha ? "ChaCha20" : "AES"), parameters);
    return cipher;
  }

  private byte[] deriveKey(byte algorithm, byte[] salt) throws GeneralSecurityException {
    if (algorithm == PBKDF2_AES) {
      return SecretKeyFactory.getInstance("PBKDF2WithHmacSHA256")
          .generateSecret(new PBEKeySpec(secret.toCharArray(), salt, 8_192, 256))
          .getEncoded();
    }
    if (algorithm != ARGON2_AES && algorithm != ARGON2_CHACHA) {
      throw new GeneralSecurityException("unknown algorithm");
    }
    var generator = new Argon2BytesGenerator();
    generator.init(
        new Argon2Parameters.Builder(Argon2Parameters.ARGON2_id)
            .withVersion(Argon2Parameters.ARGON2_VERSION_13)
            .withMemoryAsKB(MEMORY_BYTES >> 10)
            .withIterations(1)
            .withParallelism(4)
            .withSalt(salt)
            .build());
    var key = new byte[32];
    generator.generateBytes(secret.getBytes(UTF_8), key);
    return key;
  }
}
