package io.kintsugi.gateway.rest.resource.object;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.GetSegmentHistory;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.Repair;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.SegmentHistory;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.InspectSegment;
import io.kintsugi.contract.maintenance.HealContract.InspectedShard;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.GetObject;
import io.kintsugi.contract.object.ObjectContract.PutObject;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.web.DownloadWindow;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// REST endpoints to list, download, upload and delete objects, and to show the state of their
/// shards.
public record ObjectResource(RuntimeEnvironment env) {
  private static final String CONTENT = "/api/v1/buckets/{name}/content";
  private static final int MAX_KEY_BYTES = 1_024;
  private static final int SEGMENTS_PER_PAGE = 8;

  /// The shard map reads objects up to this size completely, and otherwise headers and footers.
  private static final long DEEP_CHECK_MAX_BYTES = 32_000_000;

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/buckets/{name}/objects", this::list),
        RestRoute.get("/api/v1/buckets/{name}/shards", this::shardMap),
        RestRoute.get(CONTENT, request -> download(request, requireVersion(request), null)),
        RestRoute.put(CONTENT, this::upload).withObjectBody(),
        RestRoute.delete(CONTENT, this::delete));
  }

  /// The names of internal buckets start with a dot. Their content is reachable only through the
  /// APIs that own it.
  static String requireUserBucket(RestRequest httpRequest) {
    var bucket = httpRequest.bucket();
    if (bucket.startsWith(".")) {
      throw KintsugiException.forbidden("Bucket " + bucket + " is internal");
    }
    return bucket;
  }

  static String requireKey(RestRequest httpRequest) {
    var key = ContentRequests.requireKey(httpRequest);
    if (key.getBytes(UTF_8).length > MAX_KEY_BYTES || key.indexOf('\0') >= 0) {
      var problem = "must have at most " + MAX_KEY_BYTES + " bytes and no NUL character";
      throw KintsugiException.of(FailureCode.VALIDATION_ERROR, "key " + problem, "key", problem);
    }
    return key;
  }

  /// Returns the version that the request names, by default the current one.
  static HeadObject requireVersion(RestRequest httpRequest) {
    var versionId = httpRequest.query(query -> Optional.ofNullable(query.text("version_id")));
    return new HeadObject(
        requireUserBucket(httpRequest), requireKey(httpRequest), versionId.orElse(null));
  }

  private Future<RestResponse> list(RestRequest httpRequest) {
    var bucket = requireUserBucket(httpRequest);
    var request =
        httpRequest.query(query ->
            new ListObjects(
                bucket,
                query.textOrEmpty("prefix"),
                query.text("delimiter"),
                query.text("after"),
                query.requiredInt("limit")));
    return env.bus()
        .request(CatalogContract.LIST_OBJECTS, request)
        .map(page -> {
          var objects =
              page.objects().stream()
                  .map(object ->
                      toJson(object.key(), object.sizeBytes(), object.etag(), object.created())
                          .put(
                              "storage_class",
                              Objects.requireNonNullElse(
                                  object.storageClass(), StorageClass.STANDARD)))
                  .toList();
          return RestResponse.data(
              new JsonObject()
                  .put("objects", objects)
                  .put("common_prefixes", page.commonPrefixes())
                  .put("next", page.nextAfter()));
        });
  }

  static JsonObject toJson(String key, long sizeBytes, String etag, Instant modified) {
    return new JsonObject()
        .put("key", key)
        .put("size", sizeBytes)
        .put("etag", etag)
        .put("modified", ResponseEnvelope.time(modified));
  }

  static JsonObject toJson(String key, ObjectInfo info) {
    return toJson(key, info.sizeBytes(), info.etag(), info.created());
  }

  /// Streams a version that the caller has been authorized to read.
  ///
  /// @param contentId the internal id that the version must have, or null for any
  Future<RestResponse> download(
      RestRequest httpRequest, HeadObject object, @Nullable String contentId) {
    return ContentDownloads.open(
        httpRequest,
        () -> head(httpRequest, object, contentId),
        range -> openRange(httpRequest, object, contentId, range));
  }

  private Future<Map<String, String>> head(
      RestRequest httpRequest, HeadObject object, @Nullable String contentId) {
    return env.bus()
        .request(CatalogContract.HEAD_OBJECT, object)
        .map(head -> {
          httpRequest.access().requireObjectAccess(head.info().attributes());
          requireContent(contentId, head.versionId());
          DataKey.verifyCustomerKey(null, object.bucket(), object.key(), head.info().headers());
          return headers(httpRequest, object, head.info());
        });
  }

  Future<RestResponse.Stream> openRange(
      RestRequest httpRequest, HeadObject object, @Nullable String contentId, ByteRange range) {
    var window = new DownloadWindow(env, httpRequest.http().connection(), httpRequest.caller());
    var bytes = window.source();
    return env.bus()
        .request(
            ObjectContract.GET_OBJECT,
            new GetObject(
                object.bucket(),
                object.key(),
                object.versionId(),
                range,
                bytes.ticket(),
                null,
                httpRequest.caller()))
        .map(opened -> {
          httpRequest.access().requireObjectAccess(opened.info().attributes());
          requireContent(contentId, opened.versionId());
          return ContentDownloads.toResponse(
              window,
              headers(httpRequest, object, opened.info()),
              range,
              new ByteRange.Slice(opened.offset(), opened.lengthBytes()));
        })
        .onFailure(cause -> bytes.cancel(KintsugiException.from(cause)));
  }

  private static void requireContent(@Nullable String expectedId, String foundId) {
    if (expectedId != null && !expectedId.equals(foundId)) {
      throw KintsugiException.notFound("The object has been replaced", FailureReason.VERSION);
    }
  }

  private static Map<String, String> headers(
      RestRequest httpRequest, HeadObject object, ObjectInfo info) {
    return ContentDownloads.headers(httpRequest, object.key(), info.etag(), info.sizeBytes());
  }

  private Future<RestResponse> upload(RestRequest httpRequest) {
    var bucket = requireUserBucket(httpRequest);
    var key = requireKey(httpRequest);
    var type = httpRequest.header("Content-Type");
    var condition = ContentRequests.condition(httpRequest);
    var encryption = httpRequest.newObjectEncryption();
    return ContentRequests.upload(
            env,
            httpRequest,
            ObjectContract.PUT_OBJECT,
            (size, body) ->
                new PutObject(
                    bucket,
                    key,
                    size,
                    type,
                    Map.of(),
                    Map.of(),
                    condition,
                    body,
                    httpRequest.access().newObjectAttributes(),
                    encryption,
                    httpRequest.caller(),
                    null,
                    null))
        .map(stored -> RestResponse.data(toJson(key, stored.info())));
  }

  private Future<RestResponse> delete(RestRequest httpRequest) {
    var object = requireVersion(httpRequest);
    var key = object.key();
    boolean bypass = ObjectDeletionResource.asksForBypass(httpRequest);
    if (bypass) {
      var access = httpRequest.access();
      access.require(access.target().copyFor(S3Action.BYPASS_GOVERNANCE_RETENTION));
    }
    var keys =
        List.of(
            new DeleteKey(
                key, object.versionId(), ContentRequests.deleteCondition(httpRequest), bypass));
    return env.bus()
        .request(CatalogContract.DELETE_OBJECTS, new DeleteObjects(object.bucket(), keys))
        .map(result -> {
          var outcome = result.keys().getFirst();
          var code = outcome.failedCode();
          if (code != null) {
            // Unlike S3, HTTP treats If-Match on a missing resource as a failed precondition.
            var failure = FailureCode.valueOf(code);
            throw KintsugiException.of(
                failure == FailureCode.NOT_FOUND ? FailureCode.PRECONDITION_FAILED : failure,
                "Cannot delete " + key + ": " + ObjectDeletionResource.explain(failure));
          }
          return RestResponse.data(JsonObject.of("key", key, "deleted", outcome.existed()));
        });
  }

  private Future<RestResponse> shardMap(RestRequest httpRequest) {
    var version = requireVersion(httpRequest);
    var request = new FindObject(version.bucket(), version.key(), version.versionId());
    int first = httpRequest.query(query -> query.requiredInt("start"));
    return env.bus()
        .request(CatalogContract.FIND_OBJECT, request)
        .compose(
            object -> {
              httpRequest.access().requireObjectAccess(object.info().attributes());
              return shardMap(object, first);
            },
            cause -> explainIfTree(request, cause));
  }

  /// A tree looks like a bucket to its users, but the catalog does not know it as one.
  private Future<RestResponse> explainIfTree(FindObject request, Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (!failure.is(FailureCode.NOT_FOUND) || !failure.is(FailureReason.BUCKET)) {
      return Future.failedFuture(cause);
    }
    var message =
        "%s is a tree, whose files have no shards. Run 'kintsugi trees file %s/%s'."
            .formatted(request.bucket(), request.bucket(), request.key());
    return env.bus()
        .request(TreeContract.GET_TREE, new TreeContract.GetTree(request.bucket()))
        .transform(tree ->
            Future.failedFuture(
                tree.succeeded()
                    ? KintsugiException.notFound(message, FailureReason.BUCKET)
                    : cause));
  }

  private Future<RestResponse> shardMap(ObjectEntry object, int first) {
    boolean deep = object.info().sizeBytes() <= DEEP_CHECK_MAX_BYTES;
    int total = object.segments().size();
    var page =
        object.segments().stream()
            .skip(first)
            .limit(SEGMENTS_PER_PAGE)
            .map(segment -> inspect(segment, deep))
            .toList();
    return Future.all(page)
        .map(segments ->
            RestResponse.data(
                toJson(object.key(), object.info())
                    .put("content_type", object.info().contentType())
                    .put("segment_count", total)
                    .put("segments", segments.list())
                    .put(
                        "next",
                        total - first > SEGMENTS_PER_PAGE ? first + SEGMENTS_PER_PAGE : null)));
  }

  private Future<JsonObject> inspect(Segment segment, boolean deep) {
    return env.bus()
        .request(
            CatalogRepairHistoryContract.GET_SEGMENT_HISTORY,
            new GetSegmentHistory(segment.writeId()))
        .compose(history -> inspect(segment, deep, history));
  }

  private Future<JsonObject> inspect(Segment segment, boolean deep, SegmentHistory history) {
    return env.bus()
        .request(HealContract.INSPECT_SEGMENT, new InspectSegment(segment, deep))
        .map(result ->
            new JsonObject()
                .put("ordinal", segment.ordinal())
                .put("size", segment.sizeBytes())
                .put("layout", JsonObject.of("k", segment.layout().k(), "m", segment.layout().m()))
                .put(
                    "shards",
                    result.shards().stream()
                        .map(shard ->
                            toJson(shard, deep)
                                .put("last_verified", lastVerified(shard, deep, history)))
                        .toList())
                .put("repairs", history.repairs().stream().map(ObjectResource::toJson).toList()));
  }

  /// A deep check that finds a shard intact is itself its latest verification.
  private @Nullable String lastVerified(
      InspectedShard shard, boolean deep, SegmentHistory history) {
    if (deep && shard.status() == ShardStatus.HEALTHY) {
      return ResponseEnvelope.time(env.clock().instant());
    }
    return history.verifications().stream()
        .filter(
            entry -> entry.index() == shard.index() && entry.originId().equals(shard.originId()))
        .findFirst()
        .map(entry -> ResponseEnvelope.time(entry.at()))
        .orElse(null);
  }

  private static JsonObject toJson(Repair repair) {
    return new JsonObject()
        .put("cause", repair.cause().label())
        .put("queued_at", ResponseEnvelope.time(repair.created()))
        .put("completed_at", ResponseEnvelope.timeOrNull(repair.completed()))
        .put("outcome", repair.outcome())
        .put("reason", repair.reason());
  }

  private static JsonObject toJson(InspectedShard shard, boolean deep) {
    var intact = deep ? "verified" : "present";
    var status =
        shard.status() == ShardStatus.HEALTHY
            ? intact
            : shard.status().name().toLowerCase(Locale.ROOT);
    return new JsonObject()
        .put("index", shard.index())
        .put("origin", shard.originId())
        .put("status", status)
        .put("detail", shard.detail().isEmpty() ? null : shard.detail());
  }
}
