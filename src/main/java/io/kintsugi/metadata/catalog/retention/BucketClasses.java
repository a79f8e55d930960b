package io.kintsugi.metadata.catalog.retention;

import io.kintsugi.common.placement.ClassProtection;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.retention.ClassMove;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.ErasureGeometry;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The storage classes as they apply to one bucket.
///
/// @param bucketClass the class of the data that has not been assigned one
/// @param ownLayout the layout of the bucket's data in the built-in class
/// @param owner null for an administrator
/// @param protection by class
record BucketClasses(
    StorageClasses classes,
    String bucketClass,
    ErasureLayout ownLayout,
    @Nullable String owner,
    Map<String, ClassProtection> protection) {
  /// What [#of] reads of the bucket `b`.
  static final String COLUMNS =
      "target_class(NULL, b.settings) AS bucket_class, b.k, b.m, b.owner, b.strategy";

  static Future<List<OriginState>> loadPool(RuntimeEnvironment env) {
    return env.bus().request(OriginContract.LIST_ORIGINS, new ListOrigins()).map(Origins::origins);
  }

  static BucketClasses of(StorageClasses classes, List<OriginState> origins, Row row) {
    var pool =
        origins.stream()
            .map(origin -> origin.withStorageClass(classes.classOfOrigin(origin.id())))
            .toList();
    var ownLayout = new ErasureLayout(row.getInteger("k"), row.getInteger("m"));
    boolean replicated = PlacementStrategy.REPLICATED.label().equals(row.getString("strategy"));
    var layouts = new TreeMap<>(Map.of(StorageClass.STANDARD, ownLayout));
    classes.defined().forEach(each -> layouts.put(each.name(), each.layout()));
    var protection = new TreeMap<String, ClassProtection>();
    layouts.forEach((name, layout) -> {
      int spares =
          Math.clamp(StorageClasses.originsOf(name, pool).size() - 1, 0, ErasureGeometry.MAX_M);
      protection.put(
          name, ClassProtection.of(pool, name, replicated ? new ErasureLayout(1, spares) : layout));
    });
    return new BucketClasses(
        classes, row.getString("bucket_class"), ownLayout, row.getString("owner"), protection);
  }

  /// Returns null if the data follows its bucket, as it does when its class has been removed.
  @Nullable String resolveAssigned(@Nullable String assigned) {
    return assigned == null ? null : classes.resolve(assigned);
  }

  private ErasureLayout layoutOf(String name) {
    var found = classes.find(name);
    return found == null ? ownLayout : found.layout();
  }

  /// Says what data would survive in `target`, or returns null if that is as safe as `source`.
  @Nullable String describeLoss(String source, String target) {
    var before = protection.get(source);
    var after = protection.get(target);
    return before == null || after == null ? null : after.describeLoss(before);
  }

  List<String> listSaferThan(String target) {
    return protection.keySet().stream()
        .filter(source -> describeLoss(source, target) != null)
        .toList();
  }

  /// Returns whether the bucket's owner may use the class without an administrator.
  boolean isOpenToOwner(String name) {
    var found = classes.find(name);
    return found == null
        || name.equals(classes.defaultClass())
        || found.users().contains(StorageClass.EVERY_USER)
        || (owner != null && found.users().contains(owner));
  }

  /// Describes the move of objects that are either all small or all large.
  ClassMove toMove(String from, String to, long count, long sizeBytes) {
    boolean small = sizeBytes <= count * ErasureGeometry.SMALL_SEGMENT_BYTES;
    return new ClassMove(
        from,
        to,
        count,
        small ? count : 0,
        sizeBytes,
        withParity(from, sizeBytes, small),
        withParity(to, sizeBytes, small));
  }

  private long withParity(String name, long sizeBytes, boolean small) {
    var layout = layoutOf(name);
    return sizeBytes + sizeBytes / (small ? 1 : layout.k()) * layout.m();
  }
}
