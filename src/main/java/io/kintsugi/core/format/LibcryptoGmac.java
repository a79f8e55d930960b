package io.kintsugi.core.format;

import static java.lang.foreign.MemorySegment.NULL;
import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// [Gmac] from OpenSSL's libcrypto, through the foreign function API.
///
/// Implementation note: the calls are *critical*, so they read arrays without a copy. A collection
/// waits for them, which is harmless because the longest input takes about 20 microseconds.
// The native calls are safe only because the descriptors match OpenSSL's signatures.
@SuppressWarnings("restricted")
final class LibcryptoGmac extends Gmac {
  private static final int EVP_CTRL_GCM_GET_TAG = 0x10;

  /// Otherwise the library frees its state when the process exits, while threads still use it.
  private static final long OPENSSL_INIT_NO_ATEXIT = 0x80000;

  private static final boolean AVAILABLE = matchesJdk();

  private final MemorySegment context;
  private final MemorySegment outputLength = Arena.ofAuto().allocate(JAVA_INT);

  LibcryptoGmac() {
    try {
      check((int) Evp.INIT_LIBRARY.invokeExact(OPENSSL_INIT_NO_ATEXIT, NULL));
      var created = (MemorySegment) Evp.NEW.invokeExact();
      check(created.address() == 0 ? 0 : 1);
      context = created.reinterpret(Arena.ofAuto(), LibcryptoGmac::free);
      var cipher = (MemorySegment) Evp.AES_256_GCM.invokeExact();
      check((int) Evp.INIT.invokeExact(context, cipher, NULL, NULL, NULL));
    } catch (Throwable e) {
      throw failure(e);
    }
  }

  static boolean isAvailable() {
    return AVAILABLE;
  }

  private static boolean matchesJdk() {
    try {
      if (Arrays.equals(hashSample(new LibcryptoGmac()), hashSample(new JdkGmac()))) {
        return true;
      }
      logger().warn("Not using libcrypto, because it failed its self-test");
    } catch (IllegalStateException e) {
      logger().debug("Cannot use libcrypto", e);
    }
    return false;
  }

  /// Not a field, because `kintsugi extract` would then set up logging for nothing.
  private static Logger logger() {
    return LoggerFactory.getLogger(LibcryptoGmac.class);
  }

  private static byte[] hashSample(Gmac gmac) {
    var sample = new byte[1000];
    new Random(1).nextBytes(sample);
    gmac.setKey(Arrays.copyOf(sample, ClusterKey.BYTES));
    return gmac.hash(Arrays.copyOf(sample, NONCE_BYTES), ByteBuffer.wrap(sample));
  }

  @Override
  void setKey(byte[] key) {
    try {
      check((int) Evp.INIT.invokeExact(context, NULL, NULL, MemorySegment.ofArray(key), NULL));
    } catch (Throwable e) {
      throw failure(e);
    }
  }

  @Override
  byte[] hash(byte[] nonce, ByteBuffer data) {
    var hash = new byte[HASH_BYTES];
    var output = MemorySegment.ofArray(hash);
    var input = MemorySegment.ofBuffer(data);
    try {
      check((int) Evp.INIT.invokeExact(context, NULL, NULL, NULL, MemorySegment.ofArray(nonce)));
      check((int) Evp.UPDATE.invokeExact(context, NULL, outputLength, input, data.remaining()));
      check((int) Evp.FINAL.invokeExact(context, output, outputLength));
      check((int) Evp.CONTROL.invokeExact(context, EVP_CTRL_GCM_GET_TAG, HASH_BYTES, output));
    } catch (Throwable e) {
      throw failure(e);
    }
    return hash;
  }

  static void free(MemorySegment context) {
    try {
      Evp.FREE.invokeExact(context);
    } catch (Throwable e) {
      throw failure(e);
    }
  }

  static void check(int result) {
    if (result != 1) {
      throw new IllegalStateException("The library returned an error");
    }
  }

  static IllegalStateException failure(Throwable cause) {
    return new IllegalStateException("Failed to call libcrypto", cause);
  }

  /// The downcall handles. This class fails to initialize if the library is missing.
  static final class Evp {
    static final MethodHandle INIT_LIBRARY =
        find("OPENSSL_init_crypto", FunctionDescriptor.of(JAVA_INT, JAVA_LONG, ADDRESS));
    static final MethodHandle NEW = find("EVP_CIPHER_CTX_new", FunctionDescriptor.of(ADDRESS));
    static final MethodHandle FREE =
        find("EVP_CIPHER_CTX_free", FunctionDescriptor.ofVoid(ADDRESS));
    static final MethodHandle AES_256_GCM = find("EVP_aes_256_gcm", FunctionDescriptor.of(ADDRESS));
    static final MethodHandle INIT =
        findCritical("EVP_EncryptInit_ex", ADDRESS, ADDRESS, ADDRESS, ADDRESS, ADDRESS);
    static final MethodHandle UPDATE =
        findCritical("EVP_EncryptUpdate", ADDRESS, ADDRESS, ADDRESS, ADDRESS, JAVA_INT);
    static final MethodHandle FINAL =
        findCritical("EVP_EncryptFinal_ex", ADDRESS, ADDRESS, ADDRESS);
    static final MethodHandle CONTROL =
        findCritical("EVP_CIPHER_CTX_ctrl", ADDRESS, JAVA_INT, JAVA_INT, ADDRESS);

    static final MethodHandle AES_256_XTS = find("EVP_aes_256_xts", FunctionDescriptor.of(ADDRESS));
    static final MethodHandle CIPHER_INIT =
        findCritical("EVP_CipherInit_ex", ADDRESS, ADDRESS, ADDRESS, ADDRESS, ADDRESS, JAVA_INT);
    static final MethodHandle CIPHER_UPDATE =
        findCritical("EVP_CipherUpdate", ADDRESS, ADDRESS, ADDRESS, ADDRESS, JAVA_INT);

    private static MethodHandle findCritical(String name, MemoryLayout... parameters) {
      return find(name, FunctionDescriptor.of(JAVA_INT, parameters), Linker.Option.critical(true));
    }

    private static MethodHandle find(
        String name, FunctionDescriptor signature, Linker.Option... options) {
      var library = SymbolLookup.libraryLookup("libcrypto.so.3", Arena.global());
      return Linker.nativeLinker().downcallHandle(library.findOrThrow(name), signature, options);
    }
  }
}
