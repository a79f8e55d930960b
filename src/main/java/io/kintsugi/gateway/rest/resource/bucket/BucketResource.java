package io.kintsugi.gateway.rest.resource.bucket;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.capacity.ClassCapacities;
import io.kintsugi.common.capacity.ClassCapacitiesLoader;
import io.kintsugi.common.capacity.LayoutAdvisor;
import io.kintsugi.common.health.SharedDevice;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.AwaitingUpload;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketDeletion;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogContract.ClassShare;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.CatalogContract.RemoteWritesChange;
import io.kintsugi.contract.catalog.CatalogContract.SampleVerification;
import io.kintsugi.contract.catalog.CatalogContract.SoftDeleteChange;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogContract.VerificationSample;
import io.kintsugi.contract.catalog.CatalogContract.VerificationSamples;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.GetUploadBacklog;
import io.kintsugi.contract.catalog.LayoutContract;
import io.kintsugi.contract.catalog.LayoutContract.ChangeLayout;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.bucket.RemoteWriteMode;
import io.kintsugi.contract.model.bucket.RemoteWritePolicy;
import io.kintsugi.contract.model.bucket.SoftDelete;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.OriginTrustWarnings;
import io.kintsugi.gateway.rest.support.QuotaFields;
import io.kintsugi.gateway.rest.support.RemoteWriteAdvice;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.rest.support.RetentionGuard;
import io.kintsugi.gateway.rest.support.VersionEtags;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// REST endpoints for bucket settings, quotas and the durability report.
public record BucketResource(RuntimeEnvironment env) {
  private static final int NO_LIMIT = Integer.MAX_VALUE;

  /// The first sample of a large store takes thousands of seeks. A report goes out without it, and
  /// a later one finds its pages cached.
  private static final long MAX_SAMPLE_MILLIS = 400;

  private static final long LARGE_STORE_OBJECTS = 100_000;

