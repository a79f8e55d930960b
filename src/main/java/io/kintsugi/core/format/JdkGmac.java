package io.kintsugi.core.format;

import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/// [Gmac] from the JDK's default provider.
final class JdkGmac extends Gmac {
  private @Nullable SecretKeySpec secretKey;

  @Override
  void setKey(byte[] key) {
    secretKey = new SecretKeySpec(key, "AES");
  }

  /// Creates a cipher for each call, because one refuses to use the same nonce twice in a row.
  @Override
  byte[] hash(byte[] nonce, ByteBuffer data) {
    try {
      var cipher = Cipher.getInstance("AES/GCM/NoPadding");
      cipher.init(Cipher.ENCRYPT_MODE, secretKey, new GCMParameterSpec(8 * HASH_BYTES, nonce));
      cipher.updateAAD(data.duplicate());
      return cipher.doFinal();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("AES-GCM is not available in this JDK", e);
    }
  }
}
