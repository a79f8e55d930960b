package io.kintsugi.common.encryption;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.crypto.tink.subtle.AesGcmHkdfStreaming;
import com.google.crypto.tink.subtle.Random;
import com.google.crypto.tink.subtle.StreamSegmentDecrypter;
import com.google.crypto.tink.subtle.StreamSegmentEncrypter;
import io.kintsugi.contract.model.object.CustomerKey;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.EncryptionRequest;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The random key that encrypts one object version or all parts of one upload.
///
/// It is stored only in wrapped form, with the bucket and key as associated data. Both the data and
/// the wrapped key are ciphertexts of Tink's AES-256-GCM-HKDF streaming AEAD. Tink derives a new
/// AES key from a random salt for every ciphertext, so neither a repeated part nor any number of
/// objects can reuse a nonce.
///
/// A wrapped key that ends in `@name` dates from when its bucket had that name. The node cannot
/// wrap it again for a bucket that is restored under another, because it lacks the customer keys.
public final class DataKey {
  private static final int KEY_BYTES = 32;

  private final byte[] secret;
  private final AesGcmHkdfStreaming aead;
  private final EncryptionMode mode;
  private final String wrapped;

  private DataKey(byte[] secret, EncryptionMode mode, String wrapped)
      throws GeneralSecurityException {
    this.secret = secret;
    aead = newAead(secret);
    this.mode = mode;
    this.wrapped = wrapped;
  }

  /// Generates the key of a new object or upload.
  public static DataKey generate(
      KeyRing keys, EncryptionRequest request, String bucket, String key) {
    var secret = Random.randBytes(KEY_BYTES);
    var customerKey = request.customerKey();
    try {
      return new DataKey(
          secret,
          customerKey == null ? EncryptionMode.SSE_S3 : EncryptionMode.SSE_C,
          wrap(keys, customerKey, wrappingContext(bucket, key, ""), secret));
    } catch (GeneralSecurityException e) {
      throw KintsugiException.of(FailureCode.INTERNAL_ERROR, "Cannot create a data key")
          .withCause(e);
    }
  }

  /// Unwraps the key of an object or upload, or returns null if it is not encrypted. Fails like
  /// [#verifyCustomerKey].
  ///
  /// @param headers the stored headers of the object or upload
  public static @Nullable DataKey open(
      KeyRing keys,
      @Nullable CustomerKey customerKey,
      String bucket,
      String key,
      Map<String, String> headers) {
    var opened = openWithCustomerKey(customerKey, bucket, key, headers);
    var wrapped = headers.get(EncryptionMetadata.KEY_HEADER);
    if (opened != null || wrapped == null) {
      return opened;
    }
    try {
      var secret = unwrap(keys, wrappingContext(bucket, key, wrapped), wrapped);
      return new DataKey(secret, EncryptionMode.SSE_S3, wrapped);
    } catch (GeneralSecurityException e) {
      throw KintsugiException.of(
              FailureCode.INTERNAL_ERROR,
              "Cannot unwrap the data key of %s/%s: it was not wrapped with this cluster key"
                  .formatted(bucket, key))
          .withCause(e);
    }
  }

  /// Returns the headers with their SSE-S3 key wrapped by the current generation. They are
  /// unchanged if they have no such key, or one that cannot be unwrapped.
  public static Map<String, String> rewrap(
      KeyRing keys, String bucket, String key, Map<String, String> headers) {
    var wrapped = headers.get(EncryptionMetadata.KEY_HEADER);
    var current = keys.current();
    if (wrapped == null || wrapped.startsWith(prefix(current))) {
      return headers;
    }
    try {
      var context = wrappingContext(bucket, key, wrapped);
      var result = new HashMap<>(headers);
      var rewrapped = wrap(current, context, unwrap(keys, context, wrapped));
      result.put(EncryptionMetadata.KEY_HEADER, rewrapped + wrapped.substring(endOfKey(wrapped)));
      return result;
    } catch (GeneralSecurityException _) {
      return headers;
    }
  }

  /// Checks that a request has the customer key of an object. Throws `INVALID_REQUEST` if the key
  /// is missing or the object has none, and `FORBIDDEN` if it is wrong.
  public static void verifyCustomerKey(
      @Nullable CustomerKey customerKey, String bucket, String key, Map<String, String> headers) {
    openWithCustomerKey(customerKey, bucket, key, headers);
  }

  /// Unwraps the key of an SSE-C object, or returns null for any other. Fails like
  /// [#verifyCustomerKey].
  public static @Nullable DataKey openWithCustomerKey(
      @Nullable CustomerKey customerKey, String bucket, String key, Map<String, String> headers) {
    boolean required = EncryptionMetadata.mode(headers) == EncryptionMode.SSE_C;
    if (required != (customerKey != null)) {
      throw KintsugiException.invalid(
          required
              ? "The object is encrypted with a customer-provided key (SSE-C). Use the S3 API and"
                  + " send that key with the request."
              : "The encryption parameters are not applicable to this object.");
    }
    if (customerKey == null) {
      return null;
    }
    var wrapped = Objects.requireNonNull(headers.get(EncryptionMetadata.KEY_HEADER));
    try {
      var secret = unwrap(decode(customerKey), wrappingContext(bucket, key, wrapped), wrapped);
      return new DataKey(secret, EncryptionMode.SSE_C, wrapped);
    } catch (GeneralSecurityException e) {
      throw KintsugiException.forbidden(
              "Requests specifying Server Side Encryption with Customer provided keys must provide"
                  + " the correct secret key.")
          .withCause(e);
    }
  }

