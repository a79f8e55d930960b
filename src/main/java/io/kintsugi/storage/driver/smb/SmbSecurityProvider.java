package io.kintsugi.storage.driver.smb;

import com.hierynomus.security.AEADBlockCipher;
import com.hierynomus.security.Cipher;
import com.hierynomus.security.DerivationFunction;
import com.hierynomus.security.Mac;
import com.hierynomus.security.MessageDigest;
import com.hierynomus.security.SecurityException;
import com.hierynomus.security.SecurityProvider;
import com.hierynomus.security.bc.BCSecurityProvider;
import com.hierynomus.security.jce.JceSecurityProvider;
import java.io.ByteArrayOutputStream;
import javax.crypto.spec.GCMParameterSpec;

/// Supplies SMBJ with hardware-accelerated JDK algorithms for bulk signing and encryption, and with
/// Bouncy Castle for everything else. The cipher is also the only place where a decrypted response
/// can be validated before SMBJ parses it.
final class SmbSecurityProvider implements SecurityProvider {
  private static final String SIGNING = "AesCmac";
  private static final String GCM = "AES/GCM/NoPadding";

  private final SecurityProvider bouncyCastle = new BCSecurityProvider();
  private final SecurityProvider jdk = new JceSecurityProvider();
  private final SmbResponseValidator validator;

  SmbSecurityProvider(SmbResponseValidator validator) {
    this.validator = validator;
  }

  @Override
  public MessageDigest getDigest(String name) throws SecurityException {
    return bouncyCastle.getDigest(name);
  }

  @Override
  public Mac getMac(String name) throws SecurityException {
    return name.equals(SIGNING) ? new AesCmac() : bouncyCastle.getMac(name);
  }

  @Override
  public Cipher getCipher(String name) throws SecurityException {
    return bouncyCastle.getCipher(name);
  }

  @Override
  public AEADBlockCipher getAEADBlockCipher(String name) throws SecurityException {
    return new ValidatingCipher((name.equals(GCM) ? jdk : bouncyCastle).getAEADBlockCipher(name));
  }

  /// When decrypting, holds the plaintext back until it is authenticated and validated.
  private final class ValidatingCipher implements AEADBlockCipher {
    private final AEADBlockCipher cipher;
    private final ByteArrayOutputStream plaintext = new ByteArrayOutputStream();
    private boolean decrypting;

    ValidatingCipher(AEADBlockCipher cipher) {
      this.cipher = cipher;
    }

    @Override
    public void init(Cipher.CryptMode mode, byte[] key, GCMParameterSpec parameters)
        throws SecurityException {
      decrypting = mode == Cipher.CryptMode.DECRYPT;
      plaintext.reset();
      cipher.init(mode, key, parameters);
    }

    @Override
    public void updateAAD(byte[] bytes, int offset, int length) throws SecurityException {
      cipher.updateAAD(bytes, offset, length);
    }

    @Override
    public byte[] update(byte[] bytes, int offset, int length) throws SecurityException {
      var output = cipher.update(bytes, offset, length);
      if (!decrypting) {
        return output;
      }
      if (output != null) {
        plaintext.writeBytes(output);
      }
      return new byte[0];
    }

    @Override
    public byte[] doFinal(byte[] bytes, int offset, int length) throws SecurityException {
      var output = cipher.doFinal(bytes, offset, length);
      if (!decrypting) {
        return output;
      }
      if (plaintext.size() > 0) {
        plaintext.writeBytes(output);
        output = plaintext.toByteArray();
      }
      validator.checkDecrypted(output);
      return output;
    }

    @Override
    public void reset() {
      plaintext.reset();
      cipher.reset();
    }
  }

  @Override
  public DerivationFunction getDerivationFunction(String name) throws SecurityException {
    return bouncyCastle.getDerivationFunction(name);
  }
}