  /// Of two buckets that survive as many losses, the one with more parity has lost some.
  private static final Comparator<BucketDurability> BY_RISK =
      Comparator.<BucketDurability, Boolean>comparing(bucket -> bucket.objects() == 0)
          .thenComparingInt(BucketDurability::survivesLosses)
          .thenComparingInt(BucketDurability::spareShards)
          .thenComparingInt(bucket -> -bucket.layout().m());

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/buckets", this::list),
        RestRoute.get("/api/v1/buckets/{name}", this::get),
        RestRoute.put("/api/v1/buckets/{name}", this::put),
        RestRoute.delete("/api/v1/buckets/{name}", this::delete),
        RestRoute.post("/api/v1/buckets/{name}/purge", call -> new BucketPurge(env, call).run()),
        RestRoute.get("/api/v1/durability", this::durability));
  }

  private Future<RestResponse> list(RestRequest httpRequest) {
    int limit = httpRequest.query(query -> requireNonNullElse(query.intValue("limit"), NO_LIMIT));
    boolean deleted = httpRequest.query(query -> query.isSet("deleted"));
    if (deleted) {
      AccessPolicy.require(requireNonNull(httpRequest.principal()), Permission.ADMIN);
    }
    var selection = deleted ? Selection.DELETED : Selection.ALL;
    var all =
        env.bus()
            .request(CatalogContract.LIST_BUCKETS, new ListBuckets(selection, List.of("*"), limit));
    var classes = loadClasses();
    return Future.all(all, classes)
        .compose(_ ->
            env.compute(() ->
                all.result().buckets().stream()
                    .map(bucket -> toJson(bucket, classes.result()))
                    .toList()))
        .map(buckets -> RestResponse.data(new JsonObject().put("buckets", buckets)));
  }

  Future<StorageClasses> loadClasses() {
    return ClassCapacitiesLoader.loadClasses(env.bus());
  }

  private Future<RestResponse> get(RestRequest httpRequest) {
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new GetBucket(httpRequest.bucket()))
        .compose(bucket -> toResponse(RestResponse.OK, bucket));
  }

  private Future<RestResponse> put(RestRequest httpRequest) {
    return httpRequest.body(body -> body.has("soft_delete"))
        ? new RetentionGuard(env.bus())
            .findRefusal(httpRequest)
            .compose(refusal -> put(httpRequest, refusal.orElse(null)))
        : put(httpRequest, null);
  }

  private Future<RestResponse> put(RestRequest httpRequest, @Nullable String shorteningRefusal) {
    var name = httpRequest.bucket();
    var ifMatch = VersionEtags.ifMatch(httpRequest);
    var accepted = httpRequest.acceptedRisks();
    var change =
        httpRequest.body(body -> readChange(name, body, ifMatch, accepted, shorteningRefusal));
    return requireOwnLayout(change)
        .compose(_ -> resolveAutomaticLayout(change, accepted))
        .compose(resolved -> update(resolved, accepted))
        .compose(bucket -> toResponse(RestResponse.OK, bucket))
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (!failure.is(FailureCode.NOT_FOUND)) {
            return Future.failedFuture(failure);
          }
          if (name.contains("~")) {
            return Future.failedFuture(
                KintsugiException.notFound(
                    "There is no deleted bucket %s, or it cannot take this change: only its layout and its soft delete period can be set, and soft delete not to off. See the list of deleted buckets ('kintsugi buckets list --deleted')."
                        .formatted(name)));
          }
          return VersionEtags.mustExist(httpRequest)
              ? Future.failedFuture(
                  KintsugiException.of(
                      FailureCode.PRECONDITION_FAILED, "Bucket " + name + " does not exist"))
              : create(change, accepted)
                  .compose(bucket -> toResponse(RestResponse.CREATED, bucket));
        })
        .map(response -> {
          // The audit log takes this from the response.
          if (change.softDelete() != null && response instanceof RestResponse.Data reply) {
            long millis = change.softDelete().seconds() * 1000;
            var period = DurationFormat.formatSoftDelete(millis);
            reply.data().put("soft_delete_change", period);
          }
          return response;
        });
  }

  private Future<?> requireOwnLayout(UpdateBucket change) {
    if (change.layout() == null && change.layoutMode() == null) {
      return Future.succeededFuture();
    }
    return loadClasses()
        .compose(classes -> {
          var wanted = change.storageClass();
          var target =
              wanted != null || classes.isEmpty()
                  ? Future.succeededFuture(
                      classes.require(requireNonNullElse(wanted, StorageClass.STANDARD)))
                  : env.bus()
                      .request(CatalogContract.GET_BUCKET, new GetBucket(change.name()))
                      .map(bucket -> classes.target(null, bucket))
                      .recover(cause ->
                          KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                              ? Future.succeededFuture(classes.defaultClass())
                              : Future.failedFuture(cause));
          return target.map(name -> requireOwnLayout(change.name(), name));
        });
  }

  /// A layout would have no effect in a class that has one.
  static String requireOwnLayout(String bucket, String storageClass) {
    if (!storageClass.equals(StorageClass.STANDARD)) {
      throw KintsugiException.conflict(
          "Cannot set the layout of bucket %s: it has that of its storage class %s. Change the class instead ('kintsugi classes set %s --layout K+M')."
              .formatted(bucket, storageClass, storageClass),
          FailureReason.STORAGE_CLASS);
    }
    return storageClass;
  }

  private Future<Bucket> update(UpdateBucket change, AcceptedRisks accepted) {
    return affectsPlacement(change)
        ? env.bus().request(LayoutContract.CHANGE_LAYOUT, new ChangeLayout(change, accepted))
        : env.bus().request(CatalogContract.UPDATE_BUCKET, change);
  }

  private static boolean affectsPlacement(UpdateBucket change) {
    return change.layout() != null
        || change.strategy() != null
        || change.onShortage() != null
        || change.storageClass() != null;
  }

  /// A bucket that returns to automatic gets its layout at once. It keeps its parity, unless the
  /// caller accepts the layout of a new bucket.
  private Future<UpdateBucket> resolveAutomaticLayout(UpdateBucket change, AcceptedRisks accepted) {
    if (change.layoutMode() != LayoutMode.AUTO) {
      return Future.succeededFuture(change);
    }
    var space = ClassCapacitiesLoader.load(env.bus());
    var advice = space.compose(pool -> ClassCapacitiesLoader.loadAdvisor(env.bus(), pool));
    var bucket = env.bus().request(CatalogContract.GET_BUCKET, new GetBucket(change.name()));
    return Future.all(advice, bucket)
        .map(_ -> {
          var pool = space.result().of(StorageClass.STANDARD);
          var advisor = advice.result();
          var layout =
              Boolean.TRUE.equals(change.confirmLowerProtection())
                  ? pool.defaultLayout()
                  : advisor.findNext(bucket.result());
          if (layout != null && advisor.needsConsent(bucket.result(), layout)) {
            accepted.require(Risk.EXTRA_SPACE, advisor.describePlan(bucket.result(), layout));
          }
          return change.withAutomaticLayout(layout, bucket.result().version());
        });
  }

  private static UpdateBucket readChange(
      String name,
      JsonFieldReader body,
      @Nullable Long ifMatch,
      AcceptedRisks accepted,
      @Nullable String shorteningRefusal) {
    boolean automatic = body.isKeyword("layout", "auto");
    return new UpdateBucket(
        name,
        automatic ? null : layout(body.object("layout")),
        body.text("class"),
        body.choice("strategy", PlacementStrategy.class),
        body.text("on_shortage"),
        ifMatch,
        body.text("versioning"),
        readQuota(body.object("quota")),
        readRemoteWrites(body.object("remote_writes")),
        automatic ? LayoutMode.AUTO : null,
        accepted.contains(Risk.LOWER_PROTECTION)
            ? Boolean.TRUE
            : body.flag("confirm_lower_protection"),
        readSoftDelete(body, accepted, shorteningRefusal),
        body.text("storage_class"));
  }

  private static @Nullable SoftDeleteChange readSoftDelete(
      JsonFieldReader body, AcceptedRisks accepted, @Nullable String shorteningRefusal) {
    Long seconds = body.parsed("soft_delete", DurationFormat::parseSoftDeleteSeconds);
    if (seconds == null) {
      return null;
    }
    return new SoftDeleteChange(
        seconds, body.isSet("confirm_purge") || accepted.contains(Risk.PURGE), shorteningRefusal);
  }

  private static @Nullable RemoteWritesChange readRemoteWrites(@Nullable JsonFieldReader body) {
    return body == null
        ? null
        : new RemoteWritesChange(
            body.choice("mode", RemoteWriteMode.class), body.sizeBytes("max_backlog_bytes"));
  }

  private static @Nullable QuotaChange readQuota(@Nullable JsonFieldReader quota) {
    return quota == null
        ? null
        : new QuotaChange(
            QuotaFields.readLimit(quota, "max_bytes", quota::sizeBytes),
            QuotaFields.readLimit(quota, "max_objects", quota::longValue));
  }

  static @Nullable ErasureLayout layout(@Nullable JsonFieldReader body) {
    return body == null ? null : new ErasureLayout(body.requiredInt("k"), body.requiredInt("m"));
  }

  /// Creates the bucket, then applies the settings that creation does not accept. A retry completes
  /// a partial result.
  private Future<Bucket> create(UpdateBucket request, AcceptedRisks accepted) {
    var bus = env.bus();
    var created =
        affectsPlacement(request)
            ? bus.request(LayoutContract.CREATE_WITH_LAYOUT, new ChangeLayout(request, accepted))
            : bus.request(
                CatalogContract.CREATE_BUCKET,
                new CreateBucket(request.name(), null, request.bucketClass(), null));
    return created.compose(bucket ->
        request.strategy() == null
                && request.onShortage() == null
                && request.storageClass() == null
                && request.versioning() == null
                && request.quota() == null
                && request.softDelete() == null
                && request.remoteWrites() == null
            ? Future.succeededFuture(bucket)
            : update(request, accepted));
  }

  private Future<RestResponse> delete(RestRequest httpRequest) {
    var name = httpRequest.bucket();
    var caller = requireNonNull(httpRequest.principal());
    var request = new DeleteBucket(name, AccessPolicy.quotaOwner(caller));
    return requireMayDropQuota(httpRequest)
        .compose(_ -> env.bus().request(CatalogContract.DELETE_BUCKET, request))
        .map(_ -> RestResponse.data(new JsonObject().put("name", name).put("deleted", true)));
  }

  private Future<?> requireMayDropQuota(RestRequest httpRequest) {
    if (httpRequest.isFromAdministrator()) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new GetBucket(httpRequest.bucket()))
        .map(bucket -> {
          AccessPolicy.requireNoQuotaToDrop(bucket.name(), bucket.quota());
          return bucket;
        });
  }

  private Future<RestResponse> durability(RestRequest httpRequest) {
    int limit = httpRequest.query(query -> requireNonNullElse(query.intValue("limit"), NO_LIMIT));
    boolean byRisk = httpRequest.query(query -> "risk".equals(query.text("order")));
    var report = env.bus().request(CatalogContract.GET_DURABILITY, new GetDurability());
    var origins = env.bus().request(OriginContract.LIST_ORIGINS, new ListOrigins());
    var backlog =
        env.bus()
            .request(CatalogHealContract.GET_UPLOAD_BACKLOG, new GetUploadBacklog())
            .map(total -> JsonObject.of("shards", total.shards(), "bytes", total.bytes()))
            .otherwiseEmpty();
    var buckets =
        report.compose(durability -> {
          var all = durability.buckets();
          var ordered = byRisk ? all.stream().sorted(BY_RISK) : all.stream();
          return env.compute(ordered.limit(limit)::toList)
              .compose(selected -> describeDurability(selected, limit >= all.size()));
        });
    return Future.all(buckets, origins, backlog)
        .map(_ -> {
          var durability = report.result();
          return RestResponse.data(
              new JsonObject()
                  .put("objects", durability.objects())
                  .put("bytes", durability.bytes())
                  .put("at", ResponseEnvelope.time(durability.computedAt()))
                  .put("upload_backlog", backlog.result())
                  .put("shared_devices", SharedDevice.findAll(origins.result().origins()))
                  .put("warnings", OriginTrustWarnings.forPool(origins.result().origins()))
                  .put(
                      "unencrypted_origins",
                      origins.result().origins().stream()
                          .filter(origin -> !origin.encrypted())
                          .map(OriginState::id)
                          .toList())
                  .put("bucket_count", durability.buckets().size())
                  .put("buckets", buckets.result()));
        });
  }

  private Future<List<JsonObject>> describeDurability(List<BucketDurability> reports, boolean all) {
    var bus = env.bus();
    var names = all ? List.of("*") : reports.stream().map(BucketDurability::bucket).toList();
    var space = ClassCapacitiesLoader.load(bus);
    var own =
        bus.request(CatalogContract.LIST_BUCKETS, new ListBuckets(Selection.ALL, names, null));
    var advisor = space.compose(pool -> ClassCapacitiesLoader.loadAdvisor(bus, pool));
    var outlook = Future.all(own, advisor);
    var sampled =
        bus.request(
            CatalogContract.SAMPLE_VERIFICATION, new SampleVerification(all ? null : names));
    boolean large =
        reports.stream().mapToLong(BucketDurability::objects).sum() > LARGE_STORE_OBJECTS;
    var samples =
        (large ? sampled.timeout(MAX_SAMPLE_MILLIS, TimeUnit.MILLISECONDS) : sampled)
            .map(VerificationSamples::byBucket)
            .otherwise(Map.of());
    return Future.join(samples, outlook)
        .transform(_ ->
            env.compute(() -> {
              var json = reports.stream().map(one -> toJson(one, samples.result())).toList();
              if (outlook.succeeded()) {
                addOutlook(json, space.result(), own.result(), advisor.result());
              }
              return json;
            }));
  }

  /// Adds the room that each bucket has, and a warning if the pool could protect it better.
  private static void addOutlook(
      List<JsonObject> reports, ClassCapacities pool, BucketList own, LayoutAdvisor advisor) {
    var byName = own.buckets().stream().collect(Collectors.toMap(Bucket::name, bucket -> bucket));
    for (var report : reports) {
      var bucket = byName.get(report.getString("bucket"));
      if (bucket != null) {
        double usableBytes = pool.usableBytes(bucket);
        report.put("usable_bytes", CapacityResource.toBytes(usableBytes));
        if (report.getString("warning") == null && pool.usesOwnLayout(bucket)) {
          report.put("warning", advisor.warn(bucket));
        }
      }
    }
  }

  private static JsonObject toJson(
      BucketDurability durability, Map<String, VerificationSample> samples) {
    var sample = samples.get(durability.bucket());
    var bySpare = new JsonObject(new TreeMap<>(durability.objectsByRedundancy()));
    var body =
        new JsonObject()
            .put("bucket", durability.bucket())
            .put("layout", toJson(durability.layout()))
            .put("objects", durability.objects())
            .put("bytes", durability.bytes())
            .put("survives_losses", durability.survivesLosses())
            .put("spare_shards", durability.spareShards())
            .put("survives_node_losses", durability.survivesNodeLosses())
            .put("survives_zone_losses", durability.survivesZoneLosses())
            .put("objects_by_spare", bySpare)
            .put("awaiting_upload", toJson(durability.awaitingUpload()))
            .put("oldest_verified", ResponseEnvelope.timeOrNull(durability.oldestVerified()));
    if (sample != null) {
      body.put("verified_share", (double) sample.verified() / sample.examined())
          .put("verified_share_estimated", sample.examined() < durability.objects());
    }
    if (!durability.classes().isEmpty()) {
      body.put(
          "storage_classes", durability.classes().stream().map(BucketResource::toJson).toList());
    }
    List<String> unreachable = durability.unreachableOrigins();
    var warning =
        "Cannot reach %s; the integrity of the shards there is unknown"
            .formatted(String.join(", ", unreachable));
    return body.put("unreachable_origins", unreachable)
        .put("warning", unreachable.isEmpty() ? null : warning);
  }

  private static JsonObject toJson(ClassShare share) {
    return new JsonObject()
        .put("name", share.storageClass())
        .put("layout", share.layout().toString())
        .put("objects", share.objects())
        .put("bytes", share.bytes())
        .put("reduced_objects", share.reducedObjects())
        .put("survives_losses", share.survivesLosses())
        .put("waiting_objects", share.waitingObjects())
        .put("waiting_bytes", share.waitingBytes());
  }

  private static JsonObject toJson(AwaitingUpload uploads) {
    return new JsonObject()
        .put("objects", uploads.objects())
        .put("bytes", uploads.bytes())
        .put("otherwise_intact", uploads.otherwiseIntact());
  }

  Future<RestResponse> toResponse(int status, Bucket bucket) {
    return describe(bucket)
        .map(body -> new RestResponse.Data(status, body, VersionEtags.etag(bucket.version())));
  }

  Future<JsonObject> describe(Bucket bucket) {
    var origins =
        env.bus()
            .request(OriginContract.LIST_ORIGINS, new ListOrigins())
            .map(OriginContract.Origins::origins)
            .otherwise(List.of());
    var classes = loadClasses();
    return Future.all(origins, classes)
        .map(_ -> {
          var body = toJson(bucket, classes.result());
          var applied = classes.result().apply(null, bucket);
          var members = StorageClasses.originsOf(applied.storageClass(), origins.result());
          body.getJsonObject("remote_writes")
              .put("effect", RemoteWriteAdvice.describe(applied, members));
          return body;
        });
  }

  private static JsonObject toJson(RemoteWritePolicy policy) {
    return JsonObject.of(
        "mode", policy.mode().label(), "max_backlog_bytes", policy.maxBacklogBytes());
  }

  private static JsonObject toJson(Bucket stored, StorageClasses classes) {
    var bucket = classes.apply(null, stored);
    boolean ownLayout = bucket.storageClass().equals(StorageClass.STANDARD);
    var json = JsonObject.of("name", bucket.name());
    if (bucket.deletion() instanceof BucketDeletion(long seq, var at)) {
      json.put("deleted_id", seq).put("deleted_at", at.toString());
    }
    var softDelete =
        bucket.softDelete() instanceof SoftDelete(long seconds, var since)
            ? JsonObject.of("seconds", seconds, "retained_since", since.toString())
            : null;
    return json.put("layout", toJson(bucket.layout()))
        .put("layout_mode", (ownLayout ? bucket.layoutMode() : LayoutMode.FIXED).label())
        .put("storage_class", bucket.storageClass())
        .put("class", bucket.bucketClass())
        .put("strategy", bucket.strategy().label())
        .put("on_shortage", bucket.onShortage())
        .put("remote_writes", toJson(bucket.remoteWritePolicy()))
        .put("warning", bucket.warning())
        .put("created_at", ResponseEnvelope.time(bucket.created()))
        .put("version", bucket.version())
        .put("versioning", bucket.versioning())
        .put("soft_delete", softDelete)
        .put("quota", bucket.quota().hasLimit() ? toJson(bucket.quota()) : null)
        .put("usage", toJson(bucket.usage()));
  }

  private static JsonObject toJson(BucketQuota quota) {
    return JsonObject.of("max_bytes", quota.maxBytes(), "max_objects", quota.maxObjects());
  }

  private static JsonObject toJson(BucketUsage usage) {
    return JsonObject.of("bytes", usage.bytes(), "objects", usage.objects())
        .put("part_bytes", usage.partBytes())
        .put("delete_markers", usage.markers())
        .put("uploads", usage.uploads())
        .put("retained_bytes", usage.retainedBytes())
        .put("retained_objects", usage.retainedVersions())
        .put("covered_bytes", usage.coveredBytes())
        .put("counted_objects", usage.countedObjects());
  }

  private static JsonObject toJson(ErasureLayout readLayout) {
    return new JsonObject().put("k", readLayout.k()).put("m", readLayout.m());
  }
}
