package io.kintsugi.common.capacity;

import io.kintsugi.common.placement.StorageClasses;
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

  public static Future<StorageClasses> loadClasses(MessageBus bus) {
    return bus.request(CatalogStorageClassContract.LIST_STORAGE_CLASSES, new ListStorageClasses())
        .map(list -> new StorageClasses(list.classes()));
  }
}
