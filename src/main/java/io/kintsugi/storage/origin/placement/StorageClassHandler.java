package io.kintsugi.storage.origin.placement;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.PutStorageClass;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.RemoveStorageClass;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.origin.StorageClassContract;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.storage.origin.registry.OriginRegistry;
import io.kintsugi.storage.origin.registry.PoolChangeGuard;
import io.vertx.core.Future;
import java.util.function.Function;
import java.util.function.Supplier;

/// Creates, changes and removes storage classes, one at a time and in turn with the changes of
/// origins and buckets.
///
/// @param space supplies the present state of the pool
record StorageClassHandler(
    MessageBus bus, OriginRegistry registry, PoolChangeGuard guard, Supplier<PoolSpace> space) {
  void registerHandlers() {
    bus.handle(
        StorageClassContract.CREATE_CLASS, request -> run(planner -> put(planner.create(request))));
    bus.handle(
        StorageClassContract.CHANGE_CLASS, request -> run(planner -> put(planner.change(request))));
    bus.handle(
        StorageClassContract.REMOVE_CLASS,
        request ->
            run(planner -> {
              planner.requireRemovable(request.name());
              return bus.request(
                  CatalogStorageClassContract.REMOVE_STORAGE_CLASS,
                  new RemoveStorageClass(request.name()));
            }));
  }

  /// Reads the classes again afterwards, so that the next change of an origin is judged with them.
  private <T> Future<T> run(Function<StorageClassPlanner, Future<T>> change) {
    return guard.runLocked(() -> {
      var classes = registry.reloadStorageClasses();
      var buckets = bus.request(CatalogContract.LIST_BUCKETS, ListBuckets.of(Selection.TOTALS));
      return Future.all(classes, buckets)
          .map(_ ->
              new StorageClassPlanner(classes.result(), space.get(), buckets.result().buckets()))
          .compose(change)
          .eventually(() -> registry.reloadStorageClasses().otherwiseEmpty());
    });
  }

  private Future<StorageClass> put(StorageClass next) {
    return bus.request(CatalogStorageClassContract.PUT_STORAGE_CLASS, new PutStorageClass(next));
  }
}
