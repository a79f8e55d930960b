package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.model.object.CustomerKey;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.EncryptionRequest;
import io.kintsugi.core.Pure;
import java.security.MessageDigest;
import java.util.Base64;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Parses and formats the headers of server-side encryption. Errors never repeat a header's value.
@Pure
public final class EncryptionHeaders {
  public static final String ENCRYPTION = "x-amz-server-side-encryption";
  public static final String SOURCE_ENCRYPTION = "x-amz-copy-source-server-side-encryption";
  public static final String AES256 = "AES256";

  private static final String ALGORITHM = "-customer-algorithm";
  private static final String KEY = "-customer-key";
  private static final String KEY_MD5 = "-customer-key-md5";
  private static final int KEY_BYTES = 32;

  private EncryptionHeaders() {}

  /// Returns whether the request has a header that starts with `prefix`.
  public static boolean hasAny(S3RequestHead head, String prefix) {
    for (var name : head.headers().keySet()) {
      if (name.startsWith(prefix)) {
        return true;
      }
    }
    return false;
  }

  /// Returns whether the request discloses a customer key, valid or not.
  public static boolean hasCustomerKey(S3RequestHead head) {
    return head.header(ENCRYPTION + KEY) != null || head.header(SOURCE_ENCRYPTION + KEY) != null;
  }

  /// Returns the encryption that the headers request for a new object, or null if there is none.
  public static @Nullable EncryptionRequest parse(S3RequestHead head) {
    var customerKey = customerKey(head);
    var algorithm = head.header(ENCRYPTION);
    if (algorithm != null && customerKey != null) {
      throw invalid(
          ENCRYPTION,
          "Server Side Encryption with Customer provided key is incompatible with the encryption"
              + " method specified.");
    }
    if (algorithm != null && !isAes256(algorithm)) {
      throw invalid(ENCRYPTION, "The encryption method specified is not supported.");
    }
    if (head.header(ENCRYPTION + "-aws-kms-key-id") != null
        || head.header(ENCRYPTION + "-context") != null
        || "true".equalsIgnoreCase(head.header(ENCRYPTION + "-bucket-key-enabled"))) {
      throw invalid(
          ENCRYPTION,
          "A KMS key id, an encryption context and a bucket key require SSE-KMS, which is not"
              + " supported.");
    }
    return algorithm == null && customerKey == null ? null : new EncryptionRequest(customerKey);
  }

  /// Returns whether this names SSE-S3. Throws `NotImplemented` if it names SSE-KMS.
  public static boolean isAes256(String algorithm) {
    if (algorithm.equals("aws:kms") || algorithm.equals("aws:kms:dsse")) {
      throw S3GatewayException.notImplemented(
          "SSE-KMS is not supported. Use AES256 (SSE-S3) or a customer-provided key (SSE-C).");
    }
    return algorithm.equals(AES256);
  }

  /// Returns the customer key of the request's object, or null.
  public static @Nullable CustomerKey customerKey(S3RequestHead head) {
    return customerKey(head, ENCRYPTION);
  }

  /// Returns the customer key of the copy source, or null.
  public static @Nullable CustomerKey sourceCustomerKey(S3RequestHead head) {
    return customerKey(head, SOURCE_ENCRYPTION);
  }

  private static @Nullable CustomerKey customerKey(S3RequestHead head, String prefix) {
    if (head.header(prefix + ALGORITHM) == null
        && head.header(prefix + KEY) == null
        && head.header(prefix + KEY_MD5) == null) {
      return null;
    }
    if (!require(head, prefix + ALGORITHM).equals(AES256)) {
      throw S3GatewayException.of(S3ErrorCode.INVALID_ENCRYPTION_ALGORITHM);
    }
    var key = decode(head, prefix + KEY);
    if (key.length != KEY_BYTES) {
      throw invalid(prefix + KEY, "The secret key was invalid for the specified algorithm.");
    }
    var md5 = Digests.newDigest("MD5").digest(key);
    if (!MessageDigest.isEqual(md5, decode(head, prefix + KEY_MD5))) {
      throw invalid(
          prefix + KEY_MD5,
          "The calculated MD5 hash of the key did not match the hash that was provided.");
    }
    return new CustomerKey(Base64.getEncoder().encodeToString(key));
  }

  private static byte[] decode(S3RequestHead head, String name) {
    try {
      return Base64.getDecoder().decode(require(head, name));
    } catch (IllegalArgumentException _) {
      throw invalid(name, "The header " + name + " must be encoded in base64.");
    }
  }

  private static String require(S3RequestHead head, String name) {
    var value = head.header(name);
    if (value == null) {
      throw invalid(
          name,
          "Requests specifying Server Side Encryption with Customer provided keys must provide "
              + name
              + ".");
    }
    return value;
  }

  public static S3GatewayException invalid(String header, String message) {
    return S3GatewayException.invalidArgument(message, header);
  }

  /// Returns the response headers for an object. The MD5 of a customer key is not stored, so it is
  /// repeated from the request.
  public static Map<String, String> forResponse(@Nullable EncryptionMode mode, S3RequestHead head) {
    return switch (mode) {
      case null -> Map.of();
      case SSE_S3 -> Map.of(ENCRYPTION, AES256);
      case SSE_C -> {
        var md5 = head.header(ENCRYPTION + KEY_MD5);
        yield md5 == null
            ? Map.of(ENCRYPTION + ALGORITHM, AES256)
            : Map.of(ENCRYPTION + ALGORITHM, AES256, ENCRYPTION + KEY_MD5, md5);
      }
    };
  }
}