  /// Returns the form to store for another object that shares the data.
  public String wrapFor(
      KeyRing keys, @Nullable CustomerKey customerKey, String bucket, String key) {
    try {
      return wrap(keys, customerKey, wrappingContext(bucket, key, ""), secret);
    } catch (GeneralSecurityException e) {
      throw KintsugiException.of(FailureCode.INTERNAL_ERROR, "Cannot wrap a data key").withCause(e);
    }
  }

  public EncryptionMode mode() {
    return mode;
  }

  /// Returns the form that is safe to store.
  public String wrapped() {
    return wrapped;
  }

  /// Starts a new ciphertext that can be decrypted only as this part.
  public StreamSegmentEncrypter newEncrypter(int partNumber) throws GeneralSecurityException {
    return aead.newStreamSegmentEncrypter(partContext(partNumber));
  }

  public StreamSegmentDecrypter newDecrypter(int partNumber, ByteBuffer header)
      throws GeneralSecurityException {
    StreamSegmentDecrypter decrypter = aead.newStreamSegmentDecrypter();
    decrypter.init(header, partContext(partNumber));
    return decrypter;
  }

  private static String wrap(
      KeyRing keys, @Nullable CustomerKey customerKey, byte[] context, byte[] secret)
      throws GeneralSecurityException {
    return customerKey == null
        ? wrap(keys.current(), context, secret)
        : EncryptionMetadata.SSE_C_PREFIX + wrap(decode(customerKey), context, secret);
  }

  private static String wrap(ClusterKey generation, byte[] context, byte[] secret)
      throws GeneralSecurityException {
    return prefix(generation) + wrap(generation.objectWrappingKey(), context, secret);
  }

  private static String wrap(byte[] wrappingKey, byte[] context, byte[] secret)
      throws GeneralSecurityException {
    StreamSegmentEncrypter encrypter = newAead(wrappingKey).newStreamSegmentEncrypter(context);
    var ciphertext = ByteBuffer.allocate((int) CipherLayout.storedBytes(KEY_BYTES));
    ciphertext.put(encrypter.getHeader());
    encrypter.encryptSegment(ByteBuffer.wrap(secret), true, ciphertext);
    return Base64.getEncoder().encodeToString(ciphertext.array());
  }

  private static byte[] unwrap(KeyRing keys, byte[] context, String wrapped)
      throws GeneralSecurityException {
    for (var generation : keys.generations().keys()) {
      if (wrapped.startsWith(prefix(generation))) {
        return unwrap(generation.objectWrappingKey(), context, wrapped);
      }
    }
    throw new GeneralSecurityException("Unknown key generation");
  }

  private static byte[] unwrap(byte[] wrappingKey, byte[] context, String wrapped)
      throws GeneralSecurityException {
    int end = endOfKey(wrapped);
    var encoded = wrapped.substring(wrapped.lastIndexOf('.', end) + 1, end);
    var ciphertext = ByteBuffer.wrap(Base64.getDecoder().decode(encoded));
    StreamSegmentDecrypter decrypter = newAead(wrappingKey).newStreamSegmentDecrypter();
    decrypter.init(ciphertext.slice(0, CipherLayout.HEADER_BYTES), context);
    var secret = new byte[KEY_BYTES];
    decrypter.decryptSegment(
        ciphertext.position(CipherLayout.HEADER_BYTES), 0, true, ByteBuffer.wrap(secret));
    return secret;
  }

  private static AesGcmHkdfStreaming newAead(byte[] secret) throws GeneralSecurityException {
    return new AesGcmHkdfStreaming(secret, "HmacSha256", KEY_BYTES, CipherLayout.CHUNK_BYTES, 0);
  }

  private static String prefix(ClusterKey clusterKey) {
    return EncryptionMetadata.SSE_S3_PREFIX + ClusterKey.formatId(clusterKey.keyId()) + ".";
  }

  private static byte[] decode(CustomerKey customerKey) {
    return Base64.getDecoder().decode(customerKey.base64());
  }

  private static int endOfKey(String wrapped) {
    return wrapped.contains("@") ? wrapped.indexOf('@') : wrapped.length();
  }

  private static byte[] wrappingContext(String bucket, String key, String wrapped) {
    var name = wrapped.contains("@") ? wrapped.substring(endOfKey(wrapped) + 1) : bucket;
    return ("kintsugi/key/1/" + name + "/" + key).getBytes(UTF_8);
  }

  private static byte[] partContext(int partNumber) {
    return ("kintsugi/part/1/" + partNumber).getBytes(UTF_8);
  }
}
