package io.kintsugi.driver.smb;

import com.hierynomus.security.AEADBlockCipher;
import com.hierynomus.security.Cipher;
import com.hierynomus.security.DerivationFunction;
import com.hierynomus.security.Mac;
import com.hierynomus.security.MessageDigest;
import com.hierynomus.security.SecurityException;
import com.hierynomus.security.SecurityProvider;
import com.hierynomus.security.bc.BCSecurityProvider;
import com.hierynomus.security.jce.JceSecurityProvider;

/// Supplies SMBJ with hardware-accelerated JDK algorithms for bulk signing and encryption, and with
/// Bouncy Castle for everything else.
final class SmbSecurityProvider implements SecurityProvider {
  private static final String SIGNING = "AesCmac";
  private static final String GCM = "AES/GCM/NoPadding";

  private final SecurityProvider bouncyCastle = new BCSecurityProvider();
  private final SecurityProvider jdk = new JceSecurityProvider();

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
    return (name.equals(GCM) ? jdk : bouncyCastle).getAEADBlockCipher(name);
  }

  @Override
  public DerivationFunction getDerivationFunction(String name) throws SecurityException {
    return bouncyCastle.getDerivationFunction(name);
  }
}
