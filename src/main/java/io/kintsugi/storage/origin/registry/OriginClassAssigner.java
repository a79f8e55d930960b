package io.kintsugi.storage.origin.registry;

import static io.kintsugi.contract.model.shard.StorageClass.STANDARD;

import io.kintsugi.common.placement.StorageClassRules;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.PutStorageClass;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Puts a new origin into its storage class before the origin is stored, so that it never takes the
/// data of another. A failure in between leaves a class that names an origin which does not exist.
/// That has no effect, and the next origin with this id corrects it.
record OriginClassAssigner(MessageBus bus, OriginRegistry registry, PoolChangeGuard guard) {
  /// Fails before the origin is touched if it cannot join the class.
  Future<?> check(CreateOrigin request) {
    var name = request.storageClass();
    if (name == null) {
      return Future.succeededFuture();
    }
    if (request.definition().holdsFiles()) {
      return Future.failedFuture(
          StorageClassRules.invalid(
              "storage_class", "An origin of existing files cannot be in a storage class"));
    }
    return registry.reloadStorageClasses().map(classes -> classes.require(name));
  }

  /// Runs `save`, which stores the origin, once only the class `name` has it, or none for null.
  <T> Future<T> assignAndRun(String id, @Nullable String name, Supplier<Future<T>> save) {
    if (name == null && registry.storageClasses().classOfOrigin(id).equals(STANDARD)) {
      return save.get();
    }
    return guard.runLocked(() ->
        registry
            .reloadStorageClasses()
            .compose(classes -> {
              var target = name == null ? STANDARD : classes.require(name);
              var changed =
                  classes.defined().stream()
                      .filter(each -> each.origins().contains(id) != each.name().equals(target))
                      .sorted((a, b) ->
                          Boolean.compare(a.name().equals(target), b.name().equals(target)))
                      .toList();
              return SequentialFutures.forEach(
                  changed,
                  each -> {
                    var ids = new TreeSet<>(each.origins());
                    if (!ids.remove(id)) {
                      ids.add(id);
                    }
                    return bus.request(
                        CatalogStorageClassContract.PUT_STORAGE_CLASS,
                        new PutStorageClass(each.withOrigins(ids.stream().toList())));
                  });
            })
            .compose(_ -> registry.reloadStorageClasses())
            .compose(_ -> save.get()));
  }
}
