package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.core.Pure;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/// Rejects headers and query parameters that an operation would otherwise ignore, where ignoring
/// them would do something else than the client asked for.
///
/// `RequestOptionsTest` walks Amazon's model of S3, so that none of its options is forgotten. MinIO
/// has no such model, so every option with its prefix is refused unless it is listed here.
@Pure
final class RequestOptionValidator {
  private static final String MINIO_PREFIX = "x-minio-";

  /// MinIO's flags, and the operations that accept them.
  private static final Map<String, Set<Class<?>>> MINIO_FLAGS =
      Map.of(
          DeletePreconditions.FORCE_HEADER,
          Set.of(S3Operation.DeleteObject.class, S3Operation.DeleteBucket.class),
          "x-minio-force-create",
          Set.of(S3Operation.CreateBucket.class));

  private RequestOptionValidator() {}

  static void validate(S3RequestHead head, S3Operation operation) {
    rejectMinioOptions(head, operation);
    rejectHeaders(head, "x-amz-mfa", "x-amz-write-offset-bytes");
    rejectHeaders(
        head,
        "x-amz-object-lock-event-hold",
        "x-amz-object-lock-event-hold-duration-days",
        "x-amz-object-lock-event-hold-duration-years");
    if (!head.method().equals("GET") && !head.method().equals("HEAD")) {
      rejectUnknownSubResource(head);
    }
    if (head.method().equals("PUT") || head.method().equals("POST")) {
      ReadPreconditions.parseWriteCondition(head);
    }
    switch (operation) {
      case S3Operation.CreateBucket create -> validateNewBucket(head, create.bucket());
      case S3Operation.ListObjectsV1 _ ->
          rejectParam(head, "list-type", "Invalid List Type specified in Request.");
      case S3Operation.GetObject get -> {
        if (get.partNumber() != null && head.header("range") != null) {
          throw S3GatewayException.invalidRequest(
              "Cannot specify both Range header and partNumber query parameter.");
        }
      }
      case S3Operation.PutObject _ -> {
        validateWrite(head);
        rejectFlag(head, "x-amz-meta-snowball-auto-extract");
      }
      case S3Operation.CreateUpload _, S3Operation.CompleteUpload _ -> validateWrite(head);
      case S3Operation.CopyObject _ -> {
        validateWrite(head);
        var range = head.header("x-amz-copy-source-range");
        if (range != null) {
          throw S3GatewayException.invalidArgument(
              "Only UploadPartCopy can copy a range.", "x-amz-copy-source-range", range);
        }
      }
      case S3Operation.DeleteObject _ -> {
        rejectHeaders(head, "if-none-match", "if-modified-since", "if-unmodified-since");
        if (DeletePreconditions.isForced(head)) {
          rejectParam(head, "versionId", "A forced delete does not accept a version-id.");
          rejectDeleteConditions(head);
        }
      }
      case S3Operation.DeleteObjects _ -> rejectDeleteConditions(head);
      default -> {}
    }
  }

  private static void rejectMinioOptions(S3RequestHead head, S3Operation operation) {
    for (var name : head.headers().keySet()) {
      if (name.startsWith(MINIO_PREFIX)) {
        if (MINIO_FLAGS.getOrDefault(name, Set.of()).contains(operation.getClass())) {
          requireBoolean(head, name);
        } else {
          rejectFlag(head, name);
        }
      }
    }
    for (var param : head.params()) {
      if (param.name().toLowerCase(Locale.ROOT).startsWith(MINIO_PREFIX)) {
        throw S3GatewayException.notImplemented(
            "The parameter " + param.name() + " is not implemented.");
      }
    }
  }

  private static void rejectDeleteConditions(S3RequestHead head) {
    rejectHeaders(head, "if-match", "x-amz-if-match-size", "x-amz-if-match-last-modified-time");
  }

  /// A parameter without a value names a sub-resource. `DELETE /bucket?unknown` must not delete the
  /// bucket. Reads are exempt, because browsers add such parameters to bypass caches.
  private static void rejectUnknownSubResource(S3RequestHead head) {
    for (var param : head.params()) {
      var name = param.name();
      if (param.value().isEmpty()
          && !S3OperationParser.isSubResource(name)
          && !name.toLowerCase(Locale.ROOT).startsWith("x-")) {
        throw S3OperationParser.notImplemented(name);
      }
    }
  }

  private static void validateNewBucket(S3RequestHead head, String bucket) {
    S3NameValidator.rejectReservedBucket(bucket);
    requireBoolean(head, "x-amz-bucket-object-lock-enabled");
    if (!"global".equals(head.header("x-amz-bucket-namespace"))) {
      rejectHeaders(head, "x-amz-bucket-namespace");
    }
  }

  private static void validateWrite(S3RequestHead head) {
    rejectParam(head, "versionId", "This operation does not accept a version-id.");
    rejectHeaders(
        head,
        "if-modified-since",
        "if-unmodified-since",
        "x-amz-if-match-size",
        "x-amz-if-match-last-modified-time");
    // MinIO takes metadata, tags and the storage class from the query of any request.
    if (!head.hasParam("X-Amz-Signature") && !head.hasParam("Signature")) {
      for (var param : head.params()) {
        var name = param.name().toLowerCase(Locale.ROOT);
        if (name.startsWith("x-amz-") && !param.value().equals(head.header(name))) {
          throw S3GatewayException.notImplemented(
              "Only a presigned URL can have " + name + " in its query. Send it as a header.");
        }
      }
    }
  }

  private static void requireBoolean(S3RequestHead head, String name) {
    var value = head.header(name);
    if (value != null && !value.equalsIgnoreCase("true") && !value.equalsIgnoreCase("false")) {
      throw S3GatewayException.invalidArgument(name + " must be true or false.", name, value);
    }
  }

  private static void rejectFlag(S3RequestHead head, String name) {
    if (!"false".equalsIgnoreCase(head.header(name))) {
      rejectHeaders(head, name);
    }
  }

  private static void rejectParam(S3RequestHead head, String name, String message) {
    var value = head.param(name);
    if (value != null) {
      throw S3GatewayException.invalidArgument(message, name, value);
    }
  }

  private static void rejectHeaders(S3RequestHead head, String... names) {
    for (var name : names) {
      if (head.header(name) != null) {
        throw S3GatewayException.of(
            S3ErrorCode.NOT_IMPLEMENTED,
            "The header " + name + " implies functionality that is not implemented.",
            "Header",
            name);
      }
    }
  }
}
