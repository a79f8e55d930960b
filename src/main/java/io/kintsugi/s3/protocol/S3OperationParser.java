package io.kintsugi.s3.protocol;

import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Determines the [S3Operation] of a request from its method, path and query.
@Pure
public final class S3OperationParser {
  private static final int PAGE_MAX = 1000;
  private static final int PART_NUMBER_MAX = 10_000;

  /// Query parameters that select a different operation. An unsupported one must never be treated
  /// as a plain GET or PUT.
  private static final Set<String> SUB_RESOURCES =
      Set.of(
          "accelerate",
          "acl",
          "analytics",
          "attributes",
          "cors",
          "delete",
          "encryption",
          "intelligent-tiering",
          "inventory",
          "legal-hold",
          "lifecycle",
          "location",
          "logging",
          "metadataConfiguration",
          "metadataTable",
          "metrics",
          "notification",
          "object-lock",
          "ownershipControls",
          "partNumber",
          "policy",
          "policyStatus",
          "publicAccessBlock",
          "renameObject",
          "replication",
          "requestPayment",
          "restore",
          "retention",
          "select",
          "session",
          "tagging",
          "torrent",
          "uploadId",
          "uploads",
          "versioning",
          "versions",
          "website",
          "append");

  private S3OperationParser() {}

  /// @param hostBucket the bucket of a virtual-hosted-style request, or null for path style
  public static S3Operation parse(S3RequestHead head, @Nullable String hostBucket) {
    for (var param : head.params()) {
      S3NameValidator.text(param.value());
      HttpHeaderFormat.requireHeader(param);
    }
    var path = head.path().substring(1);
    if (hostBucket == null && path.isEmpty()) {
      return ofService(head);
    }
    int slash = path.indexOf('/');
    var bucket = hostBucket != null ? hostBucket : slash < 0 ? path : path.substring(0, slash);
    var key = hostBucket != null ? path : slash < 0 ? "" : path.substring(slash + 1);
    S3NameValidator.bucket(bucket);
    return key.isEmpty() ? ofBucket(head, bucket) : ofKey(head, bucket, S3NameValidator.key(key));
  }

  private static S3Operation ofService(S3RequestHead head) {
    if (head.method().equals("GET") && sub(head) == null) {
      return new S3Operation.ListBuckets();
    }
    throw S3GatewayException.of(S3ErrorCode.METHOD_NOT_ALLOWED);
  }

  private static S3Operation ofBucket(S3RequestHead head, String bucket) {
    var sub = sub(head);
    return switch (head.method()) {
      case "GET" -> getBucket(head, bucket, sub);
      case "HEAD" -> plain(sub, new S3Operation.HeadBucket(bucket));
      case "PUT" ->
          "versioning".equals(sub)
              ? new S3Operation.PutBucketVersioning(bucket)
              : plain(sub, new S3Operation.CreateBucket(bucket));
      case "DELETE" -> plain(sub, new S3Operation.DeleteBucket(bucket));
      case "POST" -> {
        if ("delete".equals(sub)) {
          yield new S3Operation.DeleteObjects(bucket);
        }
        throw notImplemented(sub);
      }
      default -> throw S3GatewayException.of(S3ErrorCode.METHOD_NOT_ALLOWED);
    };
  }

  private static S3Operation plain(@Nullable String sub, S3Operation operation) {
    if (sub != null) {
      throw notImplemented(sub);
    }
    return operation;
  }

  private static S3Operation getBucket(S3RequestHead head, String bucket, @Nullable String sub) {
    return switch (sub) {
      case null -> listObjects(head, bucket);
      case "location" -> new S3Operation.GetBucketLocation(bucket);
      case "versions" ->
          new S3Operation.ListObjectVersions(
              bucket,
              window(head, "max-keys"),
              nonEmpty(head.param("key-marker")),
              versionMarker(head));
      case "versioning" -> new S3Operation.GetBucketVersioning(bucket);
      case "uploads" ->
          new S3Operation.ListUploads(
              bucket,
              window(head, "max-uploads"),
              nonEmpty(head.param("key-marker")),
              nonEmpty(head.param("upload-id-marker")));
      default ->
          new S3Operation.GetBucketSetting(
              bucket, setting(sub, List.of(S3Operation.Setting.values())));
    };
  }

