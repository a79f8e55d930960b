package io.kintsugi.gateway.rest.resource.bucket;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.capacity.DurationEstimatorLoader;
import io.kintsugi.common.capacity.LayoutAdvisor;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.capacity.PoolCapacity.LayoutCapacity;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.support.EstimateJsonMapper;
import io.kintsugi.gateway.rest.support.LayoutChoices;
import io.kintsugi.gateway.rest.support.PoolPlan;
import io.kintsugi.gateway.rest.support.PoolPlan.LayoutPlan;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// REST endpoints for the usable capacity of the pool, as it is and as it would be after a change.
public record CapacityResource(MessageBus bus) {
  /// Keeps the sum of all planned disks far from overflowing.
  private static final long MAX_DISK_BYTES = 1L << 53;

  private record LayoutQuery(@Nullable String bucket, @Nullable ErasureLayout layout) {}

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/pool/capacity", _ -> capacity()),
        RestRoute.get("/api/v1/pool/layouts", this::compareLayouts),
        RestRoute.post("/api/v1/pool/plan", this::plan));
  }

  /// Reports the raw space even while the catalog is fenced or down.
  private Future<RestResponse> capacity() {
    var space = bus.request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    var buckets = bus.request(CatalogContract.LIST_BUCKETS, ListBuckets.of(Selection.TOTALS));
    var estimator = DurationEstimatorLoader.load(bus);
    return Future.all(space, buckets.otherwiseEmpty(), estimator)
        .map(_ ->
            RestResponse.data(
                toJson(new PoolCapacity(space.result()), buckets.result())
                    .put(
                        "estimates",
                        estimator.result().map(EstimateJsonMapper::forPool).orElse(null))));
  }

  private Future<RestResponse> compareLayouts(RestRequest request) {
    var query = request.query(CapacityResource::readLayoutQuery);
    var name = query.bucket();
    var space = bus.request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    var all = bus.request(CatalogContract.LIST_BUCKETS, ListBuckets.of(Selection.TOTALS));
    var named =
        name == null
            ? Future.<Bucket>succeededFuture()
            : bus.request(CatalogContract.GET_BUCKET, new GetBucket(name));
    return Future.all(space, all, named)
        .map(_ ->
            RestResponse.data(
                compare(
                    new PoolCapacity(space.result()),
                    all.result().buckets(),
                    named.result(),
                    query.layout())));
  }

  private static LayoutQuery readLayoutQuery(JsonFieldReader query) {
    boolean hasLayout = query.has("k") || query.has("m");
    int k = hasLayout ? query.requiredInt("k") : 0;
    int m = hasLayout ? query.requiredInt("m") : 0;
    return new LayoutQuery(query.text("bucket"), k == 0 ? null : new ErasureLayout(k, m));
  }

  private static JsonObject compare(
      PoolCapacity pool, List<Bucket> all, @Nullable Bucket bucket, @Nullable ErasureLayout other) {
    var present = bucket == null ? pool.defaultLayout() : bucket.layout();
    var next = bucket == null ? null : new LayoutAdvisor(pool, all, false).findNext(bucket);
    var automatic = next == null ? present : next;
    var required =
        List.of(pool.defaultLayout(), present, automatic, other == null ? present : other);
    var layouts = LayoutChoices.select(pool, required);
    return JsonObject.of(
        "automatic",
        describeChoice(pool, bucket, automatic),
        "layouts",
        layouts.stream().map(layout -> describeChoice(pool, bucket, layout)).toList());
  }

  private static JsonObject describeChoice(
      PoolCapacity pool, @Nullable Bucket bucket, ErasureLayout layout) {
    var topology = pool.topology();
    var stored = new BucketLayout(layout, BucketLayout.Kind.DEGRADE);
    return new JsonObject()
        .put("k", layout.k())
        .put("m", layout.m())
        .put("fits", LayoutChoices.fits(pool, layout))
        .put("survives_losses", topology.countSurvivedLosses(layout))
        .put(
            "survives_group_losses",
            topology.spansNodes()
                ? Integer.valueOf(topology.countSurvivedGroupLosses(layout))
                : null)
        .put("usable_bytes", toBytes(pool.free(stored).usableBytes()))
        .put("holds_bucket", bucket == null || pool.load(bucket, layout, false) <= 1)
        .put(
            "lowers_protection",
            bucket != null && topology.lowersProtection(bucket.layout(), layout));
  }

  private Future<RestResponse> plan(RestRequest request) {
    var change = request.body(CapacityResource::readChange);
    var space = bus.request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    var buckets = bus.request(CatalogContract.LIST_BUCKETS, ListBuckets.of(Selection.STORED));
    return Future.all(space, buckets)
        .map(_ ->
            RestResponse.data(
                JsonObject.of(
                    "present",
                    toJson(new PoolCapacity(space.result()), buckets.result()),
                    "planned",
                    toJson(PoolPlan.of(space.result(), buckets.result().buckets(), change)))));
  }

  private static PoolPlan.Change readChange(JsonFieldReader body) {
    var added =
        body.objects("add").stream()
            .map(disk ->
                new PoolPlan.NewDisk(readSize(disk), disk.text("node"), disk.text("domain")))
            .toList();
    var replaced = new LinkedHashMap<String, Long>();
    body.objects("replace").forEach(disk -> replaced.put(disk.requiredText("id"), readSize(disk)));
    return new PoolPlan.Change(added, body.textsOrEmpty("remove"), replaced);
  }

  private static long readSize(JsonFieldReader disk) {
    long sizeBytes = Objects.requireNonNullElse(disk.sizeBytes("size"), 1L);
    if (sizeBytes < 1 || sizeBytes > MAX_DISK_BYTES) {
      disk.reject("size", "must be from 1 byte to 8 PiB");
    }
    return sizeBytes;
  }

  private static JsonObject describePool(PoolCapacity pool) {
    var raw = pool.rawSpace();
    return new JsonObject()
        .put("origins", pool.space().origins().size())
        .put("total_bytes", raw.totalBytes())
        .put("unknown_origins", raw.unknownOrigins())
        .put("default_layout", pool.defaultLayout().toString());
  }

  private static JsonObject toJson(PoolCapacity pool, @Nullable BucketList buckets) {
    var layouts =
        buckets == null
            ? List.of()
            : pool.layouts(buckets.buckets()).stream().map(one -> toJson(one, buckets)).toList();
    return describePool(pool)
        .put("free_bytes", pool.rawSpace().freeBytes())
        .put("layouts", layouts);
  }

  private static JsonObject toJson(LayoutCapacity capacity, BucketList all) {
    var own =
        all.buckets().stream().filter(b -> BucketLayout.of(b).equals(capacity.layout())).toList();
    var free = capacity.free();
    return new JsonObject()
        .put("layout", capacity.layout().label())
        .put("buckets", own.stream().mapToInt(all::count).sum())
        .put("stored_bytes", capacity.storedBytes())
        .put("retained_bytes", own.stream().mapToLong(b -> b.usage().retainedBytes()).sum())
        .put("capacity_bytes", toBytes(capacity.capacityBytes()))
        .put("usable_bytes", toBytes(free.usableBytes()))
        .put("full_width_bytes", toBytes(free.fullWidthBytes()))
        .put("unusable_bytes", toBytes(free.unusableBytes()))
        .put("limited_by", free.limitingOrigins());
  }

  private static JsonObject toJson(PoolPlan plan) {
    return describePool(plan.pool())
        .put("data_fits", plan.dataFits())
        .put("used_ratio", Double.isFinite(plan.load()) ? Double.valueOf(plan.load()) : null)
        .put("layouts", plan.layouts().stream().map(CapacityResource::toJson).toList());
  }

  private static JsonObject toJson(LayoutPlan plan) {
    return new JsonObject()
        .put("present_layout", plan.before().label())
        .put("layout", plan.after().label())
        .put("buckets", plan.buckets().stream().map(Bucket::name).toList())
        .put("fits", plan.fits())
        .put("survives_losses", plan.survivesLosses())
        .put("survives_group_losses", plan.survivesGroupLosses())
        .put("usable_bytes", toBytes(plan.usableBytes()))
        .put(
            "immediate_bytes",
            plan.immediateBytes() == null ? null : toBytes(plan.immediateBytes()));
  }

  /// Returns null for an amount without a known limit.
  static @Nullable Long toBytes(double bytes) {
    return Double.isFinite(bytes) ? Long.valueOf(Math.round(bytes)) : null;
  }
}
