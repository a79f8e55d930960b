package io.kintsugi.gateway.s3.admin;

import static io.kintsugi.gateway.s3.admin.MinioAdminRoute.plain;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.capacity.ClassCapacitiesLoader;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.ListStorageClasses;
import io.kintsugi.contract.model.bucket.BucketNames;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.ListTargets;
import io.kintsugi.contract.notification.NotificationRule;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.BuildVersion;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.admin.MinioAdminRoute.Call;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Locale;
import java.util.TreeMap;
import java.util.stream.Collectors;

/// Translates `mc admin info`, `mc quota` and `mc ilm tier ls`.
final class MinioStoreCalls {
  private final RuntimeEnvironment env;

  MinioStoreCalls(RuntimeEnvironment env) {
    this.env = env;
  }

  List<MinioAdminRoute> routes() {
    return List.of(
        plain("GET info", "getStatus", _ -> describeStore()),
        plain("GET tier", "listStorageClasses", _ -> listTiers()),
        plain("GET get-bucket-quota", "getBucket", this::getQuota),
        plain("PUT set-bucket-quota", "putBucket", this::setQuota));
  }

  private static String bucketOf(Call call) {
    var name = call.param("bucket");
    if (!BucketNames.isWellFormed(name)) {
      throw S3GatewayException.of(S3ErrorCode.NO_SUCH_BUCKET);
    }
    return name;
  }

  private Future<?> getQuota(Call call) {
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new GetBucket(bucketOf(call)))
        .map(bucket -> {
          long bytes = requireNonNullElse(bucket.quota().maxBytes(), 0L);
          return JsonObject.of(
              "quota", bytes, "size", bytes, "quotatype", bytes == 0 ? "" : "hard");
        });
  }

  /// Older clients send `quota`, and newer ones `size`. Zero removes the limit, as it does here.
  private Future<?> setQuota(Call call) {
    var body = call.json();
    if (!body.path("quotatype").asText("").matches("(hard)?")
        || body.path("rate").asLong() != 0
        || body.path("requests").asLong() != 0) {
      throw KintsugiException.invalid(
          "Only a hard limit on the size can be set here. Use an expiry rule instead of a FIFO quota.");
    }
    var quota =
        new QuotaChange(Math.max(body.path("quota").asLong(), body.path("size").asLong()), null);
    return env.bus()
        .request(
            CatalogContract.UPDATE_BUCKET,
            new UpdateBucket(
                bucketOf(call), null, null, null, null, null, null, quota, null, null, null, null))
        .mapEmpty();
  }

  /// Presents each storage class as a tier, with its origins as the endpoint.
  private Future<?> listTiers() {
    return env.bus()
        .request(CatalogStorageClassContract.LIST_STORAGE_CLASSES, new ListStorageClasses())
        .map(list ->
            list.classes().stream()
                .map(each ->
                    JsonObject.of(
                        "Version",
                        "v1",
                        "Type",
                        "s3",
                        "Name",
                        each.name().toUpperCase(Locale.ROOT),
                        "S3",
                        JsonObject.of(
                            "Endpoint",
                            String.join(",", each.origins()),
                            "StorageClass",
                            each.name())))
                .toList());
  }

  /// Presents the pool as one erasure set, whose drives are the origins.
  private Future<?> describeStore() {
    var space = ClassCapacitiesLoader.load(env.bus());
    var listed = env.bus().request(CatalogContract.LIST_BUCKETS, ListBuckets.of(Selection.TOTALS));
    var targets = env.bus().request(CatalogNotificationContract.LIST_TARGETS, new ListTargets());
    return Future.all(space, listed, targets)
        .map(_ -> {
          var pool = new PoolCapacity(space.result().space());
          var origins = pool.members().stream().map(OriginSpace::state).toList();
          var buckets =
              listed.result().buckets().stream()
                  .filter(bucket -> !bucket.name().startsWith("."))
                  .toList();
          var usage =
              buckets.stream().map(Bucket::usage).reduce(BucketUsage.ZERO, BucketUsage::plus);
          int count = buckets.stream().mapToInt(listed.result()::count).sum();
          long online = origins.stream().filter(MinioStoreCalls::isOnline).count();
          var byNode =
              origins.stream()
                  .collect(
                      Collectors.groupingBy(
                          origin -> requireNonNullElse(origin.node(), env.node()),
                          TreeMap::new,
                          Collectors.toList()));
          return new JsonObject()
              .put("mode", "online")
              .put(
                  "sqsARN",
                  targets.result().targets().stream()
                      .map(each -> NotificationRule.arnOf(each.target().name()))
                      .toList())
              .put("buckets", JsonObject.of("count", count))
              .put("objects", JsonObject.of("count", usage.objects()))
              .put("usage", JsonObject.of("size", usage.bytes()))
              .put(
                  "backend",
                  new JsonObject()
                      .put("backendType", "Erasure")
                      .put("onlineDisks", online)
                      .put("offlineDisks", origins.size() - online)
                      .put("standardSCParity", space.result().defaultLayout().m())
                      .put("totalSets", List.of(1))
                      .put("totalDrivesPerSet", List.of(origins.size())))
              .put(
                  "servers",
                  byNode.entrySet().stream()
                      .map(node -> describeNode(node.getKey(), node.getValue()))
                      .toList());
        });
  }

  private static boolean isOnline(OriginState origin) {
    return origin.health() == HealthStatus.HEALTHY || origin.health() == HealthStatus.DEGRADED;
  }

  /// Of another node, only the state of its origins is known here.
  private JsonObject describeNode(String name, List<OriginState> origins) {
    boolean self = name.equals(env.node());
    var drives =
        origins.stream()
            .map(origin ->
                new JsonObject()
                    .put("endpoint", origin.id())
                    .put("state", isOnline(origin) ? "ok" : "offline")
                    .put("totalspace", Math.max(0, origin.totalBytes()))
                    .put("usedspace", Math.max(0, origin.totalBytes() - origin.freeBytes()))
                    .put("availspace", Math.max(0, origin.freeBytes())))
            .toList();
    return new JsonObject()
        .put("endpoint", name)
        .put(
            "state",
            self || origins.stream().anyMatch(MinioStoreCalls::isOnline) ? "online" : "offline")
        .put("version", self ? "Kintsugi " + BuildVersion.TEXT : "Kintsugi")
        .put("uptime", self ? ManagementFactory.getRuntimeMXBean().getUptime() / 1_000 : 0)
        .put("poolNumber", 1)
        .put("drives", drives);
  }
}
