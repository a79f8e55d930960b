package io.kintsugi.gateway.rest.resource.bucket;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.capacity.ClassCapacities;
import io.kintsugi.common.capacity.ClassCapacities.WriteRoom;
import io.kintsugi.common.capacity.ClassCapacitiesLoader;
import io.kintsugi.common.capacity.DurationEstimatorLoader;
import io.kintsugi.common.capacity.LayoutAdvisor;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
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
    var classes = ClassCapacitiesLoader.loadClasses(bus);
    var buckets =
        classes.compose(
            _ -> bus.request(CatalogContract.LIST_BUCKETS, ListBuckets.of(Selection.TOTALS)));
    var estimator = DurationEstimatorLoader.load(bus);
    return Future.all(space, buckets.otherwiseEmpty(), estimator)
        .compose(_ -> {
          var pool =
              new ClassCapacities(
                  space.result(), classes.succeeded() ? classes.result() : StorageClasses.NONE);
          var json =
              toJson(pool, buckets.result())
                  .put(
                      "estimates",
                      estimator.result().map(EstimateJsonMapper::forPool).orElse(null));
          return pool.classes().isEmpty() || buckets.failed()
              ? Future.succeededFuture(json)
              : new StorageClassReport(bus)
                  .describe(pool, buckets.result().buckets())
                  .map(each -> json.put("storage_classes", each));
        })
        .map(RestResponse::data);
  }

  /// A bucket's own layout applies in the built-in class, so that is where layouts are compared.
  private Future<RestResponse> compareLayouts(RestRequest request) {
    var query = request.query(CapacityResource::readLayoutQuery);
    var name = query.bucket();
    var pool = ClassCapacitiesLoader.load(bus);
    var advisor = pool.compose(classes -> ClassCapacitiesLoader.loadAdvisor(bus, classes));
    var named =
        name == null
            ? Future.<Bucket>succeededFuture()
            : bus.request(CatalogContract.GET_BUCKET, new GetBucket(name));
    return Future.all(advisor, named)
        .map(_ ->
            RestResponse.data(
                compare(pool.result(), advisor.result(), named.result(), query.layout())));
  }

  private static LayoutQuery readLayoutQuery(JsonFieldReader query) {
    boolean hasLayout = query.has("k") || query.has("m");
    int k = hasLayout ? query.requiredInt("k") : 0;
    int m = hasLayout ? query.requiredInt("m") : 0;
    return new LayoutQuery(query.text("bucket"), k == 0 ? null : new ErasureLayout(k, m));
  }

  private static JsonObject compare(
      ClassCapacities classes,
      LayoutAdvisor advisor,
      @Nullable Bucket named,
      @Nullable ErasureLayout other) {
    var bucket = named == null ? null : advisor.standardPart(named);
    var pool = classes.of(StorageClass.STANDARD);
    var present = bucket == null ? pool.defaultLayout() : bucket.layout();
    var next = bucket == null ? null : advisor.findNext(bucket);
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
    var pool = ClassCapacitiesLoader.load(bus);
    var buckets = bus.request(CatalogContract.LIST_BUCKETS, ListBuckets.of(Selection.STORED));
    return Future.all(pool, buckets)
        .compose(_ -> plan(pool.result(), buckets.result().buckets(), change))
        .map(plan ->
            RestResponse.data(
                JsonObject.of(
                    "present", toJson(pool.result(), buckets.result()), "planned", toJson(plan))));
  }

  private Future<PoolPlan> plan(
      ClassCapacities pool, List<Bucket> buckets, PoolPlan.Change change) {
    return pool.classes().isEmpty()
        ? Future.succeededFuture(PoolPlan.of(pool, buckets, null, change))
        : bus.request(CatalogContract.GET_DURABILITY, new GetDurability())
            .map(report -> PoolPlan.of(pool, buckets, report, change));
  }

  private static PoolPlan.Change readChange(JsonFieldReader body) {
    var added =
        body.objects("add").stream()
            .map(disk ->
                new PoolPlan.NewDisk(
                    readSize(disk),
                    disk.text("node"),
                    disk.text("domain"),
                    disk.text("storage_class")))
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

  private static JsonObject describePool(ClassCapacities pool, PoolCapacity.RawSpace raw) {
    return new JsonObject()
        .put("origins", pool.space().origins().size())
        .put("total_bytes", raw.totalBytes())
        .put("unknown_origins", raw.unknownOrigins())
        .put("default_layout", pool.defaultLayout().toString());
  }

  private static JsonObject toJson(ClassCapacities pool, @Nullable BucketList buckets) {
    var layouts =
        buckets == null
            ? List.of()
            : pool.rooms(buckets.buckets()).stream().map(one -> toJson(one, buckets)).toList();
    var raw = new PoolCapacity(pool.space()).rawSpace();
    return describePool(pool, raw).put("free_bytes", raw.freeBytes()).put("layouts", layouts);
  }

  private static JsonObject toJson(WriteRoom room, BucketList all) {
    var own = room.buckets();
    var capacity = room.capacity();
    var free = capacity.free();
    var json =
        new JsonObject()
            .put("layout", room.label())
            .put("buckets", own.stream().mapToInt(all::count).sum())
            .put("stored_bytes", capacity.storedBytes())
            .put("retained_bytes", own.stream().mapToLong(b -> b.usage().retainedBytes()).sum())
            .put("capacity_bytes", toBytes(capacity.capacityBytes()))
            .put("usable_bytes", toBytes(free.usableBytes()))
            .put("full_width_bytes", toBytes(free.fullWidthBytes()))
            .put("unusable_bytes", toBytes(free.unusableBytes()))
            .put("limited_by", free.limitingOrigins());
    return room.overflow().isEmpty() ? json : json.put("overflow", room.overflow());
  }

  private static JsonObject toJson(PoolPlan plan) {
    return describePool(plan.pool(), new PoolCapacity(plan.pool().space()).rawSpace())
        .put("data_fits", plan.dataFits())
        .put("used_ratio", Double.isFinite(plan.load()) ? Double.valueOf(plan.load()) : null)
        .put("layouts", plan.layouts().stream().map(CapacityResource::toJson).toList());
  }

  private static JsonObject toJson(LayoutPlan plan) {
    return new JsonObject()
        .put("present_layout", ClassCapacities.label(plan.storageClass(), plan.before()))
        .put("layout", ClassCapacities.label(plan.storageClass(), plan.after()))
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