  private static S3Operation listObjects(S3RequestHead head, String bucket) {
    var window = window(head, "max-keys");
    if ("2".equals(head.param("list-type"))) {
      return new S3Operation.ListObjectsV2(
          bucket,
          window,
          head.param("continuation-token"),
          nonEmpty(head.param("start-after")),
          "true".equals(head.param("fetch-owner")));
    }
    return new S3Operation.ListObjectsV1(bucket, window, nonEmpty(head.param("marker")));
  }

  private static S3Operation ofKey(S3RequestHead head, String bucket, String key) {
    var sub = sub(head);
    return switch (head.method()) {
      case "GET", "HEAD" -> getKey(head, bucket, key, sub);
      case "PUT" -> putKey(head, bucket, key, sub);
      case "POST" -> postKey(head, bucket, key, sub);
      case "DELETE" -> deleteKey(head, bucket, key, sub);
      default -> throw S3GatewayException.of(S3ErrorCode.METHOD_NOT_ALLOWED);
    };
  }

  private static S3Operation getKey(
      S3RequestHead head, String bucket, String key, @Nullable String sub) {
    var version = versionId(head);
    boolean headOnly = head.method().equals("HEAD");
    if (sub == null || sub.equals("partNumber")) {
      var number = sub == null ? null : Integer.valueOf(partNumber(head));
      return new S3Operation.GetObject(bucket, key, version, number, headOnly);
    }
    if (headOnly) {
      throw notImplemented(sub);
    }
    return switch (sub) {
      case "uploadId" ->
          new S3Operation.ListParts(
              bucket,
              key,
              uploadId(head),
              number(head, "part-number-marker", 0, Integer.MAX_VALUE),
              Math.min(PAGE_MAX, number(head, "max-parts", PAGE_MAX, Integer.MAX_VALUE)),
              urlEncoded(head));
      case "attributes" -> new S3Operation.GetObjectAttributes(bucket, key, version);
      default ->
          new S3Operation.GetObjectSetting(
              bucket, key, version, setting(sub, S3Operation.Setting.OF_OBJECT));
    };
  }

  private static S3Operation putKey(
      S3RequestHead head, String bucket, String key, @Nullable String sub) {
    var source = head.header("x-amz-copy-source");
    if (sub == null) {
      return source == null
          ? new S3Operation.PutObject(bucket, key)
          : new S3Operation.CopyObject(bucket, key, CopySource.parse(source));
    }
    if (!head.has("uploadId") || !head.has("partNumber")) {
      throw notImplemented(sub);
    }
    var uploadId = uploadId(head);
    int number = partNumber(head);
    return source == null
        ? new S3Operation.UploadPart(bucket, key, uploadId, number)
        : new S3Operation.UploadPartCopy(bucket, key, uploadId, number, CopySource.parse(source));
  }

  private static S3Operation postKey(
      S3RequestHead head, String bucket, String key, @Nullable String sub) {
    return switch (sub) {
      case "uploads" -> new S3Operation.CreateUpload(bucket, key);
      case "uploadId" -> new S3Operation.CompleteUpload(bucket, key, uploadId(head));
      case null, default -> throw notImplemented(sub);
    };
  }

  private static S3Operation deleteKey(
      S3RequestHead head, String bucket, String key, @Nullable String sub) {
    return switch (sub) {
      case null -> new S3Operation.DeleteObject(bucket, key, versionId(head));
      case "uploadId" -> new S3Operation.AbortUpload(bucket, key, uploadId(head));
      case "tagging" -> new S3Operation.DeleteObjectTagging(bucket, key, versionId(head));
      default -> throw notImplemented(sub);
    };
  }

