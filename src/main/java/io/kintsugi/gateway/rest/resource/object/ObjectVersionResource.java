package io.kintsugi.gateway.rest.resource.object;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.StoredBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ListVersions;
import io.kintsugi.contract.catalog.CatalogContract.ListedVersion;
import io.kintsugi.contract.catalog.CatalogContract.VersionPage;
import io.kintsugi.contract.model.object.CopyOptions;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.TagRules;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// REST endpoints to list and restore object versions, and for their metadata, tags and locks. The
/// catalog enforces the locks.
public record ObjectVersionResource(RuntimeEnvironment env) {
  private static final String OBJECT = "/api/v1/buckets/{name}/object";

  /// Bounds the queries that fill one page of latest versions.
  private static final int MAX_QUERIES_PER_PAGE = 20;

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/buckets/{name}/versions", this::list),
        RestRoute.get(OBJECT, this::describe),
        RestRoute.post(OBJECT + "/restore", this::restore),
        RestRoute.put(OBJECT + "/tags", this::putTags),
        RestRoute.put(OBJECT + "/retention", this::putRetention),
        RestRoute.delete(OBJECT + "/retention", request -> setRetention(request, null)),
        RestRoute.put(OBJECT + "/legal-hold", this::putLegalHold));
  }

  private Future<RestResponse> list(RestRequest request) {
    var bucket = ObjectResource.requireUserBucket(request);
    var listing =
        request.query(query ->
            new ListVersions(
                bucket,
                query.textOrEmpty("prefix"),
                query.text("delimiter"),
                query.text("after"),
                query.text("after_version"),
                query.requiredInt("limit")));
    var page =
        request.query(query -> query.isSet("latest"))
            ? listLatest(listing, MAX_QUERIES_PER_PAGE)
            : env.bus().request(CatalogContract.LIST_VERSIONS, listing);
    return page.map(found ->
        RestResponse.data(
            new JsonObject()
                .put(
                    "versions",
                    found.versions().stream().map(ObjectVersionResource::toJson).toList())
                .put("common_prefixes", found.commonPrefixes())
                .put("next", found.nextKey())
                .put("next_version", found.nextVersion())));
  }

  /// Each further query skips the remaining versions of the key at which the previous one ended.
  private Future<VersionPage> listLatest(ListVersions listing, int queriesLeft) {
    return env.bus()
        .request(CatalogContract.LIST_VERSIONS, listing)
        .compose(page -> {
          var latest = page.versions().stream().filter(ListedVersion::latest).toList();
          int missing = listing.max() - latest.size() - page.commonPrefixes().size();
          if (page.nextKey() == null || missing == 0 || queriesLeft == 1) {
            return Future.succeededFuture(
                new VersionPage(latest, page.commonPrefixes(), page.nextKey(), null));
          }
          var next =
              new ListVersions(
                  listing.bucket(),
                  listing.prefix(),
                  listing.delimiter(),
                  page.nextKey(),
                  null,
                  missing);
          return listLatest(next, queriesLeft - 1)
              .map(rest ->
                  new VersionPage(
                      concat(latest, rest.versions()),
                      concat(page.commonPrefixes(), rest.commonPrefixes()),
                      rest.nextKey(),
                      null));
        });
  }

  private static <T> List<T> concat(List<T> first, List<T> second) {
    return Stream.concat(first.stream(), second.stream()).toList();
  }

  private static JsonObject toJson(ListedVersion version) {
    return ObjectResource.toJson(
            version.key(), version.sizeBytes(), version.etag(), version.created())
        .put("version_id", version.publicId())
        .put("latest", version.latest())
        .put(
            "storage_class",
            version.deleteMarker()
                ? null
                : requireNonNullElse(version.storageClass(), StorageClass.STANDARD))
        .put("delete_marker", version.deleteMarker());
  }

  /// As in S3, tags and locks each need the right to read them, and the user metadata of an SSE-C
  /// object needs its key.
  private Future<RestResponse> describe(RestRequest request) {
    var object = ObjectResource.requireVersion(request);
    var access = request.access();
    return env.bus()
        .request(CatalogContract.HEAD_OBJECT, object)
        .map(head -> {
          var info = head.info();
          var attributes = info.attributes();
          access.requireObjectAccess(attributes);
          var encryption = EncryptionMetadata.mode(info.headers());
          var json =
              ObjectResource.toJson(head.key(), info)
                  .put("version_id", head.publicId())
                  .put("content_type", info.contentType())
                  .put(
                      "storage_class",
                      info.headers()
                          .getOrDefault(StoredHeaders.STORAGE_CLASS, StorageClass.STANDARD))
                  .put(
                      "encryption",
                      encryption == null ? null : encryption.name().replace('_', '-'));
          if (encryption != EncryptionMode.SSE_C) {
            json.put("metadata", toJson(info.metadata()));
          }
          if (access.allowsOnObject(S3Action.GET_OBJECT_TAGGING, attributes)) {
            json.put("tags", toJson(VersionAttributes.tags(attributes)));
          }
          if (access.allowsOnObject(S3Action.GET_OBJECT_RETENTION, attributes)) {
            json.put("retention", toJson(ObjectRetention.fromAttributes(attributes)));
          }
          if (access.allowsOnObject(S3Action.GET_OBJECT_LEGAL_HOLD, attributes)) {
            json.put("legal_hold", "ON".equals(attributes.get(VersionAttributes.LEGAL_HOLD)));
          }
          return RestResponse.data(json);
        });
  }

  private static JsonObject toJson(Map<String, String> pairs) {
    return new JsonObject(new TreeMap<String, Object>(pairs));
  }

  /// Keeps the milliseconds, so that writing the value back does not shorten the retention.
  private static @Nullable JsonObject toJson(@Nullable ObjectRetention retention) {
    return retention == null
        ? null
        : JsonObject.of("mode", retention.mode().name(), "until", retention.until().toString());
  }

  /// Copies a version to its own key, as CopyObject does.
  private Future<RestResponse> restore(RestRequest request) {
    var source = ObjectResource.requireVersion(request);
    var access = request.access();
    var reader = access.forAnotherTarget();
    var read = reader.action(S3Action.GET_OBJECT, source.key(), source.versionId());
    var head =
        reader
            .authorize(read.withCopySource(source.bucket(), source.key()))
            .compose(_ -> env.bus().request(CatalogContract.HEAD_OBJECT, source));
    var bucket =
        head.compose(_ ->
            env.bus()
                .request(
                    CatalogContract.GET_BUCKET, new CatalogContract.GetBucket(source.bucket())));
    return bucket
        .compose(found -> {
          var info = head.result().info();
          var attributes = new HashMap<>(access.newObjectAttributes());
          attributes.putAll(access.authorizeCopiedTags(reader, info.attributes()));
          DataKey.verifyCustomerKey(null, source.bucket(), source.key(), info.headers());
          requireVersioningEnabled(found);
          return copy(request, source, info, attributes);
        })
        .map(stored ->
            RestResponse.data(JsonObject.of("key", source.key(), "version_id", stored.publicId())));
  }

  private static void requireVersioningEnabled(CatalogContract.Bucket bucket) {
    if (!"Enabled".equals(bucket.versioning())) {
      throw KintsugiException.conflict(
          "Cannot restore a version while versioning is not enabled for %s, because the copy could overwrite another version. Enable versioning first."
              .formatted(bucket.name()),
          FailureReason.BUCKET_STATE);
    }
  }

  /// Abandons the copy if the client gives up, so that it cannot replace the client's next write.
  private Future<ObjectContract.ObjectStored> copy(
      RestRequest request, HeadObject source, ObjectInfo info, Map<String, String> attributes) {
    var requestId = UUID.randomUUID().toString();
    // The name of a defined class is derived from the data, which the copy shares.
    var kept =
        StorageClasses.IMMEDIATE_S3_NAMES.contains(
                info.headers().getOrDefault(StoredHeaders.STORAGE_CLASS, ""))
            ? List.of(StoredHeaders.STORAGE_CLASS, StoredHeaders.WEBSITE_REDIRECT)
            : List.of(StoredHeaders.WEBSITE_REDIRECT);
    var copy =
        new ObjectContract.CopyObject(
            source.bucket(),
            source.key(),
            source.versionId(),
            new WritePrecondition(info.etag(), null),
            source.bucket(),
            source.key(),
            null,
            ContentRequests.condition(request),
            requestId,
            attributes,
            List.of(),
            new CopyOptions(VersionAttributes.select(info.headers(), kept), null),
            null,
            request.newObjectEncryption(),
            request.caller());
    var stored = env.bus().request(ObjectContract.COPY_OBJECT, copy);
    request.onAbandoned(() ->
        env.bus()
            .publish(ObjectContract.COPY_ABANDONED, new ObjectContract.CopyAbandoned(requestId)));
    return stored;
  }

  private Future<RestResponse> putTags(RestRequest request) {
    Map<String, String> tags =
        request.body(body -> requireNonNullElse(body.textMap("tags"), Map.of()));
    var violation = TagRules.findViolation(tags, TagRules.MAX_OBJECT_TAGS);
    if (violation.isPresent()) {
      throw KintsugiException.invalid(violation.get());
    }
    return update(
        request,
        S3Action.PUT_OBJECT_TAGGING,
        List.of(VersionAttributes.TAG_PREFIX),
        VersionAttributes.ofTags(tags));
  }

  private Future<RestResponse> putRetention(RestRequest request) {
    return setRetention(
        request,
        request.body(body ->
            new ObjectRetention(
                ObjectRetention.Mode.valueOf(body.requiredText("mode")), readUntil(body))));
  }

  private Instant readUntil(JsonFieldReader body) {
    var now = env.clock().instant();
    var until = requireNonNullElse(body.time("until"), now);
    if (!until.isAfter(now) && !body.isRejected("until")) {
      body.reject("until", "must be in the future");
    }
    return until;
  }

  /// A null retention removes the present one.
  private Future<RestResponse> setRetention(
      RestRequest request, @Nullable ObjectRetention retention) {
    return update(
        request,
        S3Action.PUT_OBJECT_RETENTION,
        List.of(VersionAttributes.RETENTION_PREFIX),
        retention == null ? Map.of() : retention.toAttributes());
  }

  private Future<RestResponse> putLegalHold(RestRequest request) {
    var status = request.body(body -> body.isSet("enabled") ? "ON" : "OFF");
    return update(
        request,
        S3Action.PUT_OBJECT_LEGAL_HOLD,
        List.of(),
        Map.of(VersionAttributes.LEGAL_HOLD, status));
  }

  private Future<Void> requireObjectLock(String bucket) {
    return env.bus()
        .request(CatalogAttributeContract.GET_BUCKET_DOCUMENTS, new GetBucketDocuments(bucket))
        .map(StoredBucketDocuments::documents)
        .compose(documents ->
            documents.containsKey(BucketDocumentKind.OBJECT_LOCK)
                ? Future.succeededFuture()
                : Future.failedFuture(
                    KintsugiException.conflict(
                        "Object Lock is not enabled for " + bucket, FailureReason.BUCKET_STATE)));
  }

  private Future<RestResponse> update(
      RestRequest request,
      S3Action action,
      List<String> removedPrefixes,
      Map<String, String> values) {
    var object = ObjectResource.requireVersion(request);
    var access = request.access();
    boolean bypass =
        action == S3Action.PUT_OBJECT_RETENTION && ObjectDeletionResource.asksForBypass(request);
    return access
        .authorize(access.action(action, object.key(), object.versionId()).withAttributes(values))
        .compose(_ -> {
          if (bypass) {
            access.require(access.target().copyFor(S3Action.BYPASS_GOVERNANCE_RETENTION));
          }
          return action == S3Action.PUT_OBJECT_TAGGING
              ? Future.<Void>succeededFuture()
              : requireObjectLock(object.bucket());
        })
        .compose(_ ->
            env.bus()
                .request(
                    CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES,
                    new UpdateVersionAttributes(
                        object.bucket(),
                        object.key(),
                        access.pinVersion(object.versionId()),
                        removedPrefixes,
                        values,
                        bypass)))
        .map(head ->
            RestResponse.data(JsonObject.of("key", head.key(), "version_id", head.publicId())));
  }
}
