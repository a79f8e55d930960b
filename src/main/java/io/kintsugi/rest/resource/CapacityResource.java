package io.kintsugi.rest.resource;

import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.capacity.PoolCapacity.LayoutCapacity;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.rest.json.JsonFieldReader;
import io.kintsugi.rest.support.PoolPlan;
import io.kintsugi.rest.support.PoolPlan.LayoutPlan;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// REST endpoints for the usable capacity of the pool, as it is and as it would be after a change.
public final class CapacityResource {
  /// Keeps the sum of all planned disks far from overflowing.
  private static final long MAX_DISK_BYTES = 1L << 53;

  private final RuntimeEnvironment env;

  public CapacityResource(RuntimeEnvironment env) {
    this.env = env;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/pool/capacity", _ -> capacity()),
        RestRoute.post("/api/v1/pool/plan", this::plan));
  }

  /// Reports the raw space even while the catalog is fenced or down.
  private Future<RestResponse> capacity() {
    var space = env.bus().request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    var buckets = env.bus().request(CatalogContract.LIST_BUCKETS, new ListBuckets());
    return Future.all(space, buckets.otherwiseEmpty())
        .map(_ -> RestResponse.data(toJson(new PoolCapacity(space.result()), buckets.result())));
  }

  private Future<RestResponse> plan(RestRequest request) {
    var change = request.body(CapacityResource::readChange);
    var space = env.bus().request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    var buckets = env.bus().request(CatalogContract.LIST_BUCKETS, new ListBuckets());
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
    return new PoolPlan.Change(
        added, Objects.requireNonNullElse(body.texts("remove"), List.of()), replaced);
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
    var layouts = buckets == null ? List.<LayoutCapacity>of() : pool.layouts(buckets.buckets());
    return describePool(pool)
        .put("free_bytes", pool.rawSpace().freeBytes())
        .put("layouts", layouts.stream().map(CapacityResource::toJson).toList());
  }

  private static JsonObject toJson(LayoutCapacity capacity) {
    var free = capacity.free();
    return new JsonObject()
        .put("layout", capacity.layout().label())
        .put("buckets", capacity.buckets())
        .put("stored_bytes", capacity.storedBytes())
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
