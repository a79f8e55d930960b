package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.core.Pure;
import java.util.Locale;

/// Rejects headers and query parameters that an operation would otherwise ignore, where ignoring
/// them would do something else than the client asked for.
@Pure
final class RequestOptionValidator {
  private RequestOptionValidator() {}

  static void validate(S3RequestHead head, S3Operation operation) {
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
      case S3Operation.PutObject _, S3Operation.CreateUpload _, S3Operation.CompleteUpload _ ->
          validateWrite(head);
      case S3Operation.CopyObject _ -> {
        validateWrite(head);
        var range = head.header("x-amz-copy-source-range");
        if (range != null) {
          throw S3GatewayException.invalidArgument(
              "Only UploadPartCopy can copy a range.", "x-amz-copy-source-range", range);
        }
      }
      case S3Operation.DeleteObject _ ->
          rejectHeaders(head, "x-amz-mfa", "if-modified-since", "if-unmodified-since");
      case S3Operation.DeleteObjects _ ->
          rejectHeaders(
              head,
              "x-amz-mfa",
              "if-match",
              "x-amz-if-match-size",
              "x-amz-if-match-last-modified-time");
      default -> {}
    }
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
            "A header you provided implies functionality that is not implemented.",
            "Header",
            name);
      }
    }
  }
}
