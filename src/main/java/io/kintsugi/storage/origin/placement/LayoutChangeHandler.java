package io.kintsugi.storage.origin.placement;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.LayoutContract;
import io.kintsugi.contract.catalog.LayoutContract.ChangeLayout;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.storage.origin.registry.OriginRegistry;
import io.kintsugi.storage.origin.registry.PoolChangeGuard;
import io.vertx.core.Future;
import java.util.function.Supplier;

/// Changes the layout, storage class, strategy or shortage policy of a bucket, unless it could then
/// not be written, or its data would move to a weaker class.
///
/// @param space supplies the present state of the pool
record LayoutChangeHandler(
    MessageBus bus, OriginRegistry registry, PoolChangeGuard guard, Supplier<PoolSpace> space) {
  void registerHandlers() {
    bus.handle(
        LayoutContract.CHANGE_LAYOUT,
        request ->
            run(request, () -> bus.request(CatalogContract.UPDATE_BUCKET, request.change())));
    bus.handle(
        LayoutContract.CREATE_WITH_LAYOUT,
        request -> {
          var change = request.change();
          var create = new CreateBucket(change.name(), change.layout(), change.bucketClass(), null);
          return run(request, () -> bus.request(CatalogContract.CREATE_BUCKET, create));
        });
  }

  /// A change with an accepted risk takes the lock too, so that the next one is judged with it.
  private Future<Bucket> run(ChangeLayout request, Supplier<Future<Bucket>> action) {
    return guard.runLocked(() -> check(request).compose(_ -> action.get()));
  }

  private Future<?> check(ChangeLayout request) {
    var change = request.change();
    if (request.accepted().contains(Risk.WRITES_STOP) && change.storageClass() == null) {
      return Future.succeededFuture();
    }
    var bucket =
        bus.request(CatalogContract.GET_BUCKET, new GetBucket(change.name()))
            .recover(cause ->
                KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                    ? Future.succeededFuture()
                    : Future.failedFuture(cause));
    var classes =
        change.storageClass() == null
            ? Future.succeededFuture(registry.storageClasses())
            : registry.reloadStorageClasses();
    return Future.all(bucket, classes)
        .map(all -> {
          new BucketChangeCheck(classes.result(), space.get(), request).require(bucket.result());
          return all;
        });
  }
}
