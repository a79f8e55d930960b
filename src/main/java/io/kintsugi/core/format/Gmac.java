package io.kintsugi.core.format;

import java.nio.ByteBuffer;

/// AES-256-GMAC (NIST SP 800-38D): AES-GCM with only associated data. An instance belongs to one
/// thread.
///
/// The system's libcrypto is used if it is installed, because the JDK copies its input and needs
/// three to four times as long. Both give the same bytes.
public abstract sealed class Gmac permits JdkGmac, LibcryptoGmac {
  public static final String LIBCRYPTO = "libcrypto";

  static final int NONCE_BYTES = 12;
  static final int HASH_BYTES = 16;

  /// Enough calls for the optimizing compiler, without which the JDK's GMAC is ten times slower.
  private static final int WARM_UP_CALLS = 30_000;

  Gmac() {}

  /// Sets the 32-byte key of the following calls.
  abstract void setKey(byte[] key);

  /// Hashes the buffer's remaining bytes without changing its position.
  abstract byte[] hash(byte[] nonce, ByteBuffer data);

  static Gmac create() {
    return LibcryptoGmac.isAvailable() ? new LibcryptoGmac() : new JdkGmac();
  }

  /// Returns `libcrypto` or `jdk`. The first call loads the library and blocks.
  public static String providerName() {
    return LibcryptoGmac.isAvailable() ? LIBCRYPTO : "jdk";
  }

  /// Brings the provider up to speed before the first request needs it. Blocks for up to a second.
  public static void warmUp() {
    var gmac = create();
    gmac.setKey(new byte[ClusterKey.BYTES]);
    var data = ByteBuffer.allocate(1024);
    for (int i = gmac instanceof JdkGmac ? WARM_UP_CALLS : 1; i > 0; i--) {
      gmac.hash(new byte[NONCE_BYTES], data);
    }
  }
}
