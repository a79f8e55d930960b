package io.kintsugi.gateway.s3.protocol;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.notification.EventFilter;
import io.kintsugi.core.Pure;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Determines the [S3Operation] of a request from its method, path and query.
@Pure
public final class S3OperationParser {
  private static final int MAX_PAGE_SIZE = 1000;
  private static final int MAX_PART_NUMBER = 10_000;

  /// Query parameters that select a different operation. An unsupported one must never be treated
  /// as a plain GET or PUT.
  private static final Set<String> SUB_RESOURCES =
      Set.of(
          "abac",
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
          "metadataInventoryTable",
          "metadataJournalTable",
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

  /// What selects another operation on a bucket or the service in MinIO or Ceph. Unlike Amazon's
  /// sub-resources, these are not part of a Version 2 signature, and mean nothing on an object.
  private static final Set<String> BUCKET_EXTENSIONS =
      Set.of(
          "events",
          "replication-check",
          "replication-metrics",
          "replication-reset",
          "replication-reset-cancel",
          "replication-reset-status",
          "minio-inventory",
          "qos",
          "qos-metrics",
          "max-directory-buckets",
          "metadataAnnotationTable",
          "mdsearch",
          "usage",
          "Action");

  /// The same for objects.
  private static final Set<String> OBJECT_EXTENSIONS = Set.of("lambdaArn", "annotation");

  private static final Set<String> VERSION_STATE_RESOURCES =
      Set.of("tagging", "retention", "legal-hold");

  private static final Pattern COUNT = Pattern.compile("\\d{1,10}");

  private S3OperationParser() {}

  /// Determines the S3 operation of a request.
  ///
  /// @param hostBucket the bucket of a virtual-hosted-style request, or null for path style
  public static S3Operation parse(S3RequestHead head, @Nullable String hostBucket) {
    for (var param : head.params()) {
      S3NameValidator.rejectNul(param.value());
      HttpHeaderFormat.validateHeaderParam(param);
    }
    var path = head.path().substring(1);
    if (hostBucket == null && path.isEmpty()) {
      var operation = parseServiceOperation(head);
      RequestOptionValidator.validate(head, operation);
      return operation;
    }
    int slash = path.indexOf('/');
    var bucket = hostBucket != null ? hostBucket : slash < 0 ? path : path.substring(0, slash);
    var key = hostBucket != null ? path : slash < 0 ? "" : path.substring(slash + 1);
    S3NameValidator.validateBucket(bucket);
    var operation =
        key.isEmpty()
            ? parseBucketOperation(head, bucket)
            : parseObjectOperation(head, bucket, S3NameValidator.validateKey(key));
    RequestOptionValidator.validate(head, operation);
    return operation;
  }

  private static S3Operation parseServiceOperation(S3RequestHead head) {
    var subResource = findSubResource(head, BUCKET_EXTENSIONS);
    if (head.method().equals("GET") && subResource == null) {
      return new S3Operation.ListBuckets();
    }
    if (head.method().equals("GET") && "events".equals(subResource)) {
      return new S3Operation.ListenNotification(parseListenOptions(head));
    }
    throw S3GatewayException.of(S3ErrorCode.METHOD_NOT_ALLOWED);
  }

  private static S3Operation parseBucketOperation(S3RequestHead head, String bucket) {
    var subResource = findSubResource(head, BUCKET_EXTENSIONS);
    return switch (subResource == null ? head.method() : head.method() + " " + subResource) {
      case "GET" -> parseListObjects(head, bucket);
      case "HEAD" -> new S3Operation.HeadBucket(bucket);
      case "PUT" -> new S3Operation.CreateBucket(bucket);
      case "DELETE" -> new S3Operation.DeleteBucket(bucket);
      case "GET policy" -> new S3Operation.GetBucketPolicy(bucket);
      case "PUT policy" -> new S3Operation.PutBucketPolicy(bucket);
      case "DELETE policy" -> new S3Operation.DeleteBucketPolicy(bucket);
      case "GET policyStatus" -> new S3Operation.GetBucketPolicyStatus(bucket);
      case "GET acl" -> new S3Operation.GetBucketAcl(bucket);
      case "PUT acl" -> new S3Operation.PutBucketAcl(bucket);
      case "GET publicAccessBlock" -> new S3Operation.GetPublicAccessBlock(bucket);
      case "PUT publicAccessBlock" -> new S3Operation.PutPublicAccessBlock(bucket);
      case "DELETE publicAccessBlock" -> new S3Operation.DeletePublicAccessBlock(bucket);
      case "GET ownershipControls" -> new S3Operation.GetOwnershipControls(bucket);
      case "PUT ownershipControls" -> new S3Operation.PutOwnershipControls(bucket);
      case "DELETE ownershipControls" -> new S3Operation.DeleteOwnershipControls(bucket);
      case "GET encryption" -> new S3Operation.GetBucketEncryption(bucket);
      case "PUT encryption" -> new S3Operation.PutBucketEncryption(bucket);
      case "DELETE encryption" -> new S3Operation.DeleteBucketEncryption(bucket);
      case "GET tagging" -> new S3Operation.GetBucketTagging(bucket);
      case "PUT tagging" -> new S3Operation.PutBucketTagging(bucket);
      case "DELETE tagging" -> new S3Operation.DeleteBucketTagging(bucket);
      case "GET object-lock" -> new S3Operation.GetObjectLockConfiguration(bucket);
      case "PUT object-lock" -> new S3Operation.PutObjectLockConfiguration(bucket);
      case "GET lifecycle" -> new S3Operation.GetBucketLifecycle(bucket);
      case "PUT lifecycle" -> new S3Operation.PutBucketLifecycle(bucket);
      case "DELETE lifecycle" -> new S3Operation.DeleteBucketLifecycle(bucket);
      case "GET notification" -> new S3Operation.GetBucketNotification(bucket);
      case "PUT notification" -> new S3Operation.PutBucketNotification(bucket);
      case "GET cors" -> new S3Operation.GetBucketCors(bucket);
      case "PUT cors" -> new S3Operation.PutBucketCors(bucket);
      case "DELETE cors" -> new S3Operation.DeleteBucketCors(bucket);
      case "GET versioning" -> new S3Operation.GetBucketVersioning(bucket);
      case "PUT versioning" -> new S3Operation.PutBucketVersioning(bucket);
      case "GET location" -> new S3Operation.GetBucketLocation(bucket);
      case "POST delete" -> new S3Operation.DeleteObjects(bucket);
      case "GET events" ->
          new S3Operation.ListenBucketNotification(bucket, parseListenOptions(head));
      case "GET versions" ->
          new S3Operation.ListObjectVersions(
              bucket,
              parseListOptions(head, "max-keys"),
              emptyToNull(head.param("key-marker")),
              parseVersionMarker(head));
      case "GET uploads" ->
          new S3Operation.ListUploads(
              bucket,
              parseListOptions(head, "max-uploads"),
              emptyToNull(head.param("key-marker")),
              emptyToNull(head.param("upload-id-marker")));
      default -> new S3Operation.GetBucketSetting(bucket, parseSetting(head, subResource));
    };
  }

  private static S3Operation parseListObjects(S3RequestHead head, String bucket) {
    var listOptions = parseListOptions(head, "max-keys");
    if ("2".equals(head.param("list-type"))) {
      return new S3Operation.ListObjectsV2(
          bucket,
          listOptions,
          head.param("continuation-token"),
          emptyToNull(head.param("start-after")),
          "true".equals(head.param("fetch-owner")));
    }
    return new S3Operation.ListObjectsV1(bucket, listOptions, emptyToNull(head.param("marker")));
  }

  private static S3Operation parseObjectOperation(S3RequestHead head, String bucket, String key) {
    var subResource = findSubResource(head, OBJECT_EXTENSIONS);
    if (subResource != null && VERSION_STATE_RESOURCES.contains(subResource)) {
      return parseVersionState(head, bucket, key, subResource);
    }
    return switch (head.method()) {
      case "GET", "HEAD" -> parseObjectGet(head, bucket, key, subResource);
      case "PUT" -> parseObjectPut(head, bucket, key, subResource);
      case "POST" -> parseObjectPost(head, bucket, key, subResource);
      case "DELETE" -> parseObjectDelete(head, bucket, key, subResource);
      default -> throw S3GatewayException.of(S3ErrorCode.METHOD_NOT_ALLOWED);
    };
  }

  private static S3Operation parseVersionState(
      S3RequestHead head, String bucket, String key, String subResource) {
    var version = parseVersionId(head);
    return switch (head.method() + " " + subResource) {
      case "DELETE tagging" -> new S3Operation.DeleteObjectTagging(bucket, key, version);
      case "GET tagging" -> new S3Operation.GetObjectTagging(bucket, key, version);
      case "PUT tagging" -> new S3Operation.PutObjectTagging(bucket, key, version);
      case "GET retention" -> new S3Operation.GetObjectRetention(bucket, key, version);
      case "PUT retention" -> new S3Operation.PutObjectRetention(bucket, key, version);
      case "GET legal-hold" -> new S3Operation.GetObjectLegalHold(bucket, key, version);
      case "PUT legal-hold" -> new S3Operation.PutObjectLegalHold(bucket, key, version);
      default -> throw notImplemented(subResource);
    };
  }

  private static S3Operation parseObjectGet(
      S3RequestHead head, String bucket, String key, @Nullable String subResource) {
    var version = parseVersionId(head);
    boolean headOnly = head.method().equals("HEAD");
    if (subResource == null || subResource.equals("partNumber")) {
      var number = subResource == null ? null : Integer.valueOf(parsePartNumber(head));
      return new S3Operation.GetObject(bucket, key, version, number, headOnly);
    }
    if (headOnly) {
      throw notImplemented(subResource);
    }
    return switch (subResource) {
      case "uploadId" ->
          new S3Operation.ListParts(
              bucket,
              key,
              parseUploadId(head),
              parseInt(head, "part-number-marker", 0),
              Math.min(MAX_PAGE_SIZE, parseInt(head, "max-parts", MAX_PAGE_SIZE)),
              urlEncoded(head));
      case "acl" -> new S3Operation.GetObjectAcl(bucket, key, version);
      case "attributes" -> new S3Operation.GetObjectAttributes(bucket, key, version);
      default -> throw notImplemented(subResource);
    };
  }

  private static S3Operation parseObjectPut(
      S3RequestHead head, String bucket, String key, @Nullable String subResource) {
    if ("acl".equals(subResource)) {
      return new S3Operation.PutObjectAcl(bucket, key, parseVersionId(head));
    }
    var source = head.header("x-amz-copy-source");
    if (subResource == null) {
      return source == null
          ? new S3Operation.PutObject(bucket, key)
          : new S3Operation.CopyObject(bucket, key, CopySource.parse(source));
    }
    if (subResource.equals("partNumber")) {
      throw S3GatewayException.invalidArgument(
          "This operation requires an upload id.", "uploadId", "");
    }
    if (!subResource.equals("uploadId")) {
      throw notImplemented(subResource);
    }
    var uploadId = parseUploadId(head);
    int number = parsePartNumber(head);
    return source == null
        ? new S3Operation.UploadPart(bucket, key, uploadId, number)
        : new S3Operation.UploadPartCopy(bucket, key, uploadId, number, CopySource.parse(source));
  }

  private static S3Operation parseObjectPost(
      S3RequestHead head, String bucket, String key, @Nullable String subResource) {
    return switch (subResource) {
      case "uploads" -> new S3Operation.CreateUpload(bucket, key);
      case "uploadId" -> new S3Operation.CompleteUpload(bucket, key, parseUploadId(head));
      case null -> throw S3GatewayException.of(S3ErrorCode.METHOD_NOT_ALLOWED);
      default -> throw notImplemented(subResource);
    };
  }

  private static S3Operation parseObjectDelete(
      S3RequestHead head, String bucket, String key, @Nullable String subResource) {
    return switch (subResource) {
      case null -> new S3Operation.DeleteObject(bucket, key, parseVersionId(head));
      case "uploadId" -> new S3Operation.AbortUpload(bucket, key, parseUploadId(head));
      default -> throw notImplemented(subResource);
    };
  }

  /// Returns whether the request is a PostObject, whose operation follows from its body.
  public static boolean isFormUpload(S3RequestHead head, @Nullable String hostBucket) {
    return head.method().equals("POST")
        && findSubResource(head, BUCKET_EXTENSIONS) == null
        && head.path().matches(hostBucket == null ? "/[^/]+/?" : "/");
  }

  /// Returns whether a query parameter selects an operation.
  public static boolean isSubResource(String param) {
    return SUB_RESOURCES.contains(param);
  }

  /// `uploadId` takes precedence over `partNumber`.
  private static @Nullable String findSubResource(S3RequestHead head, Set<String> extensions) {
    if (head.hasParam("uploadId")) {
      return "uploadId";
    }
    for (var param : head.params()) {
      if (SUB_RESOURCES.contains(param.name()) || extensions.contains(param.name())) {
        return param.name();
      }
    }
    return null;
  }

  static S3GatewayException notImplemented(@Nullable String subResource) {
    return subResource == null
        ? S3GatewayException.of(S3ErrorCode.NOT_IMPLEMENTED)
        : S3GatewayException.notImplemented(
            "The sub-resource " + subResource + " is not implemented.");
  }

  /// Refuses all that is left except the query of an unsupported setting.
  private static S3Operation.Setting parseSetting(S3RequestHead head, @Nullable String param) {
    if ("cors".equals(param) || !head.method().matches("GET|HEAD|PUT|POST|DELETE")) {
      throw S3GatewayException.of(S3ErrorCode.METHOD_NOT_ALLOWED);
    }
    for (var setting : S3Operation.Setting.values()) {
      if (head.method().equals("GET") && setting.param().equals(param)) {
        return setting;
      }
    }
    throw notImplemented(param);
  }

  private static S3Operation.ListOptions parseListOptions(S3RequestHead head, String maxParam) {
    var prefix = head.param("prefix");
    int limit = ListedMetadata.isRequested(head) ? ListedMetadata.MAX_PAGE_SIZE : MAX_PAGE_SIZE;
    return new S3Operation.ListOptions(
        prefix == null ? "" : S3NameValidator.validateKey(prefix),
        emptyToNull(head.param("delimiter")),
        Math.min(limit, parseInt(head, maxParam, MAX_PAGE_SIZE)),
        urlEncoded(head));
  }

  private static S3Operation.ListenOptions parseListenOptions(S3RequestHead head) {
    var filter =
        new EventFilter(
            head.params().stream()
                .filter(param -> param.name().equals("events"))
                .map(S3RequestHead.Param::value)
                .toList(),
            requireNonNullElse(head.param("prefix"), ""),
            requireNonNullElse(head.param("suffix"), ""));
    var problem = filter.findProblem();
    if (problem != null) {
      throw S3GatewayException.invalidArgument(problem + ".");
    }
    return new S3Operation.ListenOptions(
        filter,
        head.hasParam("ping") ? Integer.valueOf(Math.max(1, parseInt(head, "ping", 1))) : null);
  }

  private static boolean urlEncoded(S3RequestHead head) {
    var encoding = head.param("encoding-type");
    if (encoding == null || encoding.isEmpty()) {
      return false;
    }
    if (!encoding.equalsIgnoreCase("url")) {
      throw S3GatewayException.invalidArgument(
          "Invalid Encoding Method specified in Request.", "encoding-type", encoding);
    }
    return true;
  }

  private static int parseInt(S3RequestHead head, String param, int defaultValue) {
    return parseCount(param, head.param(param), defaultValue);
  }

  /// Parses the value of a parameter or header that is a non-negative integer.
  static int parseCount(String name, @Nullable String text, int defaultValue) {
    if (text == null || text.isEmpty()) {
      return defaultValue;
    }
    if (!COUNT.matcher(text).matches() || Long.parseLong(text) > Integer.MAX_VALUE) {
      throw S3GatewayException.invalidArgument(
          "Argument " + name + " must be an integer between 0 and " + Integer.MAX_VALUE + ".",
          name,
          text);
    }
    return Integer.parseInt(text);
  }

  private static int parsePartNumber(S3RequestHead head) {
    int number = parseInt(head, "partNumber", 0);
    if (number < 1 || number > MAX_PART_NUMBER) {
      throw S3GatewayException.invalidArgument(
          "Part number must be an integer between 1 and " + MAX_PART_NUMBER + ", inclusive.",
          "partNumber");
    }
    return number;
  }

  private static String parseUploadId(S3RequestHead head) {
    var id = head.param("uploadId");
    if (id == null || !Digests.isLowerCaseHex(id, 32)) {
      throw S3GatewayException.of(S3ErrorCode.NO_SUCH_UPLOAD);
    }
    return id;
  }

  /// Rejects an empty id. Treating it as absent could delete the wrong version.
  private static @Nullable String parseVersionId(S3RequestHead head) {
    var text = head.param("versionId");
    if (text != null && text.isEmpty()) {
      throw S3GatewayException.invalidArgument("Version id cannot be the empty string.");
    }
    return parseVersionId(text);
  }

  private static @Nullable String parseVersionMarker(S3RequestHead head) {
    var marker = emptyToNull(head.param("version-id-marker"));
    if (marker != null && emptyToNull(head.param("key-marker")) == null) {
      throw S3GatewayException.invalidArgument(
          "A version-id marker cannot be specified without a key marker.", "version-id-marker");
    }
    return parseVersionId(marker);
  }

  /// Accepts the literal `null`, which identifies objects written without versioning.
  static @Nullable String parseVersionId(@Nullable String text) {
    if (text == null || text.isEmpty()) {
      return null;
    }
    if (!text.equals("null") && !ImportAttributes.isVersionId(text)) {
      throw S3GatewayException.invalidArgument("Invalid version id specified.", "versionId", text);
    }
    return text;
  }

  private static @Nullable String emptyToNull(@Nullable String text) {
    return text == null || text.isEmpty() ? null : text;
  }
}