  /// `uploadId` takes precedence over `partNumber`.
  private static @Nullable String sub(S3RequestHead head) {
    if (head.has("uploadId")) {
      return "uploadId";
    }
    for (var param : head.params()) {
      if (SUB_RESOURCES.contains(param.name())) {
        return param.name();
      }
    }
    return null;
  }

  private static S3GatewayException notImplemented(@Nullable String sub) {
    return sub == null
        ? S3GatewayException.of(S3ErrorCode.NOT_IMPLEMENTED)
        : S3GatewayException.of(
            S3ErrorCode.NOT_IMPLEMENTED, "The sub-resource " + sub + " is not implemented.");
  }

  private static S3Operation.Setting setting(String param, List<S3Operation.Setting> known) {
    for (var setting : known) {
      if (setting.param().equals(param)) {
        return setting;
      }
    }
    throw notImplemented(param);
  }

  private static S3Operation.Window window(S3RequestHead head, String maxParam) {
    var prefix = head.param("prefix");
    return new S3Operation.Window(
        prefix == null ? "" : S3NameValidator.key(prefix),
        nonEmpty(head.param("delimiter")),
        Math.min(PAGE_MAX, number(head, maxParam, PAGE_MAX, Integer.MAX_VALUE)),
        urlEncoded(head));
  }

  private static boolean urlEncoded(S3RequestHead head) {
    var encoding = head.param("encoding-type");
    if (encoding == null || encoding.isEmpty()) {
      return false;
    }
    if (!encoding.equals("url")) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_ARGUMENT, "Invalid Encoding Method specified in Request.");
    }
    return true;
  }

  private static int number(S3RequestHead head, String param, int otherwise, int max) {
    var text = head.param(param);
    if (text == null || text.isEmpty()) {
      return otherwise;
    }
    try {
      int number = Integer.parseInt(text);
      if (number >= 0 && number <= max) {
        return number;
      }
    } catch (NumberFormatException e) {
      throw notANumber(param);
    }
    throw notANumber(param);
  }

  private static S3GatewayException notANumber(String param) {
    return S3GatewayException.of(
        S3ErrorCode.INVALID_ARGUMENT,
        "Argument " + param + " must be an integer between 0 and " + Integer.MAX_VALUE + ".",
        "ArgumentName",
        param);
  }

  private static int partNumber(S3RequestHead head) {
    int number = number(head, "partNumber", 0, Integer.MAX_VALUE);
    if (number < 1 || number > PART_NUMBER_MAX) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_ARGUMENT,
          "Part number must be an integer between 1 and " + PART_NUMBER_MAX + ", inclusive.",
          "ArgumentName",
          "partNumber");
    }
    return number;
  }

  private static String uploadId(S3RequestHead head) {
    var id = head.param("uploadId");
    if (id == null || !id.matches("[0-9a-f]{32}")) {
      throw S3GatewayException.of(S3ErrorCode.NO_SUCH_UPLOAD);
    }
    return id;
  }

  /// Rejects an empty id. Treating it as absent could delete the wrong version.
  private static @Nullable String versionId(S3RequestHead head) {
    var text = head.param("versionId");
    if (text != null && text.isEmpty()) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_ARGUMENT, "Version id cannot be the empty string.");
    }
    return versionId(text);
  }

  private static @Nullable String versionMarker(S3RequestHead head) {
    var marker = nonEmpty(head.param("version-id-marker"));
    if (marker != null && nonEmpty(head.param("key-marker")) == null) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_ARGUMENT,
          "A version-id marker cannot be specified without a key marker.",
          "ArgumentName",
          "version-id-marker");
    }
    return versionId(marker);
  }

  /// Accepts the literal `null`, which identifies objects written without versioning.
  static @Nullable String versionId(@Nullable String text) {
    if (text == null || text.isEmpty()) {
      return null;
    }
    if (!text.equals("null") && !text.matches("[0-9a-f]{32}")) {
      throw S3GatewayException.of(S3ErrorCode.INVALID_ARGUMENT, "Invalid version id specified.");
    }
    return text;
  }

  private static @Nullable String nonEmpty(@Nullable String text) {
    return text == null || text.isEmpty() ? null : text;
  }
}
