package io.kintsugi.common.capacity;

import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.ListStorageClasses;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;

/// Fetches the inputs of [ClassCapacities].
public final class ClassCapacitiesLoader {
  private ClassCapacitiesLoader() {}

  /// Fails if the classes are unknown, since the whole pool would then promise too much.
  public static Future<ClassCapacities> load(MessageBus bus) {
    var space = bus.request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    var classes = loadClasses(bus);
    return Future.all(space, classes)
        .map(_ -> new ClassCapacities(space.result(), classes.result()));
  }

  /// Returns an advisor that knows how much of each bucket has moved to other classes.
  public static Future<LayoutAdvisor> loadAdvisor(MessageBus bus, ClassCapacities pool) {
    var selection = pool.classes().isEmpty() ? Selection.TOTALS : Selection.STORED;
    var buckets = bus.request(CatalogContract.LIST_BUCKETS, ListBuckets.of(selection));
    var shares = loadShares(bus, !pool.classes().isEmpty());
    return Future.all(buckets, shares)
        .map(_ -> pool.advisor(buckets.result().buckets(), shares.result()));
  }

  /// Yields null without classes or while the counters are behind. All data then counts as in the
  /// class of its bucket.
  public static Future<DurabilityReport> loadShares(MessageBus bus, boolean hasClasses) {
    return hasClasses
        ? bus.request(CatalogContract.GET_DURABILITY, new GetDurability()).otherwiseEmpty()
        : Future.succeededFuture();
  }

  public static Future<StorageClasses> loadClasses(MessageBus bus) {
    return bus.request(CatalogStorageClassContract.LIST_STORAGE_CLASSES, new ListStorageClasses())
        .map(list -> new StorageClasses(list.classes()));
  }
}
