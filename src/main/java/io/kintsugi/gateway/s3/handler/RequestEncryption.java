package io.kintsugi.gateway.s3.handler;

import static io.kintsugi.gateway.s3.protocol.EncryptionHeaders.ENCRYPTION;
import static io.kintsugi.gateway.s3.protocol.EncryptionHeaders.SOURCE_ENCRYPTION;

import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.catalog.CatalogContract.ObjectHead;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Upload;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.EncryptionRequest;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.EncryptionHeaders;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.web.NewObjectEncryption;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Applies the rules of server-side encryption that several operations share.
public final class RequestEncryption {
  private RequestEncryption() {}

  /// Rejects encryption headers that are malformed or cannot take effect.
  ///
  /// @param confidential whether the request was protected from eavesdropping
  /// @param isTree tells whether a bucket is a tree
  public static void validate(
      S3RequestHead head, S3Operation operation, boolean confidential, Predicate<String> isTree) {
    var bucket = operation.bucket();
    boolean present = EncryptionHeaders.hasAny(head, ENCRYPTION);
    if ((present || operation instanceof S3Operation.PutBucketEncryption)
        && bucket != null
        && isTree.test(bucket)) {
      throw treeUnsupported();
    }
    if (!confidential && EncryptionHeaders.hasCustomerKey(head)) {
      throw S3GatewayException.invalidRequest(
          "Requests specifying Server Side Encryption with Customer provided keys must be made"
              + " over a secure connection.");
    }
    if (present && usesExistingEncryption(operation) && head.header(ENCRYPTION) != null) {
      throw EncryptionHeaders.invalid(
          ENCRYPTION, "The " + ENCRYPTION + " header is not supported for this operation.");
    }
    if (present) {
      EncryptionHeaders.parse(head);
    }
    var source =
        switch (operation) {
          case S3Operation.CopyObject copy -> copy.source();
          case S3Operation.UploadPartCopy copy -> copy.source();
          default -> null;
        };
    if (source != null
        && EncryptionHeaders.hasAny(head, SOURCE_ENCRYPTION)
        && isTree.test(source.bucket())) {
      throw treeUnsupported();
    }
  }

  private static boolean usesExistingEncryption(S3Operation operation) {
    return operation instanceof S3Operation.GetObject
        || operation instanceof S3Operation.GetObjectAttributes
        || operation instanceof S3Operation.UploadPart
        || operation instanceof S3Operation.UploadPartCopy;
  }

  private static S3GatewayException treeUnsupported() {
    return S3GatewayException.notImplemented(
        "Trees store ordinary files and do not support server-side encryption.");
  }

  /// Returns the encryption that the headers or else the bucket's default request, or null.
  public static @Nullable EncryptionRequest forNewObject(S3RequestContext context) {
    return NewObjectEncryption.choose(EncryptionHeaders.parse(context.head()), context.documents());
  }

  /// Requires the object's customer key for a request that returns only metadata.
  static ObjectHead verifyCustomerKey(S3RequestContext context, ObjectHead object) {
    DataKey.verifyCustomerKey(
        EncryptionHeaders.customerKey(context.head()),
        object.bucket(),
        object.key(),
        object.info().headers());
    return object;
  }

  /// Checks the customer key of a request that lists or completes an upload. As in S3, the key is
  /// required only if the upload has checksums, which reveal something about the plaintext.
  static void verifyUploadKey(S3RequestContext context, String bucket, Upload upload) {
    var customerKey = EncryptionHeaders.customerKey(context.head());
    var headers = upload.info().headers();
    if (customerKey != null || ChecksumScheme.fromHeaders(headers) != null) {
      DataKey.verifyCustomerKey(customerKey, bucket, upload.key(), headers);
    }
  }

  public static void addResponseHeaders(S3RequestContext context, ObjectInfo info) {
    addResponseHeaders(context, EncryptionMetadata.mode(info.headers()));
  }

  public static void addResponseHeaders(S3RequestContext context, @Nullable EncryptionMode mode) {
    EncryptionHeaders.forResponse(mode, context.head())
        .forEach(context.exchange()::addResponseHeader);
  }
}
